package leader

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/broker/share"
	"blumfeld/broker/share/deadletter"
	"blumfeld/broker/share/state"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/integration/wait"
	"blumfeld/internal/lib/backoff"
	"blumfeld/internal/queue"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

// rig is a Leader with one partition in memory and the share coordinator's state machine. It must run in a synctest
// bubble.
type rig struct {
	*Leader
	t       *testing.T
	set     *replica.Set
	replica *replica.Partition
	store   *gatedStore
	config  atomic.Pointer[Config]
	options Options
	members []*member

	logReads, configReads atomic.Int64

	lettersMu     sync.Mutex
	letters       map[int64]bool // the offsets that have a dead letter
	letterLatency time.Duration
}

const group = "g"

// lease is never renewed. That isolates the leader only if the partition has another replica.
const lease = 10 * time.Second

func newRig(t *testing.T, rules queue.Rules, changeLog ...func(*logstore.Config)) *rig {
	t.Helper()
	r := &rig{t: t, store: newGatedStore(), letters: make(map[int64]bool)}
	logConfig := logstore.DefaultConfig()
	logConfig.TimestampAfterMaxMs = math.MaxInt64
	for _, change := range changeLog {
		change(&logConfig)
	}
	r.openReplica(logConfig)
	r.config.Store(&Config{
		Config: share.Config{MaxDeliveries: 5, MaxRecords: 2000, Lock: 30 * time.Second, Renew: true, Queue: rules},
		Reset:  Reset{Earliest: true},
	})
	r.options = Options{
		Store: r.store,
		Config: func(string) Config {
			r.configReads.Add(1)
			return *r.config.Load()
		},
		DeadLetters: deadletter.New(deadletter.Options{
			Queue: func(string) deadletter.Queue {
				return deadletter.Queue{Topic: "letters", Partitions: 1, Enabled: true, MaxBytes: 1 << 20}
			},
			Append: r.appendLetters,
			Now:    time.Now,
		}),
		MaxSessions:      1000,
		QueueMemoryBytes: 128 << 20,
		Now:              time.Now,
		Logger:           slog.New(slog.DiscardHandler),
	}
	r.Leader = New(r.options)
	t.Cleanup(func() { r.Close() })
	return r
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) openReplica(logConfig logstore.Config) {
	ctx := r.t.Context()
	c := controller.New(store.NewMem(), controller.Options{NodeID: 1})
	r.must(c.Start(ctx))
	r.t.Cleanup(c.Close)
	_, err := c.RegisterBroker(ctx, metadata.Broker{ID: 1})
	r.must(err)
	results, revision := c.CreateTopics(ctx, []controller.NewTopic{{Name: "t", Partitions: 1, ReplicationFactor: 1}}, false)
	r.must(results[0].Err)
	_, err = c.WaitRevision(ctx, revision)
	r.must(err)

	disk := vfs.Inject(vfs.NewMem(time.Now), func(op vfs.Op) error {
		if op.Kind == vfs.OpRead && strings.HasSuffix(op.Path, ".log") {
			r.logReads.Add(1)
		}
		return nil
	})
	dir, err := logstore.OpenDir(disk, "/data", logstore.DirOptions{NodeID: 1, Now: time.Now})
	r.must(err)
	dir.SetTransactionVerification(false)
	leaseStart := time.Now()
	set := replica.NewSet(replica.SetOptions{
		NodeID:          1,
		Contact:         &replica.Contact{Confirmed: func() time.Time { return leaseStart }, Lasts: lease},
		Dirs:            []*logstore.Dir{dir},
		RecoveryThreads: func(*metadata.Image) int { return 1 },
		Logger:          slog.New(slog.DiscardHandler),
		Settings: func(*metadata.Image, *metadata.Topic) replica.Settings {
			return replica.Settings{Log: logConfig, MinInsyncReplicas: 1}
		},
	})
	r.t.Cleanup(func() {
		set.Stop()
		r.must(dir.Close())
	})
	r.set = set
	set.Apply(c.Image())
	r.replica, err = set.Get("t", 0)
	r.must(err)
}

func (r *rig) configure(change func(*Config)) {
	c := *r.config.Load()
	change(&c)
	r.config.Store(&c)
}

// failOver replaces the Leader with one in the next leader epoch. All sessions end, and a paused write is lost.
func (r *rig) failOver() {
	r.t.Helper()
	synctest.Wait()
	r.Close()
	for _, m := range r.members {
		m.disconnect()
	}
	r.members = nil
	synctest.Wait()
	r.store.resume()
	r.nextEpoch()
	r.Leader = New(r.options)
}

func (r *rig) nextEpoch() {
	next := r.replica.State()
	next.LeaderEpoch++
	next.PartitionEpoch++
	r.must(r.replica.Apply(next))
}

func (r *rig) appendLetters(ctx context.Context, _ string, _ int32, b batch.Batch, _ func()) error {
	if !backoff.Sleep(ctx, r.letterLatency) {
		return ctx.Err()
	}
	r.lettersMu.Lock()
	defer r.lettersMu.Unlock()
	for letter, err := range b.Records() {
		if err != nil {
			return err
		}
		for name, value := range letter.Headers.All() {
			if string(name) == "__dlq.errors.offset" {
				offset, _ := strconv.ParseInt(string(value), 10, 64)
				r.letters[offset] = true
			}
		}
	}
	return ctx.Err()
}

func (r *rig) hasLetter(offset int64) bool {
	r.lettersMu.Lock()
	defer r.lettersMu.Unlock()
	return r.letters[offset]
}

// keyed returns a record with the current time. The key "-" is null.
func keyed(key string) batch.Record {
	record := batch.Record{Timestamp: time.Now().UnixMilli(), Value: []byte("v")}
	if key != "-" {
		record.Key = []byte(key)
	}
	return record
}

const timeHeader = "due"

// dueIn returns a record with a time header.
func dueIn(key string, delay time.Duration) batch.Record {
	record := keyed(key)
	due := strconv.AppendInt(nil, time.Now().Add(delay).UnixMilli(), 10)
	record.Headers = batch.NewHeaders(batch.Header{Key: timeHeader, Value: due})
	return record
}

// produce appends one batch with a record for each word.
func (r *rig) produce(keys string) {
	r.t.Helper()
	var records []batch.Record
	for key := range strings.FieldsSeq(keys) {
		records = append(records, keyed(key))
	}
	r.append(batch.NewBuilder(), records...)
}

func (r *rig) append(b *batch.Builder, records ...batch.Record) {
	r.t.Helper()
	for _, record := range records {
		b.Add(record)
	}
	_, err := r.replica.Append(b.Build(), 1, replica.Verification{})
	r.must(err)
}

// transaction appends a transaction of a new producer, and its marker.
func (r *rig) transaction(commit bool, records ...batch.Record) {
	r.t.Helper()
	b := batch.NewBuilder()
	b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = r.replica.Offsets().LogEnd, 0, 0, true
	r.append(b, records...)
	_, err := r.replica.AppendMarker(replica.Marker{ProducerID: b.ProducerID, Commit: commit}, -1)
	r.must(err)
}

// compact compacts the log if that is due.
func (r *rig) compact() {
	r.t.Helper()
	o := logstore.CleanerConfig{DedupeBufferBytes: 1 << 16, LoadFactor: 0.9, MaxBytesPerSecond: math.MaxFloat64}
	logstore.NewCleaner(r.Logger).CleanDirtiest(r.t.Context(), []*logstore.Log{r.replica.Log()}, o)
}

func (r *rig) applyRetention() {
	h := replica.StartHousekeeper(r.set, replica.HousekeeperOptions{Retention: time.Second, Now: time.Now, Logger: r.Logger})
	defer h.Stop()
	wait.Pass(time.Second)
}

func (r *rig) status() queue.Status {
	r.t.Helper()
	synctest.Wait()
	list := r.QueuesOf(group)
	if len(list) != 1 {
		r.t.Fatalf("the group has %d queues, want 1", len(list))
	}
	return list[0]
}

type member struct {
	r          *rig
	name       string
	session    *Session
	ctx        context.Context
	disconnect context.CancelFunc
	wanted     []Wanted
	maxRecords int
	minBytes   int
	interrupt  chan struct{} // ends a fetch
}

func (r *rig) join(name string) *member { return r.joinGroup(group, name) }

func (r *rig) joinGroup(group, name string) *member {
	r.t.Helper()
	m := &member{r: r, name: name, maxRecords: 500, interrupt: make(chan struct{})}
	m.ctx, m.disconnect = context.WithCancel(r.t.Context())
	var err error
	m.session, m.wanted, err = r.Open(m.ctx, group, name, []Wanted{{Topic: r.replica.TopicID()}})
	r.must(err)
	r.members = append(r.members, m)
	return m
}

func (m *member) leave() {
	m.disconnect()
	synctest.Wait()
}

// response is the result of a fetch.
type response struct {
	records []delivery // the acquired ones
	batches []byte
	at      time.Time
}

type delivery struct {
	batch.Record
	count int16
}

// String lists the offsets, with the number of deliveries after the first: "0 1x2".
func (r response) String() string {
	var words []string
	for _, d := range r.records {
		word := strconv.FormatInt(d.Offset, 10)
		if d.count > 1 {
			word += fmt.Sprintf("x%d", d.count)
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func (r response) offsets() (offsets []int64) {
	for _, d := range r.records {
		offsets = append(offsets, d.Offset)
	}
	return offsets
}

func (m *member) newFetch(maxWait time.Duration) *Fetch {
	f := &Fetch{
		Read:      Read{Config: m.r.config.Load(), MaxBytes: 50 << 20, MaxRecords: m.maxRecords, BatchSize: m.maxRecords},
		Deadline:  m.r.Now().Add(maxWait),
		MinBytes:  m.minBytes,
		Interrupt: m.interrupt,
		Replica:   func(Wanted) (*replica.Partition, error) { return m.r.replica, nil },
	}
	m.r.Fetch(f, m.session, m.wanted)
	m.wanted = []Wanted{{Topic: m.r.replica.TopicID()}}
	return f
}

// poll starts a fetch.
func (m *member) poll(maxWait time.Duration) <-chan response {
	f := m.newFetch(maxWait)
	done := make(chan response, 1)
	go func() {
		f.Wait(m.ctx)
		done <- m.decode(&f.Results[0])
	}()
	return done
}

// fetch waits for as short a time as lets all background work finish.
func (m *member) fetch() response { return <-m.poll(time.Nanosecond) }

// decode reads a result as a client does: it skips offsets that are not acquired or do not ascend.
func (m *member) decode(result *Result) response {
	defer result.Slice.Release()
	got := response{at: time.Now()}
	got.batches, _ = result.Slice.AppendTo(nil)
	counts := make(map[int64]int16)
	for _, a := range result.Acquired {
		for offset := a.First; offset <= a.Last; offset++ {
			counts[offset] = a.Count
		}
	}
	next := int64(0)
	for rest := got.batches; len(rest) > 0; {
		b, after, err := batch.Next(rest)
		if err != nil || b.Validate() != nil {
			m.r.t.Errorf("member %s got a corrupt batch", m.name)
			return got
		}
		for record := range b.Records() {
			if count := counts[record.Offset]; count > 0 && record.Offset >= next {
				got.records = append(got.records, delivery{record, count})
			}
		}
		rest, next = after, b.LastOffset()+1
	}
	if len(got.records) != len(counts) {
		m.r.t.Errorf("member %s acquired %v, but the response has only %v", m.name, result.Acquired, got)
	}
	return got
}

// acknowledge does not wait for a paused store.
func (m *member) acknowledge(kind int8, offsets ...int64) {
	m.r.t.Helper()
	var acks []share.Acknowledgement
	for _, offset := range offsets {
		acks = append(acks, share.Acknowledgement{First: offset, Last: offset, Types: []int8{kind}})
	}
	m.send(acks)
}

func (m *member) send(acks []share.Acknowledgement) {
	m.r.t.Helper()
	_, err := m.session.Acknowledge(m.r.replica.TopicID(), 0, acks, &m.r.config.Load().Config)
	m.r.must(err)
	synctest.Wait()
}

// gatedStore is a share.Store whose writes can be paused.
type gatedStore struct {
	mu      sync.Mutex
	states  map[string]*state.State // by group
	resumed chan struct{}           // nil unless paused
}

func newGatedStore() *gatedStore { return &gatedStore{states: make(map[string]*state.State)} }

func (s *gatedStore) pause() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.resumed == nil {
		s.resumed = make(chan struct{})
	}
}

func (s *gatedStore) resume() {
	s.mu.Lock()
	if s.resumed != nil {
		close(s.resumed)
		s.resumed = nil
	}
	s.mu.Unlock()
	synctest.Wait()
}

func (s *gatedStore) state() share.State {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.states[group] == nil {
		return share.State{}
	}
	return s.states[group].State
}

// change applies the record that a request returns.
func (s *gatedStore) change(group string, request func(*state.State) (*state.Record, error)) (share.State, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.states[group]; !known {
		s.states[group] = &state.State{State: share.State{Start: -1}}
	}
	record, err := request(s.states[group])
	if record != nil {
		s.states[group] = record.Apply(s.states[group])
	}
	if s.states[group] == nil {
		return share.State{}, err
	}
	return s.states[group].State, err
}

// resetGroup moves the group back to offset 0, as an administrator does.
func (r *rig) resetGroup() {
	_, err := r.store.change(group, func(s *state.State) (*state.Record, error) { return s.Initialize(s.Epoch+1, 0, 0) })
	r.must(err)
}

func (r *rig) deleteGroup() {
	_, err := r.store.change(group, func(s *state.State) (*state.Record, error) { return s.Delete(), nil })
	r.must(err)
}

func (s *gatedStore) Read(_ context.Context, k share.Key, leaderEpoch int32) (share.State, error) {
	return s.change(k.Group, func(old *state.State) (*state.Record, error) { return old.Read(leaderEpoch) })
}

func (s *gatedStore) Write(k share.Key, leaderEpoch int32, c share.Changes) share.Writing {
	s.mu.Lock()
	defer s.mu.Unlock()
	write := func(old *state.State) (*state.Record, error) { return old.Write(leaderEpoch, &c, 500, 0) }
	return &gatedWrite{store: s, group: k.Group, write: write, resumed: s.resumed}
}

type gatedWrite struct {
	store   *gatedStore
	group   string
	write   func(*state.State) (*state.Record, error)
	resumed chan struct{}
}

func (w *gatedWrite) Done() bool { return w.resumed == nil }

func (w *gatedWrite) Wait(ctx context.Context) error {
	if w.resumed != nil {
		select {
		case <-w.resumed:
		case <-ctx.Done():
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	_, err := w.store.change(w.group, w.write)
	return err
}
