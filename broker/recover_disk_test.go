package broker

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/integration/rawclient"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

// Recover cannot list a log directory and returns an error. If it rebuilt the metadata without this directory, the next
// start would rename the directory's logs as stray.
func TestRecoverFromABadDisk(t *testing.T) { synctest.Test(t, testRecoverFromABadDisk) }

func testRecoverFromABadDisk(t *testing.T) {
	dir := t.TempDir()
	r := run(t, realFiles{}, config.Properties{"log.dirs": dir}, store.NewMem())
	r.dial().createTopic("t", 1)
	if err := r.end(); err != nil {
		t.Fatal(err)
	}
	store := lastingStore{store.NewMem()}
	c := offlineConfig(t, dir, store)
	var bad atomic.Bool
	c.FS = vfs.Inject(realFiles{}, func(op vfs.Op) error {
		if bad.Load() && op.Kind == vfs.OpReadDir && op.Path == dir {
			return syscall.EIO
		}
		return nil
	})
	listed := 0
	c.FS = vfs.Inject(c.FS, func(op vfs.Op) error {
		if op.Kind == vfs.OpReadDir && op.Path == dir {
			listed++
			bad.Store(listed > 1) // the directory works while it is opened, and fails when Recover lists its logs
		}
		return nil
	})
	var out strings.Builder
	if err := Recover(t.Context(), c, &out); err == nil {
		t.Errorf("metadata was rebuilt without the logs of a directory that cannot be listed: %s", out.String())
	}
	if err := Recover(t.Context(), offlineConfig(t, dir, store), &out); err != nil || !strings.Contains(out.String(), "1 of them rebuilt from the logs") {
		t.Errorf("Recover after the disk works again: error %v, want one rebuilt topic in the output:\n%s", err, out.String())
	}
}

// The directory has copies of logs that were being moved to this directory. If the original log is lost together with
// its directory, the copy becomes the log. (An older version of Recover ignored such copies, and the next start
// removed them.) If the original exists, the move continues. Recover ignores a copy that belongs to another topic of
// the same name. The next start removes it.
func TestRecoverFutures(t *testing.T) { synctest.Test(t, testRecoverFutures) }

func testRecoverFutures(t *testing.T) {
	dir := t.TempDir()
	r := run(t, realFiles{}, config.Properties{"log.dirs": dir}, store.NewMem())
	c := r.dial()
	c.createTopic("t", 2)
	for n := range int32(2) {
		if code := produceCode(ask[*kmsg.ProduceResponse](c, rawclient.Produce("t", n, 1, batch.NewBuilder().Add(batch.Record{Value: []byte("v")}).Build()))); code != 0 {
			t.Fatalf("produce: error code %d, want 0", code)
		}
	}
	if err := r.end(); err != nil {
		t.Fatal(err)
	}
	const id = "0123456789abcdef0123456789abcdef"
	for _, of := range []string{"t-1", "t-2", "u-0"} {
		future := filepath.Join(dir, of+"."+id+"-future")
		if err := os.CopyFS(future, os.DirFS(filepath.Join(dir, "t-1"))); err != nil {
			t.Fatal(err)
		}
		if of == "t-1" {
			continue
		}
		// The copy of t-2 belongs to an earlier topic "t". The copy of u-0 belongs to a topic whose log is lost.
		if err := os.WriteFile(filepath.Join(future, "partition.metadata"), []byte("version: 0\ntopic_id: "+metadata.FormatID([16]byte{7, of[0]})), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Rename(filepath.Join(dir, "t-0"), filepath.Join(dir, "t-0."+id+"-future")); err != nil {
		t.Fatal(err)
	}
	store := lastingStore{store.NewMem()}
	var out strings.Builder
	if err := Recover(t.Context(), offlineConfig(t, dir, store), &out); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"t-0", "u-0"} {
		if line := "the log of " + want + " is lost; using its incomplete copy in " + dir + ", which may be missing"; !strings.Contains(out.String(), line) {
			t.Errorf("the output lacks %q:\n%s", line, out.String())
		}
	}
	r = run(t, realFiles{}, config.Properties{"log.dirs": dir}, store)
	c = r.dial()
	c.awaitReadable("t", 0, "v")
	c.awaitReadable("t", 1, "v")
	c.awaitReadable("u", 0, "v")
	if err := r.end(); err != nil {
		t.Fatal(err)
	}
}

// TestRecoverOffsetsWithoutADirectory loses the metadata and one of two log directories. The lost directory has the last partition of
// __consumer_offsets. The topic must still get its old number of partitions. Otherwise all groups would belong to other partitions, and the
// offsets in the remaining directory would be lost too.
func TestRecoverOffsetsWithoutADirectory(t *testing.T) {
	synctest.Test(t, testRecoverOffsetsWithoutADirectory)
}

func testRecoverOffsetsWithoutADirectory(t *testing.T) {
	const groups = 50
	kept, lost := t.TempDir(), t.TempDir()
	r := run(t, realFiles{}, config.Properties{"log.dirs": kept + "," + lost}, store.NewMem())
	c := r.dial()
	c.createTopic("t", 4)
	c.offsetsTopic()
	for n := range groups {
		commit := kmsg.NewPtrOffsetCommitRequest()
		commit.Version, commit.Group, commit.Generation = 8, fmt.Sprint("g", n), -1
		topic, partition := kmsg.NewOffsetCommitRequestTopic(), kmsg.NewOffsetCommitRequestTopicPartition()
		topic.Topic, partition.Offset = "t", 7
		topic.Partitions = append(topic.Partitions, partition)
		commit.Topics = append(commit.Topics, topic)
		if code := ask[*kmsg.OffsetCommitResponse](c, commit).Topics[0].Partitions[0].ErrorCode; code != 0 {
			t.Fatalf("commit of group g%d: error code %d, want 0", n, code)
		}
	}
	if err := r.end(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(kept, "__consumer_offsets-49")); err == nil {
		kept, lost = lost, kept
	}
	store := lastingStore{store.NewMem()}
	var out strings.Builder
	if err := Recover(t.Context(), offlineConfig(t, kept, store), &out); err == nil || !strings.Contains(err.Error(), "log.dirs had 2 directories") {
		t.Fatalf("error %v, want one about log.dirs", err)
	}
	if err := os.Remove(filepath.Join(kept, "broker.dirs")); err != nil { // the user accepts that the other directory is lost
		t.Fatal(err)
	}
	if err := Recover(t.Context(), offlineConfig(t, kept, store), &out); err != nil {
		t.Fatal(err)
	}
	c = run(t, realFiles{}, config.Properties{"log.dirs": kept}, store).dial()
	found := 0
	for n := range groups {
		if c.offsetOf(fmt.Sprint("g", n), "t", false) == "7 e0" {
			found++
		}
	}
	if found < groups/4 || found > groups*3/4 {
		t.Errorf("%d of %d groups still have their offset, want about half", found, groups)
	}
}

// TestRecoverWithANewDirectory loses the metadata and one of two log directories. An empty directory replaces the lost one. The user follows
// the error message of Recover. Then Recover works, and the broker starts.
func TestRecoverWithANewDirectory(t *testing.T) { synctest.Test(t, testRecoverWithANewDirectory) }

func testRecoverWithANewDirectory(t *testing.T) {
	kept := t.TempDir()
	r := run(t, realFiles{}, config.Properties{"log.dirs": kept}, store.NewMem())
	r.dial().createTopic("t", 1)
	if err := r.end(); err != nil {
		t.Fatal(err)
	}
	dirs, store := kept+","+t.TempDir(), lastingStore{store.NewMem()}
	err := Recover(t.Context(), offlineConfig(t, dirs, store), io.Discard)
	if err == nil {
		t.Fatal("Recover does not notice that a disk is perhaps not mounted")
	}
	followAdvice(t, realFiles{}, err.Error())
	if err := Recover(t.Context(), offlineConfig(t, dirs, store), io.Discard); err != nil {
		t.Fatal(err)
	}
	if got, want := run(t, realFiles{}, config.Properties{"log.dirs": dirs}, store).dial().codes("t", 0), "produce 0 fetch 0 list 0"; got != want {
		t.Errorf("the rebuilt partition has the error codes %s, want %s", got, want)
	}
}

// A log is being moved, and Recover cannot list the directory of the original. Each round fails one listing.
func TestRecoverKeepsFutureOfUnlistedLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, target := t.TempDir(), t.TempDir()
		r := run(t, realFiles{}, config.Properties{"log.dirs": source + "," + target}, store.NewMem())
		r.dial().createTopic("t", 1)
		if err := r.end(); err != nil {
			t.Fatal(err)
		}
		future := filepath.Join(target, "t-0.0123456789abcdef0123456789abcdef-future")
		if err := os.CopyFS(future, os.DirFS(filepath.Join(source, "t-0"))); err != nil {
			t.Fatal(err)
		}

		for nth, injected := int32(1), true; injected; nth++ {
			var listings atomic.Int32
			c := offlineConfig(t, target+","+source, store.NewMem())
			c.FS = vfs.Inject(c.FS, func(op vfs.Op) error {
				if op.Kind == vfs.OpReadDir && filepath.Clean(op.Path) == source && listings.Add(1) == nth {
					return syscall.ENOMEM
				}
				return nil
			})
			err := Recover(t.Context(), c, io.Discard)
			injected = listings.Load() >= nth
			if err != nil && !injected {
				t.Fatal(err)
			}
			if _, err := os.Stat(future); err != nil {
				t.Fatalf("the incomplete copy was promoted after listing %d failed: %v", nth, err)
			}
		}
	})
}
