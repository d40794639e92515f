package logstore

import (
	"errors"
	"log/slog"
	"testing"

	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

// After an unclean election a follower truncates below its high watermark. The records that it gets next are not committed yet.
func TestKillDoesNotBringBackTruncatedHighWatermark(t *testing.T) {
	open := func(disk *vfs.Mem) *Log {
		dir, err := OpenDir(disk, "/data", DirOptions{NodeID: 1, Manual: true, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { dir.Close() })
		l, err := dir.Open("t", 0, [16]byte{1}, DefaultConfig())
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	write := func(l *Log) (err error) {
		for i := 0; i < 5 && err == nil; i++ {
			_, err = l.WriteAsLeader(batch.NewBuilder().Add(batch.Record{Value: []byte("v")}).Build(), 0, Verification{})
		}
		return err
	}
	for _, to := range []int64{0, 2} {
		disk := vfs.NewMem(nil)
		l := open(disk)
		err := write(l)
		l.SetHighWatermark(5)
		if err := errors.Join(err, l.Dir().Checkpoint(), l.TruncateTo(to), write(l)); err != nil {
			t.Fatal(err)
		}
		if at := open(disk.Clone()).Offsets(); at.HighWatermark != to {
			t.Errorf("after a truncation to %d and a kill, the offsets are %+v", to, at)
		}
	}
}
