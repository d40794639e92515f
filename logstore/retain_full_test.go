package logstore

import (
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

// While the manifest cannot be written, only the names of the .deleted files tell retention from a loss.
func TestKillAfterRetentionOnFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		succeed := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		cfg := DefaultConfig()
		cfg.RetentionBytes, cfg.FileDeleteDelayMs = 1, 0
		open := func(fsys vfs.FS) *Log {
			d, err := OpenDir(fsys, "/logs", DirOptions{Now: time.Now})
			succeed(err)
			t.Cleanup(func() { _ = d.Close() })
			l, err := d.OpenWhole("t", 0, [16]byte{1}, cfg)
			succeed(err)
			return l
		}
		mem, refused := vfs.NewMem(time.Now), make(chan struct{}, 100)
		var full atomic.Bool
		l := open(vfs.Inject(mem, func(op vfs.Op) error {
			if full.Load() && (op.Kind == vfs.OpCreate || op.Kind == vfs.OpWrite) {
				refused <- struct{}{}
				return syscall.ENOSPC
			}
			return nil
		}))
		now := time.Now().UnixMilli()
		for offset := range int64(2) {
			_, err := l.Roll(now)
			succeed(err)
			succeed(l.AppendAsFollower(batch.Empty(offset, offset, 0)))
		}
		l.SetHighWatermark(2)
		succeed(l.Flush())
		succeed(l.dir.Checkpoint())
		synctest.Wait()

		full.Store(true)
		_, err := l.Retain(now)
		succeed(err)
		<-refused
		synctest.Wait()
		if at := open(mem.Clone()).Offsets(); at.LogStart != 1 || at.LogEnd != 2 {
			t.Errorf("the log has %+v, want only offset 1", at)
		}
	})
}
