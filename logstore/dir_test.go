package logstore

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"blumfeld/logstore/vfs"

	"github.com/twmb/franz-go/pkg/kerr"
)

// TestDirFiles checks the files of a directory: lock, identity, list of logs, stray logs, and the removal of deleted
// logs.
func TestDirFiles(t *testing.T) {
	root := t.TempDir()
	open := func(o DirOptions) (*Dir, error) { return OpenDir(vfs.OS{}, root, o) }
	d, err := open(DirOptions{NodeID: 3})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := open(DirOptions{NodeID: 3}); !errors.Is(err, vfs.ErrLocked) {
		t.Errorf("the second OpenDir returned %v, want ErrLocked", err)
	}
	id := d.DirectoryID()
	if err := d.SetClusterID("c1"); err != nil {
		t.Fatal(err)
	}
	for p := range int32(3) {
		if _, err := d.Open("some-topic", p, testTopicID, DefaultConfig()); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := d.Open("some-topic", 0, [16]byte{7}, DefaultConfig()); !errors.Is(err, kerr.InconsistentTopicID) {
		t.Errorf("Open with another topic id returned %v, want INCONSISTENT_TOPIC_ID", err)
	}
	for _, bad := range []string{"", "..", "a/b", strings.Repeat("x", 250), "ö"} {
		if _, err := d.Open(bad, 0, testTopicID, DefaultConfig()); !errors.Is(err, kerr.InvalidTopicException) {
			t.Errorf("Open with the topic name %q returned %v, want INVALID_TOPIC_EXCEPTION", bad, err)
		}
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := open(DirOptions{NodeID: 4}); err == nil || !strings.Contains(err.Error(), "node.id 3") {
		t.Errorf("OpenDir of another node returned %v, want an error with node.id 3", err)
	}
	if _, err := open(DirOptions{NodeID: 3, ClusterID: "c2"}); err == nil || !strings.Contains(err.Error(), "c1") {
		t.Errorf("OpenDir of another cluster returned %v, want an error with the cluster id c1", err)
	}
	for _, name := range []string{"gone-0.abc-delete", "other-1.abc-stray", "lost+found", "no-number-x", "__cluster_metadata-0"} {
		if err := os.Mkdir(filepath.Join(root, name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	d, err = open(DirOptions{NodeID: 3, ClusterID: "c1", Manual: true})
	if err != nil {
		t.Fatal(err)
	}
	if d.DirectoryID() != id || d.ClusterID() != "c1" {
		t.Errorf("the identity has changed: directory id %x, cluster id %s", d.DirectoryID(), d.ClusterID())
	}
	var found []string
	for _, f := range d.Logs() {
		found = append(found, fmt.Sprintf("%s-%d %v", f.Topic, f.Partition, f.TopicID == testTopicID))
	}
	if got := strings.Join(found, ", "); got != "some-topic-0 true, some-topic-1 true, some-topic-2 true" {
		t.Errorf("Logs returned %s, want the three partitions of some-topic with their topic id", got)
	}
	if err := d.MarkStray("some-topic", 2); err != nil {
		t.Error(err)
	}
	if n := len(d.Logs()); n != 2 {
		t.Errorf("Logs returned %d logs after one log was renamed as stray, want 2", n)
	}
	l, err := d.Open("some-topic", 0, testTopicID, DefaultConfig())
	if err != nil {
		t.Fatal(err)
	}
	cfg := l.Config()
	cfg.FileDeleteDelayMs = 0
	l.SetConfig(cfg)
	if err := d.Delete(l); err != nil {
		t.Fatal(err)
	}
	d.RunJobs()
	if left, err := filepath.Glob(filepath.Join(root, "*-delete")); err != nil || len(left) > 0 {
		t.Errorf("folders of deleted logs remain: %v, error %v", left, err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestCleanOpenIsCheap limits the number of operations of a start after a clean shutdown. The start must not sync or
// write, and it may read only the ends of the logs.
func TestCleanOpenIsCheap(t *testing.T) {
	mem, clk := vfs.NewMem(nil), &clock{startMs}
	d := openTestDir(t, mem, clk)
	cfg := smallConfig()
	cfg.SegmentBytes = 50_000
	for p := range int32(10) {
		l, err := d.Open("t", p, testTopicID, cfg)
		if err != nil {
			t.Fatal(err)
		}
		for range 300 {
			if _, err := l.AppendAsLeader(records(2, startMs, strings.Repeat("v", 200)), 0); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	ops := map[vfs.OpKind]int{}
	var bytes int64
	counting := true
	d = openTestDir(t, vfs.Inject(mem, func(op vfs.Op) error {
		if counting {
			ops[op.Kind]++
			if op.Kind == vfs.OpRead {
				bytes += op.Len
			}
		}
		return nil
	}), clk)
	defer d.Close()
	for p := range int32(10) {
		l, err := d.Open("t", p, testTopicID, cfg)
		if err != nil {
			t.Fatal(err)
		}
		if l.Offsets().LogEnd != 600 {
			t.Fatalf("log ends at offset %d, want 600", l.Offsets().LogEnd)
		}
	}
	counting = false
	for _, kind := range []vfs.OpKind{vfs.OpSync, vfs.OpSyncDir, vfs.OpWrite, vfs.OpTruncate, vfs.OpRename, vfs.OpRemove} {
		if ops[kind] > 0 {
			t.Errorf("a start after a clean shutdown made %d operations of the kind %s, want none", ops[kind], kind)
		}
	}
	if ops[vfs.OpRead] > 10*8+10 || bytes > 10*2000+1000 {
		t.Errorf("opening 10 logs took too many reads: %d reads, %d bytes together", ops[vfs.OpRead], bytes)
	}
	if ops[vfs.OpOpen] != ops[vfs.OpClose] {
		t.Errorf("%d files opened, %d closed: idle logs hold files open", ops[vfs.OpOpen], ops[vfs.OpClose])
	}
}

// A leader epoch without records leaves the clean-shutdown file alone. Its first record removes the file.
func TestElectionKeepsCleanShutdownFile(t *testing.T) {
	mem, clk := vfs.NewMem(nil), &clock{startMs}
	marked := func() bool {
		_, err := mem.Stat("/data/" + cleanShutdownFile)
		return err == nil
	}
	for epoch, begins := range []bool{true, false, true} {
		d := openTestDir(t, mem, clk)
		l, err := d.Open("t", 0, testTopicID, smallConfig())
		if err != nil {
			t.Fatal(err)
		}
		if !begins {
			epoch--
		}
		was := marked()
		if err := l.AssignEpochStart(int32(epoch), l.Offsets().LogEnd); err != nil {
			t.Fatal(err)
		}
		if got, want := marked(), was; got != want {
			t.Errorf("epoch %d: clean-shutdown file exists: %v, want %v", epoch, got, want)
		}
		if _, err := l.AppendAsLeader(records(1, startMs, "v"), int32(epoch)); err != nil {
			t.Fatal(err)
		}
		if marked() {
			t.Errorf("epoch %d: the clean-shutdown file still exists after an append", epoch)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		if !marked() {
			t.Errorf("epoch %d: no clean-shutdown file after Close", epoch)
		}
	}
}

// TestCloseInParallel checks that Close closes CloseThreads logs at the same time. If a sync fails, Close must return
// the error.
func TestCloseInParallel(t *testing.T) {
	for _, bad := range []bool{false, true} {
		var syncing atomic.Int32
		var closing atomic.Bool
		together := make(chan struct{})
		mem, clk := vfs.NewMem(nil), &clock{startMs}
		fsys := vfs.Inject(mem, func(op vfs.Op) error {
			if !closing.Load() || op.Kind != vfs.OpSync || !strings.HasSuffix(op.Path, logSuffix) {
				return nil
			}
			if bad {
				return syscall.EIO
			}
			if syncing.Add(1) == 3 {
				close(together) // continue only when three logs are syncing
			}
			<-together
			return nil
		})
		d, err := OpenDir(fsys, "/data", DirOptions{NodeID: 1, Now: clk.now, CloseThreads: 3})
		if err != nil {
			t.Fatal(err)
		}
		for p := range int32(10) {
			l, err := d.Open("t", p, testTopicID, smallConfig())
			if err != nil {
				t.Fatal(err)
			}
			if _, err := l.AppendAsLeader(records(1, startMs, "v"), 0); err != nil {
				t.Fatal(err)
			}
		}
		closing.Store(true)
		if err := d.Close(); (err != nil) != bad || bad && !errors.Is(err, syscall.EIO) {
			t.Errorf("a sync failed: %v, but Close returned %v", bad, err)
		}
		closing.Store(false)
		if _, err := mem.Stat("/data/" + cleanShutdownFile); (err == nil) == bad {
			t.Errorf("a sync failed: %v; the clean-shutdown file exists: %v, want %v", bad, err == nil, !bad)
		}
	}
}

func TestNewParentsAreDurable(t *testing.T) {
	mem := vfs.NewMem(nil)
	defer sure(OpenDir(mem, "/a/b/c", DirOptions{Manual: true})).Close()
	for seed := range uint64(10) {
		must(t, errOf(mem.CrashClone(rand.New(rand.NewPCG(seed, 1))).Stat("/a/b/c/"+metaPropertiesFile)))
	}
}
