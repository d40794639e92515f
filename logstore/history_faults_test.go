//go:build long

package logstore

import (
	"errors"
	"syscall"

	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"

	"github.com/twmb/franz-go/pkg/kerr"
)

// fault makes one operation of the file system fail, after a given number of other operations. The zero value does
// nothing.
type fault struct {
	armed bool
	after int
	with  error
	short int // number of bytes that a failing write still writes; -1: the write does not run
	fired vfs.Op
}

func (f *fault) inject(op vfs.Op) error {
	if !f.armed {
		return nil
	}
	if f.after > 0 {
		f.after--
		return nil
	}
	f.armed, f.fired = false, op
	if op.Kind == vfs.OpWrite && f.short >= 0 {
		return &vfs.ShortWrite{N: min(f.short, int(op.Len)), Err: f.with}
	}
	return f.with
}

func (h *history) arm(within int) {
	h.fault = fault{armed: true, after: h.rng.IntN(within), with: syscall.EIO, short: h.rng.IntN(200) - 1}
	if h.rng.IntN(3) == 0 {
		h.fault.with = syscall.ENOSPC
	} else if h.windows != nil && h.rng.IntN(2) == 0 {
		h.fault.with = vfs.ErrHeld
	}
}

// disarm removes the fault and reports whether it has made an operation fail.
func (h *history) disarm() bool {
	fired := h.fault.fired.Kind != ""
	if fired {
		h.ran.faults++
		h.note("operation failed with %v: %+v", h.fault.with, h.fault.fired)
	}
	h.fault = fault{}
	return fired
}

// flushedIfMany checks flush.messages after an append.
func (h *history) flushedIfMany() {
	point := h.log.flusher.durableEnd()
	if h.end-point >= h.cfg.FlushMessages && point < h.lastEndBelow(h.end) {
		h.t.Errorf("the log ends at offset %d and is flushed up to offset %d, but flush.messages is %d", h.end, point, h.cfg.FlushMessages)
	}
	h.durable = max(h.durable, min(point, h.end))
}

// flushIfDue checks flush.ms.
func (h *history) flushIfDue() {
	h.note("flush if due")
	due := h.clk.ms-h.log.flusher.lastFlushMs.Load() >= h.cfg.FlushMs
	h.fatalIf(h.log.FlushIfDue(h.clk.ms))
	if point := h.log.flusher.durableEnd(); due && point < h.lastEndBelow(h.end) {
		h.t.Errorf("the log ends at offset %d, but after flush.ms it is flushed only up to offset %d", h.end, point)
	} else {
		h.durable = max(h.durable, min(point, h.end))
	}
}

// tryAppend appends batches, and the append may fail. After the append, tryAppend updates the model from the log. A
// failed append by a leader must write nothing. A failed append by a follower may write the first of its batches.
func (h *history) tryAppend() {
	var run []batch.Batch
	var err error
	if h.rng.IntN(3) == 0 {
		var p []byte
		at := h.end
		for range 1 + h.rng.IntN(4) {
			b := h.build()
			b.Stamp(at, h.epoch)
			run, p, at = append(run, b), append(p, b...), b.LastOffset()+1
		}
		err = h.log.AppendAsFollower(p)
	} else {
		run = append(run, h.build())
		_, err = h.write(run[0])
	}
	if err != nil && !errors.Is(err, kerr.KafkaStorageError) {
		h.t.Errorf("append returned %v, want KAFKA_STORAGE_ERROR", err)
	}
	if err != nil {
		h.ran.refused++
	}
	end := h.log.Offsets().LogEnd
	h.note("append of %d batches returned %v; the log ended at offset %d before and ends at offset %d now", len(run), err, h.end, end)
	for _, b := range run {
		if b.LastOffset() < end && b.BaseOffset() >= h.end {
			h.batches, h.end = append(h.batches, b), b.LastOffset()+1
			continue
		}
		if err == nil {
			h.t.Errorf("the append acknowledged offset %d, but the log ends at offset %d", b.LastOffset(), end)
		}
		// The truncation after the failed write may have failed too. Then the batch is in the file, and the next start
		// may find it.
		h.truncated = append(h.truncated, b)
	}
	if h.end != end {
		h.t.Errorf("the log ends at offset %d, the model ends at offset %d", end, h.end)
	}
	h.resequence()
}

// fullDisk checks a full disk. Only appends fail, and they work again when there is space.
func (h *history) fullDisk() {
	h.ran.full++
	room := h.rng.Int64N(3000)
	h.note("%d bytes are free", room)
	h.mem.SetCapacity(h.mem.Used() + room)
	for range 1 + h.rng.IntN(20) {
		h.tryAppend()
		if h.rng.IntN(4) == 0 {
			var err error
			if h.rng.IntN(2) == 0 {
				err = h.log.Flush()
			} else {
				err = h.dir.Checkpoint()
			}
			h.note("flush or checkpoint: %v", err)
			if err != nil && !errors.Is(err, kerr.KafkaStorageError) {
				h.t.Errorf("flush or checkpoint on a full disk returned %v, want KAFKA_STORAGE_ERROR", err)
			}
		}
	}
	if err := h.dir.Offline(); err != nil {
		h.t.Fatalf("a full disk took the directory offline: %v", err)
	}
	h.check()
	h.mem.SetCapacity(0)
	h.append()
	h.check()
}

// failOnce makes one operation of the file system fail. If the failure takes the directory offline, the next append
// must fail. At the end failOnce restarts the broker with the files that the failure has left.
func (h *history) failOnce() {
	h.check()
	// Everything that was flushed before the fault must survive.
	h.durable = max(h.durable, min(h.log.flusher.durableEnd(), h.end))
	start, acknowledged := h.start, h.end
	h.arm(12)
	var err error
	switch h.rng.IntN(7) {
	case 0, 1:
		h.tryAppend()
		acknowledged = h.end
	case 2:
		h.note("roll")
		_, err = h.log.Roll(h.clk.ms)
	case 3:
		h.note("flush")
		if err = h.log.Flush(); err == nil {
			h.durable = h.end
		}
	case 4:
		h.note("checkpoint")
		err = h.dir.Checkpoint()
	case 5:
		at := h.end
		for i := len(h.batches); i > 0 && h.batches[i-1].BaseOffset() >= h.start && h.rng.IntN(3) > 0; i-- {
			at = h.batches[i-1].BaseOffset()
		}
		h.note("truncate to %d", at)
		err = h.log.TruncateTo(at)
		keep := len(h.batches)
		for keep > 0 && h.batches[keep-1].LastOffset() >= at {
			keep--
		}
		h.truncated = append(h.truncated, h.batches[keep:]...)
		h.batches = h.batches[:keep:keep]
		acknowledged, h.durable = at, min(h.durable, at)
		h.end = h.log.Offsets().LogEnd
		h.looseProducers = h.looseProducers || at < h.cleanedTo
	case 6:
		h.note("retain at %d ms", h.clk.ms-startMs)
		_, err = h.log.Retain(h.clk.ms)
		h.start = max(h.start, h.log.Offsets().LogStart)
	}
	if err != nil && !errors.Is(err, kerr.KafkaStorageError) {
		h.t.Errorf("an operation on a failing disk returned %v, want KAFKA_STORAGE_ERROR", err)
	}
	fired := h.disarm()
	offline := h.dir.Offline() != nil
	if offline {
		h.ran.offline++
		if err := errOf(h.write(h.build())); !errors.Is(err, ErrOffline) {
			h.t.Errorf("append to a directory that is offline returned %v, want ErrOffline", err)
		}
	}
	if offline && !fired {
		h.t.Errorf("the directory is offline, but no operation was made to fail: %v", h.dir.Offline())
	}
	h.restartAfterFault(start, acknowledged)
}

// restartAfterFault starts the broker again after a fault. After a kill of the process, the log must have all
// acknowledged batches. After a crash of the machine, it must have all flushed batches. It must not have batches that
// were never written. The first start may fail too.
func (h *history) restartAfterFault(start, acknowledged int64) {
	next, mustSurvive := h.mem.CloneUnsynced(), min(acknowledged, h.lastEndBelow(acknowledged))
	if h.rng.IntN(2) == 0 {
		h.ran.crashes++
		next, mustSurvive = h.mem.CrashClone(h.rng), min(h.durable, h.lastEndBelow(h.durable))
		h.note("crash; records below offset %d are durable", h.durable)
	} else {
		h.ran.kills++
		h.note("kill; records below offset %d are acknowledged", acknowledged)
	}
	if err := h.dir.Close(); err != nil && h.dir.Offline() == nil {
		h.t.Errorf("close: %v", err)
	}
	if h.rng.IntN(3) == 0 {
		next = h.openWithFault(next)
	}
	h.mem = next
	h.open(next)
	o := h.log.Offsets()
	if o.LogStart > h.start {
		h.t.Errorf("log starts at offset %d after the restart, but at %d before", o.LogStart, h.start)
	}
	if o.LogStart < start {
		h.looseEpochs = true
	}
	if o.LogEnd < mustSurvive {
		h.t.Errorf("log ends at offset %d, but the records below offset %d must survive", o.LogEnd, mustSurvive)
	}
	h.adoptRecovered(h.readBatches(o.LogStart), mustSurvive, o)
	if h.looseProducers {
		h.resequence()
	}
	h.start, h.hw = o.LogStart, o.HighWatermark
	h.note("log has offsets %d to %d, high watermark %d", o.LogStart, o.LogEnd, o.HighWatermark)
	h.check()
}

// openWithFault opens the directory and makes one operation fail. It returns the files that a kill at the end would
// leave.
func (h *history) openWithFault(mem *vfs.Mem) *vfs.Mem {
	h.arm(60)
	d, err := h.openDir(mem)
	if err == nil {
		d.RecordSizes()
		_, err = d.OpenWhole("t", 0, testTopicID, h.cfg)
	}
	h.disarm()
	h.note("start with a failing disk returned %v", err)
	left := mem.CloneUnsynced()
	if d != nil {
		d.Close()
	}
	return left
}
