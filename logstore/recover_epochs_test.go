package logstore

import (
	"errors"
	"fmt"
	"testing"

	"blumfeld/logstore/vfs"
)

func copyRecords(l *Log, to int64, epoch int32) (err error) {
	for offset := l.Offsets().LogEnd; offset < to && err == nil; offset++ {
		b := records(1, startMs, "v")
		b.Stamp(offset, epoch)
		err = l.AppendAsFollower(b)
	}
	l.SetHighWatermark(to)
	return err
}

// A replica gives up epoch 4, and copies records of epoch 3. What its files still have of epoch 4 must not make recovery cut these records.
func TestKillAfterALowerEpoch(t *testing.T) {
	const fork, end = 10, 100
	deleteBefore := func(l *Log, offset int64) error {
		_, err := l.DeleteRecordsBefore(offset)
		return err
	}
	for name, lead := range map[string]func(*Log) error{
		"no records":        func(l *Log) error { return errors.Join(copyRecords(l, fork, 3), l.AssignEpochStart(4, fork)) },
		"truncated records": func(l *Log) error { return errors.Join(copyRecords(l, fork, 3), copyRecords(l, fork+5, 4)) },
		"deleted records":   func(l *Log) error { return errors.Join(copyRecords(l, fork, 4), deleteBefore(l, fork)) },
		"deleted segments": func(l *Log) error {
			err := errors.Join(copyRecords(l, fork, 4), l.Flush(), deleteBefore(l, fork))
			_, retained := l.Retain(startMs)
			return errors.Join(err, retained)
		},
	} {
		for _, start := range []int64{fork, end - 5} {
			t.Run(fmt.Sprint(name, ", start ", start), func(t *testing.T) {
				mem, clk := vfs.NewMem(nil), &clock{startMs}
				d := openTestDirManual(t, mem, clk)
				defer d.Close()
				l := openTestLog(t, d, smallConfig())
				if err := errors.Join(lead(l), l.Flush(), l.TruncateTo(fork), copyRecords(l, end, 3), deleteBefore(l, start)); err != nil {
					t.Fatal(err)
				}
				if _, err := l.Retain(startMs); err != nil {
					t.Fatal(err)
				}
				again := openTestDirManual(t, mem.Clone(), clk)
				defer again.Close()
				l = openTestLog(t, again, smallConfig())
				if epoch, _ := l.EpochAt(start); l.Offsets().LogEnd != end || epoch != 3 {
					t.Errorf("the log ends at offset %d and has the epochs %v, want %d and epoch 3", l.Offsets().LogEnd, l.epochs.Entries(), end)
				}
			})
		}
	}
}
