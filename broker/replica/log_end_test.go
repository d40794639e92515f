package replica

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/logstore/vfs"
)

// Some file systems, such as NFS, report a full disk only on fsync.
func TestLogEndAfterFailedSync(t *testing.T) {
	for cause, wantReport := range map[error]bool{syscall.ENOSPC: false, syscall.EDQUOT: false, syscall.EIO: true} {
		checkLogEndReport(t, []int32{self}, wantReport, func(op vfs.Op) error {
			if op.Kind == vfs.OpSync || op.Kind == vfs.OpSyncDir {
				return cause
			}
			return nil
		})
	}
}

func TestLogEndOfOfflineDirectory(t *testing.T) {
	for _, tc := range []struct {
		cause      error
		crashed    []int32
		wantReport bool
	}{
		{syscall.EMFILE, []int32{self}, false},
		{syscall.ENOSPC, []int32{self}, false},
		{syscall.EIO, []int32{self}, true},
		{syscall.EMFILE, []int32{self + 1}, true},
	} {
		checkLogEndReport(t, tc.crashed, tc.wantReport, func(vfs.Op) error { return tc.cause })
	}
}

// checkLogEndReport restarts a replica with a fault that takes its directory offline.
func checkLogEndReport(t *testing.T, crashed []int32, wantReport bool, fault vfs.Injector) {
	t.Helper()
	_, image := oneTopic(t)
	disk := vfs.NewMem(time.Now)
	newMoveFixture(t, disk, image, 1).close()
	m := newMoveFixture(t, vfs.Inject(disk, func(op vfs.Op) error {
		if strings.HasPrefix(op.Path, "/a") {
			return fault(op)
		}
		return nil
	}), image, 1)

	if p, err := m.set.Get("t", 0); err == nil {
		_ = p.Log().SetHistory(0) // syncs a file, which a clean startup does not
	}

	applied, _ := image.Topic("t")
	state := applied.Partitions[0]
	state.Crashed = crashed
	topic := &metadata.Topic{Name: "t", ID: applied.ID, Partitions: []metadata.PartitionState{state}}
	_, end, ok := m.set.LogEnd(topic, 0)
	blocks := m.set.BlocksElection(topic, 0)
	if end != -1 || ok != wantReport || blocks == wantReport {
		t.Errorf("with error %v and crashed replicas %v, LogEnd returned %d, %t, and BlocksElection %t",
			m.dirs[0].Offline(), crashed, end, ok, blocks)
	}
	m.set.Stop()
	for _, d := range m.dirs {
		_ = d.Close() // an offline directory can return its cause
	}
}
