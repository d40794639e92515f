package replica

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/logstore/vfs"
)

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
		_, image := oneTopic(t)
		disk := vfs.NewMem(time.Now)
		newMoveFixture(t, disk, image, 1).close()
		m := newMoveFixture(t, vfs.Inject(disk, func(op vfs.Op) error {
			if strings.HasPrefix(op.Path, "/a") {
				return tc.cause
			}
			return nil
		}), image, 1)

		applied, _ := image.Topic("t")
		state := applied.Partitions[0]
		state.Crashed = tc.crashed
		topic := &metadata.Topic{Name: "t", ID: applied.ID, Partitions: []metadata.PartitionState{state}}
		if _, end, ok := m.set.LogEnd(topic, 0); end != -1 || ok != tc.wantReport {
			t.Errorf("%+v: LogEnd returned %d, %t", tc, end, ok)
		}
		if blocks := m.set.BlocksElection(topic, 0); blocks == tc.wantReport {
			t.Errorf("%+v: BlocksElection returned %t", tc, blocks)
		}
		m.set.Stop()
		for _, d := range m.dirs {
			_ = d.Close() // an offline directory can return its cause
		}
	}
}
