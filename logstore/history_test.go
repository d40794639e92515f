//go:build long

package logstore

import (
	"flag"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"blumfeld/logstore/producer"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

var (
	historySeed  = flag.Uint64("seed", 0, "replay the history with this seed")
	historyCount = flag.Int("histories", 60, "number of random histories")
	historySteps = flag.Int("steps", 150, "number of steps in a history")
	historyTime  = flag.Duration("for", 0, "run histories with new seeds for this time, instead of a number of fixed seeds")
)

// TestHistories runs random histories of a log: append, roll, flush, truncate, retain, clean, checkpoint, full disk,
// failing operation, stop, kill and crash. It compares the log with a model, which is a list of batches. A third of the histories
// have the rules of Windows. If a history fails, the test prints its seed. The flag -seed replays this history.
func TestHistories(t *testing.T) {
	ran := tally{allCuts: *historyTime > 0 || *historySeed != 0}
	if *historySeed != 0 {
		runHistory(t, *historySeed, &ran)
		return
	}
	n, began := *historyCount, time.Now()
	if testing.Short() || underRace { // a history has only one goroutine
		n = min(n, 10)
	}
	first := firstSeed()
	t.Logf("the first seed is %d", first)
	for i := 0; i < n || time.Since(began) < *historyTime; i++ {
		// Do not use t.Run: it keeps a result for each of a hundred thousand histories.
		if runHistory(t, first+uint64(i), &ran); t.Failed() {
			return
		}
	}
	t.Log(ran)
}

// A crash empties the log, and leaves a file of epochs from before its retention.
func TestEmptiedLogWithOldEpochs(t *testing.T) { runHistory(t, 73152318473354, new(tally)) }

// A power failure interrupts a full truncation, and the manifest is lost too.
func TestEmptiedLogWithOldExports(t *testing.T) {
	runHistory(t, 223474628993164, &tally{allCuts: true})
}

// firstSeed is random only with -for, so that the result of make test-long depends on the code alone.
func firstSeed() uint64 {
	if *historyTime > 0 {
		return rand.Uint64() >> 16
	}
	return max(*historySeed, 1)
}

// tally counts the events in all histories.
type tally struct {
	histories, steps, stops, kills, crashes, faults, offline, full, refused, asleep, slept, cuts, migrations int
	journaled                                                                                                int // restarts at which records were durable only in the journal
	allCuts                                                                                                  bool
}

func (n tally) String() string {
	return fmt.Sprintf("%d histories of %d steps, %d stops, %d kills, %d crashes, %d injected faults of which %d took the directory offline, "+
		"%d full disks with %d refused appends, %d starts from a record, %d sleeps, %d migrations, %d power failures at writes of the manifest, "+
		"%d restarts that needed the journal",
		n.histories, n.steps, n.stops, n.kills, n.crashes, n.faults, n.offline, n.full, n.refused, n.asleep, n.slept, n.migrations, n.cuts, n.journaled)
}

// history has a log and the model of its expected state.
type history struct {
	t        *testing.T
	rng      *rand.Rand
	clk      *clock
	mem      *vfs.Mem
	dir      *Dir
	log      *Log
	cfg      Config
	epoch    int32
	steps    []string // printed after a failure
	ran      *tally
	fault    fault
	cuts     cuts
	together bool            // Close syncs the volume
	journal  bool            // appends are synced through the journal
	windows  *windowsHistory // nil with the rules of Unix

	batches []batch.Batch // all batches that were written, ascending, including batches below the log start
	start   int64
	end     int64
	hw      int64
	passed  int64 // the highest high watermark so far, but not above the end
	durable int64 // records below this offset must survive a crash

	usedEpochs map[int32]bool // nil if leader epochs only rise; see nextEpoch

	// truncated has the batches that truncations removed. Until the next flush a crash may bring them back.
	truncated []batch.Batch

	sequences map[int64]int32 // next sequence number of each producer

	// spent has the batches that were deleted from the start of the log. If the log forgets a producer, the model begins its sequence
	// numbers again. A real producer would take a new epoch, because a crash can bring back a snapshot with the old batches.
	spent map[sequenceRange]bool

	// uncheckedBelow is the log start after the last crash. The crash may have brought back old batches below this
	// offset. Readers cannot read them, so the test does not compare them with the model.
	uncheckedBelow int64

	// looseEpochs means that leader epochs and sequence numbers are not compared exactly. One reason is a truncation to
	// an offset inside a batch: the epoch stays in the cache, as in Kafka, but no batch has it.
	looseEpochs bool

	// compacted means that a cleaning has removed batches. Their information about producers and epochs is lost.
	compacted bool
	cleanedTo int64

	// looseProducers means that a truncation has reached the part of the log that was cleaned. The producer state of batches that the
	// cleaning removed is only in snapshots, and recovery may have to use an older snapshot. So the producers before
	// and after a restart are not compared.
	looseProducers bool
}

type sequenceRange struct {
	producer    int64
	first, last int32
}

func runHistory(t *testing.T, seed uint64, ran *tally) {
	ran.histories++
	h := &history{t: t, ran: ran, rng: rand.New(rand.NewPCG(seed, 1)), clk: &clock{startMs}, epoch: 1, sequences: map[int64]int32{}, together: seed%2 == 0}
	defer func() {
		if t.Failed() {
			for _, s := range h.steps[max(0, len(h.steps)-60):] {
				t.Log(s)
			}
			t.Logf("replay: go test -tags invariants,long ./logstore -run TestHistories -seed %d -steps %d", seed, *historySteps)
		}
	}()
	h.cuts = cuts{seed: seed, rng: rand.New(rand.NewPCG(seed, 2))}
	if seed%5 < 2 {
		h.usedEpochs = map[int32]bool{h.epoch: true}
	}
	if seed%3 == 0 {
		h.windows = &windowsHistory{rng: rand.New(rand.NewPCG(seed, 3))}
	}
	h.spent = map[sequenceRange]bool{}
	h.cfg = smallConfig()
	h.cfg.SegmentBytes = 500 + h.rng.IntN(4000)
	h.cfg.IndexIntervalBytes = h.rng.IntN(300)
	if seed%4 == 0 {
		h.cfg.IndexIntervalBytes = 4096 // for bare segments
	}
	h.cfg.SegmentIndexBytes = 8 * (4 + h.rng.IntN(40))
	h.cfg.RetentionMs = 5000
	if h.rng.IntN(3) == 0 {
		h.cfg.FlushMessages = 1 + h.rng.Int64N(12)
	}
	if h.rng.IntN(3) == 0 {
		h.cfg.FlushMs = h.rng.Int64N(500)
	}
	if h.cfg.Compact = h.rng.IntN(2) == 0; h.cfg.Compact {
		h.cfg.Delete = h.rng.IntN(2) == 0
		h.cfg.MinCleanableRatio = h.rng.Float64() / 2
		h.cfg.DeleteRetentionMs = h.rng.Int64N(2000)
	}
	if h.journal = seed%7 >= 4; h.journal {
		h.cfg.FlushMessages = 1 + int64(seed%11/8)*3
		h.cfg.SegmentBytes *= 4 // each roll causes a flush
		h.cfg.SegmentIndexBytes *= 4
	}
	h.mem = vfs.NewMem(h.clk.now)
	h.open(h.mem)
	defer func() { h.dir.Close() }()
	for range *historySteps {
		h.step()
		if t.Failed() {
			return
		}
	}
	h.reopen("stop")
}

func (h *history) note(format string, args ...any) {
	h.steps = append(h.steps, fmt.Sprintf(format, args...))
}

func (h *history) fatalIf(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *history) open(mem *vfs.Mem) {
	h.endReads(0)
	h.maybeOlderFormat(mem)
	d, err := h.openDir(mem)
	h.fatalIf(err)
	h.dir = withSmallMappings(d)
	d.RecordSizes()
	d.manifest.slack = 300
	if h.journal {
		d.UseJournal()
		d.journal.limits = journalLimits{checkpointBytes: 1500, checkpointMs: 2000, maxBytes: 2500}
	}
	if h.together {
		d.volumeSyncThreshold = 1
	}
	h.log, err = d.OpenWhole("t", 0, testTopicID, h.cfg) // no crash may look like a loss by other causes
	if _, flushed := d.Flushed("t", 0); flushed == 0 && err != nil && strings.Contains(err.Error(), "has no topic ID") {
		h.log, err = d.Open("t", 0, testTopicID, h.cfg) // the id is synced with the first flush
	}
	h.fatalIf(err)
	h.checkSummary(mem)
}

func (h *history) openDir(mem *vfs.Mem) (*Dir, error) {
	return OpenDir(vfs.Inject(h.filesOf(mem), func(op vfs.Op) error { return h.watch(mem, op) }), "/data", DirOptions{NodeID: 1, Now: h.clk.now, ProducerIDExpirationMs: math.MaxInt64, Manual: true,
		Random: func(n int64) int64 { return n / 2 }, Logger: slog.New(slog.NewTextHandler(h.t.Output(), &slog.HandlerOptions{Level: slog.LevelError + 1}))})
}

func (h *history) step() {
	h.ran.steps++
	defer h.checkCuts(h.promised())
	h.clk.ms += h.rng.Int64N(50)
	if h.rng.IntN(5) == 0 {
		h.note("run the background jobs")
		h.dir.RunJobs()
	}
	h.manifestStep()
	h.electionStep()
	h.readSlowly()
	switch p := h.rng.IntN(100); {
	case p < 50:
		h.append()
	case p < 58:
		h.replicate()
	case p < 61:
		h.note("roll")
		_, err := h.log.Roll(h.clk.ms)
		h.fatalIf(err)
	case p < 66:
		h.flush()
	case p < 67:
		h.flushIfDue()
	case p < 71:
		h.truncate()
	case p < 74:
		h.hw = h.start + h.rng.Int64N(h.end-h.start+1)
		h.note("high watermark %d", h.hw)
		h.log.SetHighWatermark(h.hw)
		at := h.start + h.rng.Int64N(h.hw-h.start+1)
		h.note("delete records before %d", at)
		start, err := h.log.DeleteRecordsBefore(at)
		h.fatalIf(err)
		h.start = start
		h.saveStart()
	case p < 79:
		h.clk.ms += h.rng.Int64N(3000)
		h.note("retain at %d ms", h.clk.ms-startMs)
		_, err := h.log.Retain(h.clk.ms)
		h.fatalIf(err)
		h.start = h.log.Offsets().LogStart
	case p < 84:
		h.note("checkpoint")
		h.fatalIf(h.dir.Checkpoint())
	case p < 86:
		h.check()
	case p < 88:
		h.clean()
	case p < 89:
		h.fullDisk()
	case p < 92:
		h.failOnce()
	case p < 94:
		h.reopen("stop")
	case p < 97:
		h.reopen("kill")
	default:
		h.reopen("crash")
	}
	if h.rng.IntN(2) == 0 {
		h.hw = h.end
		h.log.SetHighWatermark(h.end)
	}
	o := h.log.Offsets()
	h.passed = min(max(h.passed, o.HighWatermark), o.LogEnd)
	for _, b := range h.batches {
		if b.LastOffset() < h.start && b.HasProducerID() && !b.IsControl() {
			h.spent[sequenceRange{b.ProducerID(), b.BaseSequence(), b.LastSequence()}] = true
		}
	}
	if o.LogStart != h.start || o.LogEnd != h.end {
		h.t.Errorf("log has offsets %d to %d, the model has offsets %d to %d", o.LogStart, o.LogEnd, h.start, h.end)
	}
}

// build returns a batch of a few records, sometimes from an idempotent or transactional producer, or a marker.
func (h *history) build() batch.Batch {
	if h.rng.IntN(12) == 0 {
		return h.buildMarker()
	}
	w := batch.NewBuilder()
	n := 1 + h.rng.IntN(4)
	if h.rng.IntN(2) == 0 {
		id := h.rng.Int64N(6)
		w.ProducerID, w.ProducerEpoch, w.BaseSequence = id, 0, h.sequences[id]
		w.Transactional = id >= firstTransactional
		for h.spent[sequenceRange{id, w.BaseSequence, w.BaseSequence + int32(n) - 1}] {
			n++
		}
		h.sequences[id] += int32(n)
	}
	for range n {
		ts := h.clk.ms - h.rng.Int64N(2000)
		if h.rng.IntN(8) == 0 {
			w.Add(batch.Record{Timestamp: ts, Key: h.key()})
			continue
		}
		w.Add(batch.Record{Timestamp: ts, Key: h.key(), Value: fmt.Appendf(nil, "%d%s", h.rng.Uint32(), "........................................"[:h.rng.IntN(40)])})
	}
	return w.Build()
}

func (h *history) append() { h.appendBatch(h.build()) }

func (h *history) appendBatch(b batch.Batch) {
	info, err := h.write(b)
	if err != nil {
		h.t.Errorf("append: %v", err)
		return
	}
	h.note("append offsets %d to %d, leader epoch %d, producer %d, transactional %v, control %v, %d bytes",
		info.BaseOffset, info.LastOffset, h.epoch, b.ProducerID(), b.IsTransactional(), b.IsControl(), len(b))
	if info.BaseOffset != h.end || info.Duplicate {
		h.t.Errorf("append returned offset %d, duplicate %v, want offset %d and no duplicate", info.BaseOffset, info.Duplicate, h.end)
		return
	}
	h.batches = append(h.batches, b)
	h.end = b.LastOffset() + 1
	h.resetForgottenProducers()
	h.flushedIfMany()
	if b.HasProducerID() && !b.IsControl() && h.rng.IntN(3) == 0 {
		h.retry(b.ProducerID())
	}
}

// retry repeats one of the last batches of a producer. After a restart, some of these batches are older than the restart.
func (h *history) retry(id int64) {
	var last []batch.Batch
	for _, b := range slices.Backward(h.batches) {
		if b.BaseOffset() < h.start {
			break // a truncation of the whole log has perhaps removed the producers
		}
		if b.ProducerID() != id || b.IsControl() {
			continue
		}
		if len(last) > 0 && (b.LastSequence()+1 != last[len(last)-1].BaseSequence() || h.compacted || h.uncheckedBelow > b.BaseOffset()) {
			break // the log has perhaps forgotten this batch
		}
		if last = append(last, b); len(last) == producer.KeptBatches {
			break
		}
	}
	b := last[h.rng.IntN(len(last))]
	again := slices.Clone(b)
	again.Stamp(0, -1)
	dup, err := h.log.AppendAsLeader(again, h.epoch)
	if err != nil || !dup.Duplicate || dup.BaseOffset != b.BaseOffset() || dup.LastOffset != b.LastOffset() {
		h.t.Errorf("the retry of the batch with offset %d returned %+v, error %v, want a duplicate with the same offsets", b.BaseOffset(), dup, err)
	}
}

func (h *history) flush() {
	h.note("flush")
	if h.log.flusher.durableEnd() < h.end || h.log.flusher.journaled.Load() > 0 {
		h.truncated = nil
	}
	h.fatalIf(h.log.Flush())
	h.durable = h.end
}

// replicate appends batches as a follower does. The offsets may have gaps, as after a compaction.
func (h *history) replicate() {
	var run []byte
	for range 1 + h.rng.IntN(5) {
		b := h.build()
		base := h.end
		if h.rng.IntN(4) == 0 {
			base += h.rng.Int64N(5)
		}
		b.Stamp(base, h.epoch)
		run = append(run, b...)
		h.batches = append(h.batches, b)
		h.end = b.LastOffset() + 1
	}
	h.note("replicate %d bytes up to offset %d", len(run), h.end)
	if err := h.log.AppendAsFollower(run); err != nil {
		h.t.Errorf("replicate: %v", err)
	}
	h.resetForgottenProducers()
	h.flushedIfMany()
}

func (h *history) truncate() {
	at := h.start + h.rng.Int64N(h.end-h.start+1)
	if h.rng.IntN(4) > 0 {
		at = max(at, h.end-20) // usually a short truncation
	}
	for _, b := range h.batches {
		if b.BaseOffset() < at && at <= b.LastOffset() {
			if h.rng.IntN(4) > 0 {
				at = b.BaseOffset() // usually a batch boundary, as in replication
			} else {
				h.looseEpochs = true
			}
		}
	}
	at = max(at, h.start)
	h.note("truncate to %d", at)
	var held Slice
	var want []byte
	if h.rng.IntN(2) == 0 && h.end > h.start {
		var err error
		if held, err = h.log.Read(h.start+h.rng.Int64N(h.end-h.start), h.end, 1<<20, true); err != nil {
			h.t.Errorf("read: %v", err)
		}
		want, _ = held.AppendTo(nil)
	}
	h.fatalIf(h.log.TruncateTo(at))
	if at >= h.end {
		held.Release()
		return
	}
	keep := len(h.batches)
	for keep > 0 && h.batches[keep-1].LastOffset() >= at {
		keep--
	}
	h.truncated = append(h.truncated, h.batches[keep:]...)
	h.batches = h.batches[:keep:keep]
	h.end = at
	h.hw, h.passed = min(h.hw, h.end), min(h.passed, h.end)
	h.durable = min(h.durable, at)
	h.nextEpoch()
	h.looseProducers = h.looseProducers || at < h.cleanedTo
	h.resequence()
	if held.Len() > 0 {
		// Append more data. The Slice must keep its old bytes.
		h.append()
		got, err := held.AppendTo(nil)
		if err != nil || string(got) != string(want) {
			h.t.Errorf("a slice has changed after a truncation, or cannot be read: error %v", err)
		}
		if p, ok := held.Mapped(); ok && string(p) != string(want) {
			h.t.Errorf("a mapped slice has changed after a truncation")
		}
		held.Release()
	}
}

// resequence sets the next sequence number of each producer.
func (h *history) resequence() {
	defer h.resetForgottenProducers()
	clear(h.sequences)
	if h.uncheckedBelow > 0 || h.compacted {
		for _, p := range h.log.Producers() {
			h.sequences[p.ProducerID] = p.LastSequence + 1
		}
		return
	}
	for _, b := range h.batches {
		if b.HasProducerID() && !b.IsControl() {
			h.sequences[b.ProducerID()] = b.LastSequence() + 1
		}
	}
}

// reopen ends the process (a clean stop, a kill or a crash) and opens the log again.
func (h *history) reopen(how string) {
	h.note("%s; records below offset %d are durable, leader epochs %v", how, h.durable, h.log.epochs.Entries())
	h.check()
	point := h.log.flusher.durableEnd()
	if point > h.end {
		h.t.Errorf("the recovery point is %d, but the log ends at offset %d", point, h.end)
	}
	h.durable = max(h.durable, min(point, h.end))
	if how == "crash" && point > h.log.flusher.recoveryPoint.Load() {
		h.ran.journaled++
	}
	next := h.mem
	producers := h.log.Producers()
	switch how {
	case "stop":
		h.ran.stops++
	case "kill":
		h.ran.kills++
		next = h.mem.CloneUnsynced()
	case "crash":
		h.ran.crashes++
		next = h.mem.CrashClone(h.rng)
	}
	if err := h.dir.Close(); err != nil {
		h.t.Errorf("close: %v", err)
	}
	if how == "stop" && h.rng.IntN(2) == 0 {
		next = next.CrashClone(h.rng) // a stop leaves nothing unsynced
	}
	h.mem = next
	h.open(next)
	// (If the log was truncated to an offset inside a batch, no file stores this offset. Then the log ends earlier
	// after a restart, and the producers are not compared.)
	endKnown := h.log.Offsets().LogEnd == h.end && !(h.looseEpochs && h.start == h.end)
	if how != "crash" && endKnown && !h.looseProducers && !slices.Equal(h.log.Producers(), producers) {
		h.t.Errorf("after a %s the log has the producers\n\t%+v\nwant\n\t%+v", how, h.log.Producers(), producers)
	}
	o := h.log.Offsets()
	if o.LogStart < h.start {
		h.looseEpochs = true // the log start moved back in the restart; as in Kafka, the epochs below the old log start are lost
	}
	got := h.readBatches(o.LogStart)
	lastEnd := o.LogStart
	if len(got) > 0 {
		lastEnd = got[len(got)-1].LastOffset() + 1
	}
	switch how {
	case "stop":
		if o.LogStart != h.start {
			h.t.Errorf("log starts at offset %d after a stop, but at %d before", o.LogStart, h.start)
		}
		h.durable = o.LogEnd
		h.truncated = nil
		fallthrough
	case "kill":
		// If the log was truncated to an offset inside a batch, no file stores this offset. After the restart the log
		// ends after its last batch.
		wantEnd := o.LogStart
		if n := len(h.batches); n > 0 {
			wantEnd = max(wantEnd, h.batches[n-1].LastOffset()+1)
		}
		if o.LogEnd < wantEnd || o.LogEnd > h.end {
			h.t.Errorf("log ends at offset %d after a %s; before, the log ended at %d and its last batch at %d", o.LogEnd, how, h.end, wantEnd)
		}
		h.end = o.LogEnd
		h.durable = min(h.durable, h.end)
		if o.LogStart > h.start {
			h.t.Errorf("log starts at offset %d after a %s, but at %d before", o.LogStart, how, h.start)
		}
	case "crash":
		if o.LogStart > h.start {
			h.t.Errorf("log starts at offset %d after a crash, but at %d before", o.LogStart, h.start)
		}
		mustSurvive := min(h.durable, h.lastEndBelow(h.durable))
		if o.LogEnd < mustSurvive {
			h.t.Errorf("log ends at offset %d after a crash, but all records below offset %d were flushed", o.LogEnd, mustSurvive)
		}
		h.adoptRecovered(got, mustSurvive, o)
	}
	if h.looseProducers {
		h.resequence()
	}
	if lastEnd > o.LogEnd {
		h.t.Errorf("the last batch ends at offset %d, but the log ends at offset %d", lastEnd, o.LogEnd)
	}
	h.start = o.LogStart
	h.hw = o.HighWatermark
	h.note("log has offsets %d to %d, high watermark %d, leader epochs %v", o.LogStart, o.LogEnd, o.HighWatermark, h.log.epochs.Entries())
	h.check()
}

// lastEndBelow returns the end offset of the last batch that ends at or below an offset.
func (h *history) lastEndBelow(offset int64) int64 {
	end := int64(0)
	for _, b := range h.batches {
		if b.LastOffset() < offset {
			end = b.LastOffset() + 1
		}
	}
	return end
}

// adoptRecovered checks the batches that the log has after a crash. Then these batches replace the batches of the
// model.
func (h *history) adoptRecovered(got []batch.Batch, mustSurvive int64, o Offsets) {
	byBase := map[int64][]batch.Batch{}
	for _, b := range h.batches {
		byBase[b.BaseOffset()] = append(byBase[b.BaseOffset()], b)
	}
	for _, b := range h.truncated {
		byBase[b.BaseOffset()] = append(byBase[b.BaseOffset()], b)
	}
	epoch := int32(0)
	sequences := map[int64]int32{}
	for _, b := range got {
		if b.HasProducerID() && !b.IsControl() {
			// If the sequence numbers of a producer decrease, the crash has restored a truncated batch, and newer
			// batches follow it. (Replicas detect the truncated batch by the leader epochs.)
			h.looseEpochs = h.looseEpochs || b.BaseSequence() < sequences[b.ProducerID()]
			sequences[b.ProducerID()] = b.LastSequence()
		}
		known := byBase[b.BaseOffset()]
		i := slices.IndexFunc(known, func(k batch.Batch) bool { return string(k) == string(b) })
		if i < 0 || i > 0 && b.LastOffset() < mustSurvive {
			h.t.Errorf("the batch at offset %d has changed in a crash", b.BaseOffset())
		}
		if b.LeaderEpoch() < epoch {
			h.t.Errorf("batch at offset %d has leader epoch %d, but the previous batch has %d", b.BaseOffset(), b.LeaderEpoch(), epoch)
		}
		epoch = b.LeaderEpoch()
	}
	for _, b := range h.fileBatches() {
		same := func(k batch.Batch) bool { return string(k) == string(b) }
		if b.LastOffset() < o.LogStart && slices.ContainsFunc(h.truncated, same) && !slices.ContainsFunc(h.batches, same) {
			h.t.Errorf("the truncated batch at offset %d has returned below the log start %d", b.BaseOffset(), o.LogStart)
		}
	}
	// Keep the batches below the start, because a later crash may undo their deletion.
	var all []batch.Batch
	for _, b := range h.batches {
		if len(got) == 0 || b.LastOffset() < got[0].BaseOffset() {
			if b.LastOffset() < o.LogStart {
				all = append(all, b)
			}
		}
	}
	for _, b := range h.batches {
		if b.BaseOffset() >= o.LogStart && b.LastOffset() < mustSurvive && !slices.ContainsFunc(got, func(g batch.Batch) bool { return string(g) == string(b) }) {
			h.t.Errorf("the flushed batch at offset %d is missing after a crash: the log has the batches%s", b.BaseOffset(), describe(got))
		}
	}
	// The next flush makes recovery's truncation durable. Until then another crash may bring the truncated batches
	// back.
	for _, b := range h.batches {
		if b.LastOffset() >= o.LogEnd {
			h.truncated = append(h.truncated, b)
		}
	}
	h.uncheckedBelow = o.LogStart
	h.batches = append(all, got...)
	h.end = o.LogEnd
	h.durable = min(h.durable, h.end)
	h.nextEpoch() // after a restart the leader has a new epoch
	h.resequence()
}
