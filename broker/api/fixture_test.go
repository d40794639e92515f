package api

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/broker/markers"
	"blumfeld/broker/offsetlog"
	"blumfeld/broker/replica"
	"blumfeld/broker/share"
	"blumfeld/broker/share/coordinator"
	"blumfeld/broker/share/router"
	"blumfeld/broker/throttle"
	"blumfeld/controller"
	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/controller/txn"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol"
	"blumfeld/protocol/batch"
)

// fixture is a broker without sockets. It has real partitions over logs in memory, and
// a real controller over a store in memory.
type fixture struct {
	*testing.T
	*Deps
	table Index
	// The sender of all requests, and its host.
	sender   Identity
	host     string
	software Software
	log      *logLines // the lines of Logger
	// broken has the path of a log directory. Every access to this directory fails, as if
	// its disk were broken.
	broken   *atomic.Pointer[string]
	observer *atomic.Pointer[func(vfs.Op)] // called before each file operation
	// moveRate is the speed at which replicas move to other directories, in bytes per
	// second.
	moveRate  *atomic.Int64
	gate      *markerGate // receives the markers of the transaction coordinator
	stateGate *stateGate
	majority  *majority    // the store of the controller
	forgotten *atomic.Bool // the controller has not heard from this broker for a long time
	storeDown *atomic.Bool // each access to the store fails
}

const (
	testNode     = 1
	testListener = "PLAINTEXT"
)

// newFixture starts a broker. The arguments `properties` are a key, its value, the next
// key, its value, and so on.
func newFixture(t *testing.T, properties ...string) *fixture {
	t.Helper()
	given := config.Properties{}
	for i := 0; i < len(properties); i += 2 {
		given[properties[i]] = properties[i+1]
	}
	values, _, err := config.Parse(given)
	if err != nil {
		t.Fatal(err)
	}
	lines, level := &logLines{}, new(slog.LevelVar)
	logger := slog.New(slog.NewTextHandler(lines, &slog.HandlerOptions{Level: level}))
	paths := []string{"/data"}
	if given["log.dirs"] != "" {
		paths = values.LogDirs()
	}
	broken, moveRate := new(atomic.Pointer[string]), new(atomic.Int64)
	moveRate.Store(1 << 62)
	observer := new(atomic.Pointer[func(vfs.Op)])
	disk := vfs.Inject(vfs.NewMem(time.Now), func(op vfs.Op) error {
		if observe := observer.Load(); observe != nil {
			(*observe)(op)
		}
		if dir := broken.Load(); dir != nil && strings.HasPrefix(op.Path, *dir) {
			return errors.New("the disk is gone")
		}
		return nil
	})
	var dirs []*logstore.Dir
	for _, path := range paths {
		dir, err := logstore.OpenDir(disk, path, logstore.DirOptions{NodeID: testNode, Now: time.Now, Logger: logger})
		if err != nil {
			t.Fatal(err)
		}
		dirs = append(dirs, dir)
	}
	var c *controller.Controller
	validate, listDefault := ConfigRules(values, testNode, func() *metadata.Image { return c.Image() })
	storeDown := new(atomic.Bool)
	access := func() error {
		if storeDown.Load() {
			return errors.New("the store is down")
		}
		return nil
	}
	store := store.NewFaultyMem(store.Faults{
		BeforeTxn:   func(context.Context, []store.Cond, []store.Op) error { return access() },
		BeforeRange: func(context.Context, string) error { return access() },
	})
	majority := &majority{Store: store}
	c = controller.New(majority, controller.Options{
		NodeID: testNode, ConfigsValidator: validate, ListDefault: listDefault,
		MinInsyncReplicas: int32(values.Int("min.insync.replicas")), Logger: logger,
	})
	if err := c.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	_, err = c.RegisterBroker(t.Context(), metadata.Broker{ID: testNode, Endpoints: []metadata.Endpoint{
		{Listener: testListener, Protocol: "PLAINTEXT", Host: "here", Port: 9092},
	}})
	if err != nil {
		t.Fatal(err)
	}
	forgotten := new(atomic.Bool)
	contact := &replica.Contact{Confirmed: func() time.Time {
		if forgotten.Load() {
			return time.Time{}
		}
		return time.Now()
	}}
	set := replica.NewSet(replica.SetOptions{
		NodeID: testNode, Dirs: dirs, RecoveryThreads: func(*metadata.Image) int { return 1 }, Logger: logger, Contact: contact,
		MoveRate: func(*metadata.Image) int64 { return moveRate.Load() },
		Settings: func(_ *metadata.Image, topic *metadata.Topic) replica.Settings {
			effective := values.Topic(topic.Configs)
			log := logstore.DefaultConfig()
			log.Compact, log.Delete = effective.Compact, effective.Delete
			log.SegmentBytes = effective.SegmentBytes
			return replica.Settings{Log: log, MinInsyncReplicas: 1}
		},
	})
	set.Apply(c.Image())
	rules := group.DefaultConfig()
	rules.InitialRebalanceDelayMs = 0
	offsets := offsetlog.New(offsetlog.Options{Partitions: set, PartitionOf: func(group string) int32 { return OffsetsPartition(values, set.Image(), group) }})
	streams := group.DefaultStreamsConfig()
	streams.Initial, streams.Assignment = 0, 0
	states := &stateGate{}
	groups := group.New(group.Options{Store: store, Offsets: offsets, Topics: func() group.Topics { return GroupTopics{c.Image()} }, Config: rules, Logger: logger,
		Streams: func(string) *group.StreamsConfig { return &streams }, ShareStates: states})
	groups.Start()
	producers := NewProducerIDs(c)
	writer := markers.New(set, groups)
	gate := &markerGate{Writer: writer}
	txns := txn.New(txn.Options{
		Store: store, Config: txn.DefaultConfig(), Markers: gate, NextProducerID: producers.Next, Logger: logger,
		PartitionOf: func(id string) int32 { return TxnPartition(values, set.Image(), id) },
	})
	txns.Start()
	shares := coordinator.New(coordinator.Options{
		Partitions: set, PartitionOf: func(k share.Key) int32 { return ShareStatePartition(values, set.Image(), k) },
		Exists: func(k share.Key) bool { return HasShareTopic(set.Image(), k) }, UpdatesPerSnapshot: 500, PruneInterval: time.Minute, Now: time.Now, Logger: logger,
	})
	shares.Start()
	ctx, cancel := context.WithCancel(context.Background())
	var applying sync.WaitGroup
	applying.Go(func() {
		for ctx.Err() == nil {
			changed := c.Changed()
			set.Apply(c.Image())
			groups.Lead(set.Image().LedPartitions(metadata.ConsumerOffsetsTopic, testNode))
			txns.Lead(set.Image().LedPartitions(metadata.TransactionStateTopic, testNode))
			shares.Lead(set.Image().LedPartitions(metadata.ShareGroupStateTopic, testNode))
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	})
	f := &fixture{T: t, table: NewIndex(Table()), log: lines, broken: broken, observer: observer, moveRate: moveRate, gate: gate, stateGate: states, majority: majority, forgotten: forgotten, storeDown: storeDown, Deps: &Deps{
		NodeID: testNode, InterBrokerListener: testListener, Config: values, Policy: values.Policy(), Controller: c, Partitions: set,
		Sessions:      NewFetchSessions(10, time.Now),
		FetchMaxBytes: 1 << 20, ResponseMaxBytes: DefaultResponseMaxBytes, LeaderQuota: throttle.NewQuota(throttle.Unlimited),
		Producers:   producers,
		Groups:      groups,
		Txns:        txns,
		ShareStates: shares,
		ShareRouter: router.New(router.Options{NodeID: testNode, Local: shares, Find: func(context.Context, share.Key) (int32, error) { return testNode, nil }}),
		Markers:     writer,
		Logger:      logger, Audit: NewAudit(logger, time.Now), LogLevel: level, Now: time.Now,
	}}
	t.Cleanup(func() {
		txns.Close()
		writer.Close()
		f.Producers.Close()
		cancel()
		applying.Wait()
		groups.Close()
		shares.Close()
		set.Stop()
		c.Close()
		for _, dir := range dirs {
			if err := dir.Close(); err != nil && dir.Offline() == nil {
				t.Error(err)
			}
		}
	})
	return f
}

// majority is the store of the controller. While `lost` is true, it writes nothing, and each transaction waits until its context ends. This happens in a
// cluster without a majority of controllers.
type majority struct {
	store.Store
	lost atomic.Bool
}

func (m *majority) Txn(ctx context.Context, conds []store.Cond, ops []store.Op) (int64, bool, error) {
	if m.lost.Load() {
		<-ctx.Done()
		return 0, false, ctx.Err()
	}
	return m.Store.Txn(ctx, conds, ops)
}

// stateGate replaces the share coordinator for the group coordinator. It stores no states, only the argument of the last call of Initialize.
// While `closed` is true, each call waits until its context ends.
type stateGate struct {
	closed atomic.Bool
	starts atomic.Pointer[[]group.ShareStart]
}

func (g *stateGate) Initialize(ctx context.Context, _ string, _ int32, list []group.ShareStart) error {
	g.starts.Store(&list)
	return g.wait(ctx)
}
func (g *stateGate) Delete(ctx context.Context, _ string, _ group.SharePartitions) error {
	return g.wait(ctx)
}

func (g *stateGate) wait(ctx context.Context) error {
	if g.closed.Load() {
		<-ctx.Done()
	}
	return ctx.Err()
}

// logLines stores log lines.
type logLines struct {
	mu    sync.Mutex
	lines strings.Builder
}

func (l *logLines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lines.Write(p)
}

// take returns the log lines that contain the text, without the part before the message.
// Then it deletes all stored lines.
func (l *logLines) take(text string) (found []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range strings.Lines(l.lines.String()) {
		if strings.Contains(line, text) {
			_, line, _ = strings.Cut(strings.TrimSpace(line), "msg=")
			found = append(found, line)
		}
	}
	l.lines.Reset()
	return found
}

// send passes a request to its handler and returns the decoded response, as a client
// sees it.
func (f *fixture) send(req kmsg.Request) kmsg.Response {
	f.Helper()
	a := f.table.Lookup(req.Key())
	if a == nil {
		f.Fatalf("no handler for key %d", req.Key())
	}
	reply := a.Handle(f.Context(), f.Deps, f.request(req))
	for reply.Wait != nil {
		reply = reply.Wait(f.Context())
	}
	if reply.Response == nil {
		f.Fatalf("key %d: no response", req.Key())
	}
	if got := reply.Response.GetVersion(); got != req.GetVersion() {
		f.Errorf("key %d: the response has version %d, want the version of the request, %d", req.Key(), got, req.GetVersion())
	}
	out := req.ResponseKind()
	if err := out.ReadFrom(reply.Response.AppendTo(nil)); err != nil {
		f.Fatalf("key %d: response cannot be decoded: %v", req.Key(), err)
	}
	return out
}

// request returns req in the form in which its handler gets it.
func (f *fixture) request(req kmsg.Request) *Request {
	f.Helper()
	header := protocol.Header{Key: req.Key(), Version: req.GetVersion()}
	return &Request{
		Request:  &protocol.Request{Header: header, Body: received(f.T, req)},
		Listener: testListener, Received: time.Now(), Identity: f.sender, ClientHost: f.host, Software: f.software,
	}
}

// ask calls `send` and returns the response with the type R.
func ask[R kmsg.Response](f *fixture, req kmsg.Request) R {
	f.Helper()
	return f.send(req).(R)
}

// received encodes and decodes a request. So the result has only the fields that exist
// in the request's version.
func received(t *testing.T, req kmsg.Request) kmsg.Request {
	t.Helper()
	got := kmsg.RequestForKey(req.Key())
	got.SetVersion(req.GetVersion())
	if err := got.ReadFrom(req.AppendTo(nil)); err != nil {
		t.Fatalf("request of key %d: %v", req.Key(), err)
	}
	return got
}

// topic creates a topic. The arguments `configs` are a key, its value, the next key, its
// value, and so on.
func (f *fixture) topic(name string, partitions int32, configs ...string) *metadata.Topic {
	f.Helper()
	n := controller.NewTopic{Name: name, Partitions: partitions, ReplicationFactor: 1, Configs: map[string]string{}}
	for i := 0; i < len(configs); i += 2 {
		n.Configs[configs[i]] = configs[i+1]
	}
	results, revision := f.Controller.CreateTopics(f.Context(), []controller.NewTopic{n}, false)
	if err := results[0].Err; err != nil {
		f.Fatal(err)
	}
	if err := f.Partitions.Await(f.Context(), revision); err != nil {
		f.Fatal(err)
	}
	return results[0].Topic
}

// partition returns a partition of this broker.
func (f *fixture) partition(topic string, n int32) *replica.Partition {
	f.Helper()
	p, err := f.Partitions.Get(topic, n)
	if err != nil {
		f.Fatal(err)
	}
	return p
}

// append appends a batch of records with these timestamps. The records have keys,
// because compacted topics require them.
func (f *fixture) append(topic string, partition int32, timestamps ...int64) {
	f.Helper()
	b := batch.NewBuilder()
	for _, ts := range timestamps {
		b.Add(batch.Record{Timestamp: ts, Key: []byte("k"), Value: []byte("v")})
	}
	f.appendBatch(topic, partition, b)
}

func (f *fixture) appendBatch(topic string, partition int32, b *batch.Builder) {
	f.Helper()
	if _, err := f.partition(topic, partition).Append(b.Build(), 1, replica.Verification{}); err != nil {
		f.Fatal(err)
	}
}

// versions calls `test` with every served version of the request, except the legacy versions of Produce, Fetch and
// ListOffsets, which differ too much and have their own tests.
func (f *fixture) versions(req kmsg.Request, test func(version int16)) {
	a := f.table.Lookup(req.Key())
	first := a.Served
	if req.Key() <= kmsg.ListOffsets.Int16() {
		first = a.Kafka4Min
	}
	for v := first; v <= a.Max; v++ {
		test(v)
	}
}

// equal reports a difference between two values of one type. Many tests compare responses
// as short texts, in which e3 means error code 3.
func equal[V any](t testing.TB, what string, got, want V) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\ngot  %+v\nwant %+v", what, got, want)
	}
}

// text returns *s, or "null".
func text(s *string) string {
	if s == nil {
		return "null"
	}
	return *s
}
