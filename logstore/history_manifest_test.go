//go:build long

package logstore

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"blumfeld/logstore/producer"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

// cuts has the disks that a power failure would have left before each write to the directory's own files, during the current step.
// A short run takes a sample.
type cuts struct {
	rng   *rand.Rand
	seed  uint64
	disks []cutDisk
	start int64 // the log start that SaveStart has promised
}

type cutDisk struct {
	mem   *vfs.Mem
	at    vfs.Op
	rng   *rand.Rand
	start int64 // a crash later in the step can undo a deletion that this disk has
}

func (h *history) watch(mem *vfs.Mem, op vfs.Op) error {
	if mem == h.mem && op.Mutates() && !strings.Contains(op.Path, "/t-0") && (h.ran.allCuts || op.N%11 == 0) {
		rng := rand.New(rand.NewPCG(h.cuts.seed, uint64(op.N))) // the sample must not change the history
		h.cuts.disks = append(h.cuts.disks, cutDisk{mem.CrashClone(rng), op, rng, h.start})
	}
	return h.fault.inject(op)
}

// manifestStep sometimes raises the format, or lets the log fall asleep.
func (h *history) manifestStep() {
	switch p := h.cuts.rng.IntN(100); {
	case p < 3:
		h.note("format 5")
		h.dir.UseFormat5()
	case p < 12:
		if p%2 == 0 {
			h.settle()
		}
		before, producers := h.log.Offsets(), h.log.Producers()
		h.dir.SleepIdle()
		h.dir.SleepIdle()
		h.note("idle; asleep: %t", h.log.Asleep())
		if !h.log.Asleep() {
			return
		}
		h.ran.slept++
		h.durable = h.end
		if p < 7 && (!slices.Equal(h.log.Producers(), producers) && !h.looseProducers || h.log.Offsets() != before) {
			h.t.Errorf("a sleep has changed %+v %+v to %+v %+v", before, producers, h.log.Offsets(), h.log.Producers())
		}
	}
}

// settle ends what keeps a log awake.
func (h *history) settle() {
	for id := int64(firstTransactional); id < firstTransactional+3 && h.log.offsets.firstOpenTxn.Load() != math.MaxInt64; id++ {
		h.appendBatch(producer.MarkerBatch(Marker{ProducerID: id, Commit: h.cuts.rng.IntN(2) == 0}, h.clk.ms))
	}
	h.hw, h.passed = h.end, h.end
	h.log.SetHighWatermark(h.end)
	h.log.Prove(math.MaxInt64)
	h.dir.RunJobs()
}

func (h *history) saveStart() {
	if h.cuts.rng.IntN(2) == 0 {
		h.note("save the start")
		h.fatalIf(errors.Join(h.log.SaveStart(), h.dir.ExportStarts()))
		h.cuts.start = h.start
	}
}

// maybeOlderFormat sometimes leaves a stopped directory as a run of format 4 would, with a manifest that no longer counts.
func (h *history) maybeOlderFormat(mem *vfs.Mem) {
	_, shared := mem.Stat("/data/" + legacyMarker)
	if clean := sure(HadCleanShutdown(mem, "/data")); h.cuts.rng.IntN(4) > 0 || shared != nil && !clean {
		return
	}
	h.note("format 4 has run")
	h.ran.migrations++
	if shared == nil {
		h.fatalIf(errors.Join(mem.Remove("/data/"+legacyMarker), vfs.WriteFileAtomic(mem, "/data", "/data/"+summaryFile, nil)))
	} else { // after a restore
		h.fatalIf(vfs.WriteFileAtomic(mem, "/data", "/data/"+listFile, nil))
	}
}

// promised returns the batches that must survive a power failure, and the lowest log start after it.
func (h *history) promised() (batches map[string]bool, start int64) {
	batches = make(map[string]bool)
	for _, b := range h.batches {
		if b.BaseOffset() >= h.start && b.LastOffset() < h.durable {
			batches[string(b)] = true
		}
	}
	return batches, h.cuts.start
}

// checkCuts opens the disks of a step. Each has what was promised both before and after the step, also if it loses its manifest.
func (h *history) checkCuts(before map[string]bool, start int64) {
	after, _ := h.promised()
	disks := h.cuts.disks
	if h.cuts.disks = nil; h.t.Failed() {
		return
	}
	for _, c := range disks {
		h.ran.cuts++
		c.mem.SetCapacity(0)
		what := fmt.Sprintf("power failure before %s of %s", c.at.Kind, c.at.Path)
		if c.rng.IntN(4) == 0 {
			what += ", and no manifest"
			h.fatalIf(c.mem.RemoveAll("/data/" + manifestFile))
		}
		var said strings.Builder
		d := withSmallMappings(sure(OpenDir(c.mem, "/data", DirOptions{NodeID: 1, Now: h.clk.now, Manual: true, Logger: slog.New(slog.NewTextHandler(&said, nil))})))
		l, err := d.OpenWhole("t", 0, testTopicID, h.cfg)
		if _, flushed := d.Flushed("t", 0); flushed == 0 && err != nil && strings.Contains(err.Error(), "has no topic ID") {
			l, err = d.Open("t", 0, testTopicID, h.cfg)
		}
		if err != nil {
			h.t.Fatalf("%s: %v", what, err)
		}
		if got := l.Offsets().LogStart; got < start {
			h.t.Fatalf("%s: the log starts at %d, and %d was saved", what, got, start)
		}
		missing := maps.Clone(before)
		for _, b := range (&history{t: h.t, log: l, rng: c.rng}).readBatches(l.Offsets().LogStart) {
			delete(missing, string(b))
		}
		for b := range missing {
			if after[b] && batch.Batch(b).BaseOffset() >= c.start {
				h.t.Fatalf("%s: the flushed batch at offset %d is missing from %+v\n%s", what, batch.Batch(b).BaseOffset(), l.Offsets(), &said)
			}
		}
	}
}
