package broker

import (
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/controller/store"
	"blumfeld/integration/rawclient"
	"blumfeld/logstore/vfs"
)

// restarts starts brokers with the same metadata and the same disks, one after the other.
type restarts struct {
	t     *testing.T
	store lastingStore
	disk  *disks
}

func newRestarts(t *testing.T) *restarts {
	return &restarts{t, lastingStore{store.NewMem()}, newDisks()}
}

func (s *restarts) start(logDirs string) *running {
	s.t.Helper()
	return run(s.t, s.disk, config.Properties{"log.dirs": logDirs}, s.store)
}

// startsWithout starts a broker and stops it. The partition must be offline, and one line of the log must name it and the reason. All other
// partitions must have their record, unless they are named in the log too. startsWithout returns the line.
func (s *restarts) startsWithout(logDirs string, partition int32, reason string) (line string) {
	s.t.Helper()
	r := s.start(logDirs)
	c := r.dial()
	for p := range int32(4) {
		lines := slices.DeleteFunc(strings.Split(r.logs.String(), "\n"), func(l string) bool { return !strings.Contains(l, fmt.Sprintf("partition=t-%d ", p)) })
		switch got := c.reachable("t", p); {
		case p != partition && len(lines) == 0:
			if !c.hasRecord(p) {
				s.t.Errorf("partition %d has lost its record", p)
			}
		case len(lines) != 1 || !strings.Contains(lines[0], reason) || !strings.Contains(lines[0], "blumfeld accept-loss"):
			s.t.Fatalf("the log has these lines about partition %d, want one with the reason %q and the remedy: %q", p, reason, lines)
		case !strings.HasPrefix(got, "leader -1") || c.codes("t", p) != "produce 56 fetch 56 list 56":
			s.t.Fatalf("partition %d has %s and the error codes %s, want it offline", p, got, c.codes("t", p))
		default:
			line = lines[0]
		}
	}
	s.end(r)
	return line
}

// fill creates the topic t with four partitions, and writes a record to each of them. It returns a partition in /two.
func (s *restarts) fill(r *running) (inTwo int32) {
	s.t.Helper()
	c := r.dial()
	c.createTopic("t", 4)
	_, in := c.logDirs("t")
	inTwo = -1
	for p, dir := range in {
		if got := produceCode(ask[*kmsg.ProduceResponse](c, rawclient.Produce("t", p, 1, rawclient.Batch(1, 10)))); got != 0 {
			s.t.Fatalf("produce: error code %d, want 0", got)
		}
		if dir == "/two" {
			inTwo = p
		}
	}
	if inTwo < 0 {
		s.t.Fatalf("the partitions are in the directories %v, want some in /two", in)
	}
	return inTwo
}

func (s *restarts) end(r *running) {
	s.t.Helper()
	if err := r.end(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *restarts) rename(from, to string) {
	s.t.Helper()
	if err := s.disk.Rename(from, to); err != nil {
		s.t.Fatal(err)
	}
}

func (s *restarts) remove(name string) {
	s.t.Helper()
	if err := s.disk.RemoveAll(name); err != nil {
		s.t.Fatal(err)
	}
}

// followAdvice adds the line from an error message to the file from the same message.
func followAdvice(t *testing.T, disk vfs.FS, message string) {
	t.Helper()
	_, advice, _ := strings.Cut(message, "add the line ")
	line, file, _ := strings.Cut(advice, " to ")
	file, _, _ = strings.Cut(file, " ")
	meta, err := vfs.ReadFile(disk, file, 1000)
	if err != nil {
		t.Fatalf("the error message %q names no file: %v", message, err)
	}
	if err := vfs.WriteFileAtomic(disk, path.Dir(file), file, append(meta, line+"\n"...)); err != nil {
		t.Fatal(err)
	}
}

// hasRecord reports whether a partition has a record at offset 0.
func (c *client) hasRecord(partition int32) bool {
	c.t.Helper()
	return len(ask[*kmsg.FetchResponse](c, rawclient.Fetch("t", partition, 0, 0, 0)).Topics[0].Partitions[0].RecordBatches) > 0
}

// The disk of a log directory is not mounted, so the directory is empty. Its partitions are offline until the disk is back. Then it has all
// records. If the disk is really lost, the user follows the message, and they work.
func TestMissingLogDir(t *testing.T) { synctest.Test(t, testMissingLogDir) }

func testMissingLogDir(t *testing.T) {
	const dirs = "/one,/two"
	s := newRestarts(t)
	r := s.start(dirs)
	lost := s.fill(r)
	s.end(r)

	s.rename("/two", "/unmounted")
	s.startsWithout(dirs, lost, "log directory /two is new")
	s.startsWithout(dirs, lost, "log directory /two is new") // a service manager starts the broker again
	s.remove("/two")
	s.rename("/unmounted", "/two")
	r = s.start(dirs)
	if !r.dial().hasRecord(lost) {
		t.Error("after the disk is mounted again, a record is missing")
	}
	s.end(r)

	s.remove("/two")
	message := s.startsWithout(dirs, lost, "log directory /two is new")
	followAdvice(t, s.disk, message)
	r = s.start(dirs)
	c := r.dial()
	if got, want := c.codes("t", lost), "produce 0 fetch 0 list 0"; got != want {
		t.Errorf("a partition of the lost disk has the error codes %s, want %s", got, want)
	}
	_, in := c.logDirs("t")
	for p, dir := range in {
		if dir == "/one" && !c.hasRecord(p) {
			t.Errorf("partition %d is in /one and has lost its record", p)
		}
	}
}

// A start lacks a log directory in log.dirs, although the directory still has logs. If the broker replaced these logs by empty logs, the next
// start with all directories would find two logs of the same partition, and would drop one of them. If the user really removes the directory,
// the user follows the message, and they work.
func TestLogDirLeftOut(t *testing.T) { synctest.Test(t, testLogDirLeftOut) }

func testLogDirLeftOut(t *testing.T) {
	s := newRestarts(t)
	r := s.start("/one,/two,/three")
	left := s.fill(r)
	s.end(r)
	const reason = "log.dirs had 3 directories at the previous startup and has 2 now"
	s.startsWithout("/one,/three", left, reason)
	message := s.startsWithout("/one,/three", left, reason) // a service manager starts the broker again
	r = s.start("/one,/two,/three")
	if !r.dial().hasRecord(left) {
		t.Error("after the directory is in log.dirs again, a record is missing")
	}
	s.end(r)

	_, advice, _ := strings.Cut(message, "delete the file ")
	file, _, _ := strings.Cut(advice, " ")
	if _, err := s.disk.Stat(file); err != nil {
		t.Fatalf("the error message %q names no file: %v", message, err)
	}
	s.remove(file)
	for range 2 { // later starts need no further step
		r = s.start("/one,/three")
		if got, want := r.dial().codes("t", left), "produce 0 fetch 0 list 0"; got != want {
			t.Errorf("a partition of the removed directory has the error codes %s, want %s", got, want)
		}
		s.end(r)
	}
}

// The user moves all partitions away from a log directory, and then removes the directory. The broker starts without any preparation.
func TestEmptyLogDirRemoved(t *testing.T) { synctest.Test(t, testEmptyLogDirRemoved) }

func testEmptyLogDirRemoved(t *testing.T) {
	s := newRestarts(t)
	s.end(s.start("/one,/two"))
	s.end(s.start("/one"))
}

// A healthy broker gets another log directory. It starts without any preparation of this directory.
func TestAddedLogDir(t *testing.T) { synctest.Test(t, testAddedLogDir) }

func testAddedLogDir(t *testing.T) {
	s := newRestarts(t)
	r := s.start("/one,/two")
	s.fill(r)
	s.end(r)
	r = s.start("/one,/two,/three")
	c := r.dial()
	for p := range int32(4) {
		if !c.hasRecord(p) {
			t.Errorf("partition %d has lost its record", p)
		}
	}
	c.createTopic("new", 1)
	if _, in := c.logDirs("new"); in[0] != "/three" {
		t.Errorf("a new partition is in %s, want the empty directory /three", in[0])
	}
}

// A crash came after the metadata of a new topic was written, and before the topic got its logs. The next start creates these logs.
func TestLogDirWithoutNewTopic(t *testing.T) { synctest.Test(t, testLogDirWithoutNewTopic) }

func testLogDirWithoutNewTopic(t *testing.T) {
	s := newRestarts(t)
	r := s.start("/one,/two")
	lost := s.fill(r)
	s.end(r)
	s.remove(fmt.Sprintf("/two/t-%d", lost))
	for _, file := range []string{"log-manifest", "log-manifest.format5", "recovery-point-offset-checkpoint"} {
		s.remove("/two/" + file)
	}
	if got, want := s.start("/one,/two").dial().codes("t", lost), "produce 0 fetch 0 list 0"; got != want {
		t.Errorf("the new partition has the error codes %s, want %s", got, want)
	}
}

// A disk has failed, and the user adds another log directory. The broker starts, and the partitions of the failed disk stay offline. Later
// an empty disk replaces the failed disk. Then they are still offline.
func TestAddedLogDirWhileAnotherFails(t *testing.T) {
	synctest.Test(t, testAddedLogDirWhileAnotherFails)
}

func testAddedLogDirWhileAnotherFails(t *testing.T) {
	const dirs = "/one,/two,/three"
	s := newRestarts(t)
	r := s.start("/one,/two")
	lost := s.fill(r)
	s.end(r)
	s.disk.fail("/two")
	r = s.start(dirs)
	if got, want := r.dial().codes("t", lost), "produce 56 fetch 56 list 56"; got != want {
		t.Errorf("a partition of the failed disk has the error codes %s, want %s", got, want)
	}
	s.end(r)
	s.disk.fail("nothing")
	s.rename("/two", "/broken")
	s.startsWithout(dirs, lost, "log directory /two is new")
	s.remove("/two")
	s.rename("/broken", "/two")
	if !s.start(dirs).dial().hasRecord(lost) {
		t.Error("after the disk works again, a record is missing")
	}
}

// A log directory cannot be read while the broker opens it. Later the disk works again. The broker must not change the files of this offline
// directory, so the next start can use it.
func TestUnreadableLogDirIsNotChanged(t *testing.T) {
	synctest.Test(t, testUnreadableLogDirIsNotChanged)
}

func testUnreadableLogDirIsNotChanged(t *testing.T) {
	s := newRestarts(t)
	r := s.start("/one,/two")
	lost := s.fill(r)
	s.end(r)
	var failed atomic.Bool
	working := s.disk.FS
	s.disk.FS = vfs.Inject(working, func(op vfs.Op) error {
		if strings.HasPrefix(filepath.ToSlash(op.Path), "/two") && !failed.Swap(true) {
			return syscall.EIO
		}
		return nil
	})
	s.end(s.start("/one,/two"))
	s.disk.FS = working
	if !s.start("/one,/two").dial().hasRecord(lost) {
		t.Error("a record is missing")
	}
}
