package leader

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/broker/share"
	"blumfeld/integration/wait"
	"blumfeld/internal/queue"
	"blumfeld/logstore"
	"blumfeld/protocol/batch"
)

var (
	seeds     = flag.Uint64("seeds", 60, "number of histories for TestQueueModel")
	firstSeed = flag.Uint64("seed", 1, "first seed for TestQueueModel; 0 chooses a new one")
)

// TestQueueModel compares a queue with a model that has the state of each record. Members wait in fetches, acknowledge,
// stall and leave. Writes are delayed or lost, leaders fail, settings change, and the log is trimmed and compacted.
// The test checks:
//   - order: a record is delivered only after all earlier records with its key are stored as finished;
//   - no early delivery: not before its due time, the end of its backoff or the end of another member's lock;
//   - no loss: a record is stored as finished only if it was accepted, given up or removed from the log;
//   - liveness: no member waits while a record is ready, and all records finish in the end.
func TestQueueModel(t *testing.T) {
	first := *firstSeed
	if first == 0 {
		first = rand.Uint64N(1 << 40)
		t.Logf("first seed: %d", first)
	}
	for seed := first; seed < first+*seeds; seed++ {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t, seed)
			for range 250 {
				m.step()
			}
			m.drain()
		})
	}
}

// tick divides all times in a history, so that no alarm is postponed by alarmInterval.
const tick = 10 * time.Millisecond

type modelRecord struct {
	key       string // "-" is null
	value     string
	due       time.Time
	invisible bool // a marker, or aborted
	missing   bool // invisible, or removed from the log

	deliveries int16
	holder     *worker
	until      time.Time // the end of the lock or backoff
	done       bool      // accepted or given up, but perhaps not stored yet
	givenUp    bool      // the last time that it was done
}

type worker struct {
	*member
	fetching <-chan response
}

type model struct {
	*rig
	random  *rand.Rand
	seed    uint64
	c       Config
	compact bool
	keys    int
	records []*modelRecord
	workers []*worker
	paused  bool
	rebuilt bool // the settings have changed under this leader
	history []string
}

func newModel(t *testing.T, seed uint64) *model {
	m := &model{random: rand.New(rand.NewPCG(seed, 0)), seed: seed}
	m.compact, m.keys = m.chance(4), 1+m.random.IntN(12)
	rules := queue.Rules{Ordered: !m.chance(4)}
	if !m.chance(3) || !rules.Ordered {
		rules.Backoff = tick + m.duration(50)
		rules.MaxBackoff = rules.Backoff + m.duration(200)
	}
	if m.chance(3) {
		rules.Delay = m.duration(100)
	}
	if m.chance(2) {
		rules.TimeHeader = timeHeader
	}
	m.rig = newRig(t, rules, func(c *logstore.Config) {
		if m.compact {
			compacted(c)
		}
	})
	m.configure(func(c *Config) {
		c.MaxDeliveries, c.MaxRecords = int16(2+m.random.IntN(4)), 4+m.random.IntN(queue.MinWindow-4)
		c.Lock, c.DeadLetters, c.ReadCommitted = time.Second+m.duration(300), m.chance(2), m.chance(2)
	})
	m.c = *m.config.Load()
	m.options.QueueMemoryBytes = []int64{0, 100 << 10, 4 << 20}[m.random.IntN(3)]
	m.changeLeader()
	return m
}

func (m *model) chance(oneIn int) bool            { return m.random.IntN(oneIn) == 0 }
func (m *model) duration(ticks int) time.Duration { return time.Duration(m.random.IntN(ticks)) * tick }

func (m *model) logf(format string, args ...any) {
	m.history = append(m.history, time.Now().Format("04:05.000 ")+fmt.Sprintf(format, args...))
}

func (m *model) failf(format string, args ...any) {
	m.t.Helper()
	recent := m.history[max(len(m.history)-60, 0):]
	m.t.Fatalf("seed %d: %s\nconfig %+v\nstored %+v\n%s",
		m.seed, fmt.Sprintf(format, args...), m.c, m.store.state(), strings.Join(recent, "\n"))
}

func (m *model) step() {
	w := m.workers[m.random.IntN(len(m.workers))]
	switch n := m.random.IntN(100); {
	case n < 14:
		m.produceRandom()
	case n < 44:
		m.startFetch(w)
	case n < 74:
		m.acknowledgeRandom(w)
	case n < 86:
		m.sleep(m.duration(80))
	case n < 89:
		m.replace(w)
	case n < 91:
		m.rebuildQueue()
	case n < 95:
		m.setPaused(!m.paused && m.chance(2))
	case n < 97:
		m.changeLeader()
	case m.compact:
		m.compactLog()
	default:
		m.trimLog()
	}
	m.observe()
}

func (m *model) produceRandom() {
	transactional, commit := m.chance(4), m.chance(2)
	var records []batch.Record
	for range 1 + m.random.IntN(8) {
		r := &modelRecord{key: fmt.Sprint(m.random.IntN(m.keys)), value: fmt.Sprint("value", len(m.records))}
		if m.chance(10) {
			r.value += strings.Repeat(".", 20<<10) // makes the cache evict and sweep
		}
		if !m.compact && m.chance(8) {
			r.key = "-"
		}
		r.invisible = transactional && !commit && m.c.ReadCommitted
		r.missing = r.invisible
		record, delay := keyed(r.key), m.c.Queue.Delay
		if m.c.Queue.TimeHeader != "" && m.chance(3) {
			requested := m.duration(200)
			record, delay = dueIn(r.key, requested), max(delay, requested)
		}
		record.Value, r.due = []byte(r.value), time.Now().Add(delay)
		records, m.records = append(records, record), append(m.records, r)
		m.logf("produce %d: key %s, due in %v, missing %v", len(m.records)-1, r.key, delay, r.missing)
	}
	if transactional {
		m.transaction(commit, records...)
		m.records = append(m.records, &modelRecord{key: "-", invisible: true, missing: true})
		return
	}
	b := batch.NewBuilder()
	b.Codec = []batch.Codec{batch.None, batch.Snappy}[m.random.IntN(2)]
	m.append(b, records...)
}

func (m *model) startFetch(w *worker) {
	if w.fetching == nil {
		m.logf("%s fetches", w.name)
		w.maxRecords = 1 + m.random.IntN(6)
		w.fetching = w.poll(time.Hour)
	}
}

func (m *model) acknowledgeRandom(w *worker) {
	kinds := []int8{share.Accept, share.Accept, share.Accept, share.Release, share.Release, share.Reject, share.Renew}
	m.acknowledge(w, func() (int8, bool) { return kinds[m.random.IntN(len(kinds))], !m.chance(4) })
}

func (m *model) acknowledge(w *worker, choose func() (kind int8, ok bool)) {
	var acks []share.Acknowledgement
	for offset, r := range m.records {
		if r.holder != w {
			continue
		}
		kind, ok := choose()
		if !ok {
			continue
		}
		m.logf("%s acknowledges %d with type %d", w.name, offset, kind)
		acks = append(acks, share.Acknowledgement{First: int64(offset), Last: int64(offset), Types: []int8{kind}})
		switch kind {
		case share.Renew:
			r.until = time.Now().Add(m.c.Lock)
		case share.Release:
			m.release(r, time.Now().Add(m.backoff(r)))
		default:
			r.finish(kind == share.Reject)
		}
	}
	if len(acks) > 0 {
		w.send(acks)
	}
}

func (r *modelRecord) finish(givenUp bool) {
	r.holder, r.done, r.givenUp = nil, true, givenUp
}

func (m *model) backoff(r *modelRecord) (backoff time.Duration) {
	for range r.deliveries {
		backoff = min(max(2*backoff, m.c.Queue.Backoff), m.c.Queue.MaxBackoff)
	}
	return backoff
}

func (m *model) release(r *modelRecord, until time.Time) {
	r.holder, r.until = nil, until
	if r.deliveries >= m.c.MaxDeliveries {
		r.finish(true)
	}
}

// sleep passes the time in ticks, so that each delivery is checked against the stored state of its moment.
func (m *model) sleep(d time.Duration) {
	for ; d > 0; d -= tick {
		wait.Pass(tick)
		for _, r := range m.records {
			if r.holder != nil && !r.until.After(time.Now()) {
				m.release(r, r.until.Add(m.backoff(r)))
			}
		}
		m.observe()
	}
}

func (m *model) newWorker() *worker { return &worker{member: m.join(fmt.Sprint("w", len(m.members)))} }

func (m *model) replace(w *worker) {
	m.logf("%s leaves", w.name)
	for _, r := range m.records {
		if r.holder == w {
			m.release(r, time.Now())
		}
	}
	// The new session comes first, so that the share partition stays loaded.
	next := m.newWorker()
	if w.fetching != nil {
		w.interrupt <- struct{}{}
		if got := <-w.fetching; len(got.records) > 0 {
			m.failf("an interrupted fetch returned %v", got)
		}
	}
	w.leave()
	m.workers[slices.Index(m.workers, w)] = next
}

// rebuildQueue changes a setting that affects no record, which makes the Leader read the window again.
func (m *model) rebuildQueue() {
	if m.c.Queue.TimeHeader == "" {
		m.logf("new settings")
		m.rebuilt = true
		m.configure(func(c *Config) { c.Queue.TimeHeader = fmt.Sprint("unused", len(m.history)) })
	}
}

func (m *model) setPaused(paused bool) {
	m.logf("paused: %v", paused)
	if m.paused = paused; paused {
		m.store.pause()
	} else {
		m.store.resume()
	}
}

// changeLeader loses everything that is not stored.
func (m *model) changeLeader() {
	m.logf("new leader")
	m.failOver()
	m.paused, m.rebuilt, m.workers = false, false, nil
	stored := m.store.state()
	for offset, r := range m.records {
		b := storedAt(stored, int64(offset))
		r.holder, r.deliveries, r.done = nil, b.Count, b.Delivery != share.Available
		if !r.done {
			r.until = time.Now().Add(m.backoff(r))
		}
	}
	for range 1 + m.random.IntN(4) {
		m.workers = append(m.workers, m.newWorker())
	}
	m.startFetch(m.workers[0]) // loads the state
}

func (m *model) trimLog() {
	start := m.replica.Offsets().LogStart
	to := min(start+m.random.Int64N(15), int64(len(m.records)))
	m.logf("trim to %d", to)
	for _, r := range m.records[start:to] {
		r.missing, r.holder = true, nil
	}
	_, err := m.replica.DeleteRecordsBefore(to)
	m.must(err)
}

func (m *model) compactLog() {
	before := m.replica.Log().CleanedTo()
	m.rig.compact()
	present := make(map[int64]bool)
	for offset := int64(0); offset < int64(len(m.records)); {
		got, err := m.replica.Fetch(replica.FetchParams{
			Offset: offset, AtLeastOne: true, ReplicaID: -1, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1,
		})
		m.must(err)
		b, err := got.Slice.AppendTo(nil)
		got.Slice.Release()
		m.must(err)
		for record := range batch.Batch(b).Records() {
			present[record.Offset] = true
		}
		offset = batch.Batch(b).LastOffset() + 1
	}
	for offset, r := range m.records {
		r.missing = r.missing || !present[int64(offset)]
	}
	m.logf("compacted from %d to %d", before, m.replica.Log().CleanedTo())
	m.replica.WakeReaders() // a queue notices compaction at its next fetch
}

func storedAt(s share.State, offset int64) share.Batch {
	if offset < s.Start {
		return share.Batch{Delivery: share.Archived}
	}
	for _, b := range s.Batches {
		if b.First <= offset && offset <= b.Last {
			return b
		}
	}
	return share.Batch{}
}

// observe lets the Leader come to rest, and checks what it has done.
func (m *model) observe() {
	synctest.Wait()
	stored := m.store.state()
	finished := make([]bool, len(m.records))
	for offset, r := range m.records {
		finished[offset] = storedAt(stored, int64(offset)).Delivery == share.Archived
		if !finished[offset] || r.missing {
			continue
		}
		if !r.done {
			m.failf("record %d is lost", offset)
		}
		if r.givenUp && m.c.DeadLetters && !m.hasLetter(int64(offset)) {
			m.failf("record %d was given up without a dead letter", offset)
		}
	}
	for _, w := range m.workers {
		select {
		case got := <-w.fetching:
			w.fetching = nil
			m.logf("%s got %v", w.name, got)
			if len(got.records) > w.maxRecords {
				m.failf("%s got more than %d records", w.name, w.maxRecords)
			}
			for _, d := range got.records {
				m.deliver(w, d, finished)
			}
		default:
		}
	}
	m.checkLiveness(finished)
}

func (m *model) deliver(w *worker, d delivery, finished []bool) {
	r := m.records[d.Offset]
	if reason := m.obstacle(d.Offset, finished); reason != "" {
		m.failf("record %d was delivered, but %s", d.Offset, reason)
	}
	r.holder, r.until = w, time.Now().Add(m.c.Lock)
	r.deliveries++
	if d.count != r.deliveries || string(d.Value) != r.value {
		m.failf("record %d is %.20q in delivery %d, want %.20q in delivery %d", d.Offset, d.Value, d.count, r.value, r.deliveries)
	}
}

// obstacle returns why a record must not be delivered now, or "".
func (m *model) obstacle(offset int64, finished []bool) string {
	r := m.records[offset]
	switch {
	case r.missing:
		return "it is not in the log"
	case r.done:
		return "it is finished"
	case r.holder != nil:
		return "another member has it"
	case r.due.After(time.Now()):
		return "it is not due"
	case r.until.After(time.Now()):
		return "its backoff has not ended"
	case !m.c.Queue.Ordered || r.key == "-":
		return ""
	}
	for earlier, e := range m.records[:offset] {
		if e.key == r.key && !finished[earlier] && !e.invisible {
			return fmt.Sprintf("record %d is not stored as finished", earlier)
		}
	}
	return ""
}

func (m *model) checkLiveness(finished []bool) {
	idle := func(w *worker) bool {
		holds := slices.ContainsFunc(m.records, func(r *modelRecord) bool { return r.holder == w })
		return w.fetching != nil && !holds
	}
	if m.paused || !slices.ContainsFunc(m.workers, idle) {
		return
	}
	window := 0
	for offset, r := range m.records {
		if finished[offset] {
			continue
		}
		if keyUnknown := m.rebuilt && r.missing && r.holder != nil; keyUnknown {
			return
		}
		if window++; window > m.c.MaxRecords {
			return
		}
		if m.obstacle(int64(offset), finished) == "" {
			m.failf("record %d is ready, but a member is waiting", offset)
		}
	}
}

// drain accepts all records.
func (m *model) drain() {
	m.setPaused(false)
	m.observe()
	deadline := time.Now().Add(time.Minute)
	for m.store.state().Start < int64(len(m.records)) {
		if time.Now().After(deadline) {
			m.failf("the queue does not finish")
		}
		for _, w := range m.workers {
			m.startFetch(w)
			m.observe()
			m.acknowledge(w, func() (int8, bool) { return share.Accept, true })
			m.observe()
		}
		m.sleep(tick)
	}
	for _, w := range m.workers {
		w.leave()
	}
	if used := m.QueueMemory(); used != 0 {
		m.failf("the finished queue uses %d bytes", used)
	}
}
