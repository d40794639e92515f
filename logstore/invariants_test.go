//go:build invariants || synctests || race

package logstore

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"blumfeld/logstore/vfs"
)

// TestInvariantViolations breaks one invariant at a time in a log with three unflushed records, and expects the panic
// that the case is named after.
func TestInvariantViolations(t *testing.T) {
	appendOne := func(l *Log) { sure(l.AppendAsLeader(records(1, startMs, "v"), 0)) }
	for want, violate := range map[string]func(*Log){
		"log start offset 9":     func(l *Log) { l.offsets.start.Store(9); _ = l.Flush() },
		"high watermark 9":       func(l *Log) { l.offsets.forceHighWatermark(9); _ = l.Flush() },
		"recovery point 9":       func(l *Log) { l.flusher.recoveryPoint.Store(9); appendOne(l) },
		"removed segment":        func(l *Log) { l.segments.active().retire(); _ = l.Flush() },
		"clean-shutdown file":    func(l *Log) { l.dir.cleanFileRemoved.Store(false); appendOne(l) },
		"Log.mu is not held":     assertCanAppend,
		"flusher.mu is not held": func(l *Log) { _, _ = l.flushLocked() },
		"without a reference":    func(l *Log) { l.mu.Lock(); assertCanAppend(l) },
		"from 3 to 2":            func(l *Log) { assertCanPublish(l, 2) },
		"batches end at 3":       func(l *Log) { assertCanPublish(l, 4) },
		"unflushed records":      assertCanUnload,
		"no segments":            func(l *Log) { l.segments.set(nil) },
		"out of order":           func(l *Log) { l.segments.set(append(l.segments.all(), l.segments.first())) },
		"log released":           (*Log).release,
		"file released":          func(l *Log) { h := l.segments.active().file; h.release(); h.release() },
		"closed file":            func(l *Log) { h := l.segments.active().file; h.release(); h.retain() },
		"readers see 1": func(l *Log) {
			l.offsets.end.Store(2)
			l.offsets.firstOpenTxn.Store(1)
			assertCanPublish(l, 3)
		},
		"last stable offset": func(l *Log) {
			l.offsets.completeTxn(0, 2)
			l.offsets.firstUnreplicated.Store(math.MaxInt64)
			_ = l.Flush()
		},
		"open or unreplicated": func(l *Log) {
			_ = l.Flush()
			l.offsets.completeTxn(0, 2)
			assertCanUnload(l)
		},
		"lists segments": func(l *Log) {
			_ = l.Persist()
			l.compaction.mu.Lock()
			_, _ = beginSwap(l, []source{{segment: l.segments.first()}})
		},
	} {
		t.Run(want, func(t *testing.T) {
			// The directory is not closed, because the panic can leave locks held.
			l := openTestLog(t, openTestDirManual(t, vfs.NewMem(nil), &clock{startMs}), DefaultConfig())
			for range 3 {
				appendOne(l)
			}
			defer func() {
				got := fmt.Sprint(recover())
				if !strings.HasPrefix(got, "invariant violated: ") || !strings.Contains(got, want) {
					t.Errorf("recovered %q, want an invariant violation", got)
				}
			}()
			violate(l)
		})
	}
}
