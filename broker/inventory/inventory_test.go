package inventory

import (
	"errors"
	"log/slog"
	"syscall"
	"testing"
	"time"

	"blumfeld/broker/disks"
	"blumfeld/broker/replica"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// open reads the inventory of a broker with one log directory. The caller closes the directory.
func open(t *testing.T, disk vfs.FS) (*Inventory, *logstore.Dir) {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	dir, err := logstore.OpenDir(disk, "/data", logstore.DirOptions{
		NodeID: 1, Now: time.Now, Logger: logger, Manual: true,
	})
	must(t, err)
	return Read(Options{NodeID: 1, FS: disk, Dirs: []*logstore.Dir{dir}, Logger: logger}), dir
}

// A broker that reports a clean shutdown stays in the ISR, so it must have all records of that broker epoch.
func TestSnapshotBeforeFirstWriteIsNotACleanShutdown(t *testing.T) {
	disk := vfs.NewMem(nil)
	v, dir := open(t, disk)
	must(t, v.SaveEpoch(1))
	must(t, dir.Close())

	v, dir = open(t, disk)
	defer dir.Close()
	if got, want := v.LastRun(), (controller.LastRun{Epoch: 1, Clean: true}); got != want {
		t.Fatalf("after a clean shutdown, the last run is %+v, want %+v", got, want)
	}
	must(t, v.SaveEpoch(2))

	v, snapshot := open(t, disk.Clone())
	defer snapshot.Close()
	if got, want := v.LastRun(), (controller.LastRun{Epoch: 2}); got != want {
		t.Errorf("in the snapshot, the last run is %+v, want %+v", got, want)
	}
}

// The counter can be the only evidence of a metadata rollback.
func TestUnreadableCounterIsNotOverwritten(t *testing.T) {
	disk := vfs.NewMem(nil)
	v, dir := open(t, disk)
	must(t, v.RaiseMark(7))
	must(t, dir.Close())

	v, dir = open(t, vfs.Inject(disk, func(op vfs.Op) error {
		if op.Kind == vfs.OpOpen && op.Path == "/data/"+counterFile {
			return syscall.EIO
		}
		return nil
	}))
	if cause := dir.Offline(); !errors.Is(cause, syscall.EIO) {
		t.Errorf("the directory's offline cause is %v, want the read error", cause)
	}
	must(t, v.RaiseMark(v.Mark()+1))
	_ = dir.Close() // an offline directory can return its cause

	v, dir = open(t, disk)
	defer dir.Close()
	if got := v.Mark(); got != 7 {
		t.Errorf("the counter is %d, want 7", got)
	}
}

// After a crash, the manifest can still have the offsets of a deleted log. The list of logs takes precedence over
// them even if it is empty, or a new topic with the same name would be reported as lost.
func TestRecreatedTopicIsNotLostWhenInventoryIsEmpty(t *testing.T) {
	disk := vfs.NewMem(nil)
	_, dir := open(t, disk)
	defer dir.Close()
	log, err := dir.Open("t", 0, [16]byte{1}, logstore.DefaultConfig())
	must(t, err)
	must(t, log.TruncateFullyAndStartAt(5))
	must(t, log.Flush())
	must(t, dir.Checkpoint())
	must(t, dir.SetListed(nil, true /* replaceAll */))
	must(t, dir.Delete(log))

	v, crashed := open(t, disk.Clone())
	defer crashed.Close()
	if _, end := crashed.Flushed("t", 0); end != 5 {
		t.Fatalf("the manifest has the flushed offset %d, want 5 from the deleted log", end)
	}

	recreated := &metadata.Topic{Name: "t", ID: [16]byte{2}}
	s := &survey{
		facts:    disks.Facts{Replicas: make([]disks.Replica, 1)},
		replicas: []place{{replica.Key{Topic: recreated.ID}, recreated}},
		found:    make(map[*logstore.Dir][]logstore.FoundLog),
	}
	s.addTraces(new(metadata.Image), 0, v.dirs[0])
	if got := disks.Decide(s.facts).Replicas[0]; got.State != disks.New {
		t.Errorf("the verdict is %+v, want a new replica", got)
	}
}
