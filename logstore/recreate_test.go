package logstore

import (
	"fmt"
	"testing"

	"blumfeld/logstore/vfs"
)

// TestRecreatedLog deletes a log and creates a new log with the same name. After a kill the new log must not use the
// old checkpoints. (An earlier version emptied the new log, because it ended below the checkpointed start.)
func TestRecreatedLog(t *testing.T) {
	for _, restarted := range []bool{false, true} {
		t.Run(fmt.Sprintf("restarted=%t", restarted), func(t *testing.T) {
			mem, clk := vfs.NewMem(nil), &clock{startMs}
			d := openTestDirManual(t, mem, clk)
			l := openTestLog(t, d, smallConfig())
			for range 100 {
				if _, err := l.AppendAsLeader(records(1, startMs, "old"), 0); err != nil {
					t.Fatal(err)
				}
			}
			l.SetHighWatermark(100)
			if _, err := l.DeleteRecordsBefore(50); err != nil {
				t.Fatal(err)
			}
			if err := l.Flush(); err != nil {
				t.Fatal(err)
			}
			if err := d.Checkpoint(); err != nil {
				t.Fatal(err)
			}
			if err := d.Delete(l); err != nil {
				t.Fatal(err)
			}
			if restarted {
				mem = mem.Clone()
				d = openTestDirManual(t, mem, clk)
			}
			l = openTestLog(t, d, smallConfig())
			for range 10 {
				if _, err := l.AppendAsLeader(records(1, startMs, "new"), 0); err != nil {
					t.Fatal(err)
				}
			}
			killed := openTestDirManual(t, mem.Clone(), clk)
			defer killed.Close()
			l = openTestLog(t, killed, smallConfig())
			if got := l.Offsets(); got.LogStart != 0 || got.LogEnd != 10 || got.HighWatermark != 0 {
				t.Errorf("after kill -9 the log has the offsets %+v, want offsets 0 to 10 and high watermark 0", got)
			}
			if got := values(t, l, 0); len(got) != 10 {
				t.Errorf("after kill -9 the log has the values %q, want 10 values", got)
			}
		})
	}
}

// TestLogWithoutSegments removes the segments of a log. The recovery point must move back, so that recovery reads new
// records.
func TestLogWithoutSegments(t *testing.T) {
	mem, clk := vfs.NewMem(nil), &clock{startMs}
	d := openTestDirManual(t, mem, clk)
	l := openTestLog(t, d, smallConfig())
	for range 5 {
		if _, err := l.AppendAsLeader(records(1, startMs, "old"), 0); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Flush(); err != nil {
		t.Fatal(err)
	}
	if err := d.Checkpoint(); err != nil {
		t.Fatal(err)
	}
	mem = mem.Clone()
	if err := mem.Remove(fileName("/data/t-0", 0, logSuffix)); err != nil {
		t.Fatal(err)
	}
	openTestLog(t, openTestDirManual(t, mem, clk), smallConfig())
	killed := openTestDirManual(t, mem.Clone(), clk)
	if _, got := killed.Flushed("t", 0); got != 0 {
		t.Errorf("after kill -9 the recovery point is %d, want 0", got)
	}
}

// TestCloseWithUnrecoveredLog checks that Close writes no clean-shutdown file if a log still needs recovery. (In an
// earlier version, an import opened only the imported logs, and Close wrote this file. The next start then trusted an
// incomplete index of another log.)
func TestCloseWithUnrecoveredLog(t *testing.T) {
	mem, clk := vfs.NewMem(nil), &clock{startMs}
	d := openTestDirManual(t, mem, clk)
	l := openTestLog(t, d, smallConfig())
	for i := range 5 {
		if _, err := l.AppendAsLeader(records(1, startMs+int64(i), fmt.Sprint(i)), 0); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Flush(); err != nil { // creates the index files
		t.Fatal(err)
	}
	for i := range 3 {
		if _, err := l.AppendAsLeader(records(1, startMs+100+int64(i), fmt.Sprint(i)), 0); err != nil {
			t.Fatal(err)
		}
	}
	mem = mem.Clone() // kill -9
	d = openTestDirManual(t, mem, clk)
	if _, err := d.Open("other", 0, testTopicID, smallConfig()); err != nil {
		t.Fatal(err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	d = openTestDirManual(t, mem, clk)
	defer d.Close()
	l = openTestLog(t, d, smallConfig())
	if got, ok, err := l.OffsetForTimestamp(startMs + 101); err != nil || !ok || got.Offset != 6 {
		t.Errorf("the search by time returned %+v, found %t, error %v, want offset 6", got, ok, err)
	}
}
