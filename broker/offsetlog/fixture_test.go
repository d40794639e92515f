package offsetlog

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/controller"
	"blumfeld/controller/group"
	"blumfeld/controller/group/classic"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/integration/wait"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

// broker has the parts of a broker that coordinate groups: a Coordinator whose offsets are in a real log. The disk is in memory. The
// partition of a group is the length of the group id, modulo the number of partitions.
type broker struct {
	holds      map[replica.Key]replica.Hold
	t          testing.TB
	time       atomic.Int64 // ns since 1970
	disk       vfs.FS
	store      *store.Mem
	controller *controller.Controller
	partitions int
	config     func(*logstore.Config)
	contact    *replica.Contact // nil: the broker is alone

	dir    *logstore.Dir
	set    *replica.Set
	offset *Log
	groups *group.Coordinator
}

func newBroker(t testing.TB, partitions int) *broker {
	t.Helper()
	b := &broker{t: t, partitions: partitions, store: store.NewMem(), config: func(*logstore.Config) {}}
	b.time.Store(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano())
	b.disk = vfs.NewMem(b.now)
	b.controller = controller.New(b.store, controller.Options{NodeID: 1})
	if err := b.controller.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.controller.Close)
	if _, err := b.controller.RegisterBroker(t.Context(), metadata.Broker{ID: 1}); err != nil {
		t.Fatal(err)
	}
	results, rev := b.controller.CreateTopics(t.Context(), []controller.NewTopic{
		{Name: metadata.ConsumerOffsetsTopic, Internal: true, Partitions: int32(partitions), ReplicationFactor: 1},
	}, false)
	if results[0].Err != nil {
		t.Fatal(results[0].Err)
	}
	if _, err := b.controller.WaitRevision(t.Context(), rev); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if b.dir != nil {
			b.stop()
		}
	})
	return b
}

func (b *broker) now() time.Time { return time.Unix(0, b.time.Load()) }

// start opens the logs and starts a Coordinator.
func (b *broker) start() {
	b.t.Helper()
	b.open()
	var ids atomic.Int32
	config := group.DefaultConfig()
	config.InitialRebalanceDelayMs = 0
	b.groups = group.New(group.Options{Store: b.store, Offsets: b.offset, Config: config, Now: b.now, NewMemberID: func(client string) string {
		return fmt.Sprintf("%s-%d", client, ids.Add(1))
	}})
	b.groups.Start()
	b.groups.Lead(b.epochs())
	b.waitLoaded()
}

// open opens the logs. It does not start a Coordinator.
func (b *broker) open() {
	b.t.Helper()
	var err error
	if b.dir, err = logstore.OpenDir(b.disk, "/data", logstore.DirOptions{NodeID: 1, Now: b.now}); err != nil {
		b.t.Fatal(err)
	}
	b.set = replica.NewSet(replica.SetOptions{
		NodeID: 1, Dirs: []*logstore.Dir{b.dir}, Contact: b.contact, RecoveryThreads: func(*metadata.Image) int { return 1 },
		Logger: slog.New(slog.DiscardHandler),
		Settings: func(*metadata.Image, *metadata.Topic) replica.Settings {
			c := logstore.DefaultConfig()
			c.Compact, c.Delete = true, false
			b.config(&c)
			return replica.Settings{Log: c, MinInsyncReplicas: 1}
		},
	})
	if b.holds != nil {
		b.set.Expect(nil, b.holds)
	}
	b.set.Apply(b.controller.Image())
	b.offset = New(Options{Partitions: b.set, PartitionOf: func(group string) int32 { return int32(len(group) % b.partitions) }})
}

func (b *broker) epochs() map[int32]int32 {
	return b.set.Image().LedPartitions(metadata.ConsumerOffsetsTopic, 1)
}

func (b *broker) waitLoaded() {
	b.t.Helper()
	wait.For(b.t, func() error {
		_, err := b.groups.List(group.ListFilter{})
		return err
	})
}

func (b *broker) stop() {
	b.t.Helper()
	if b.groups != nil {
		b.groups.Close()
	}
	b.set.Stop()
	if err := b.dir.Close(); err != nil {
		b.t.Error(err)
	}
	b.dir, b.groups = nil, nil
}

func (b *broker) restart() {
	b.t.Helper()
	b.stop()
	b.start()
}

// advance moves the clock, and waits until the Coordinator has done all work that is due.
func (b *broker) advance(d time.Duration) {
	b.time.Add(int64(d))
	for range 2 { // the first call may set alarms that are already due, and the second call waits until they are handled
		b.groups.Describe("")
	}
}

func (b *broker) partition(n int32) *replica.Partition {
	b.t.Helper()
	p, err := b.set.Get(metadata.ConsumerOffsetsTopic, n)
	if err != nil {
		b.t.Fatal(err)
	}
	return p
}

// stableGroup creates a Stable group with one consumer and returns its member id.
func (b *broker) stableGroup(id string, topics ...string) string {
	b.t.Helper()
	r := consumer(id, "", topics...)
	r.RequireKnownMemberID = false
	joined := b.groups.Join(r)
	b.advance(0)
	j := await(b.t, joined)
	if j.Err != nil {
		b.t.Fatal(j.Err)
	}
	s := await(b.t, b.groups.Sync(group.SyncRequest{Group: id, SyncRequest: classic.SyncRequest{MemberID: j.MemberID, Generation: j.Generation, Assignments: map[string][]byte{j.MemberID: []byte("all")}}}))
	if s.Err != nil {
		b.t.Fatal(s.Err)
	}
	return j.MemberID
}

func consumer(id, member string, topics ...string) group.JoinRequest {
	subscription := []byte{0, 1, 0, 0, 0, byte(len(topics))}
	for _, t := range topics {
		subscription = append(append(subscription, 0, byte(len(t))), t...)
	}
	subscription = append(subscription, 0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0)
	return group.JoinRequest{Group: id, JoinRequest: classic.JoinRequest{MemberID: member, ClientID: "client", ClientHost: "/127.0.0.1", SessionTimeoutMs: 10_000,
		RebalanceTimeoutMs: 60_000, ProtocolType: "consumer", Protocols: []group.Protocol{{Name: "range", Metadata: subscription}}}}
}

func await[T any](t testing.TB, ch <-chan T) T {
	t.Helper()
	return wait.Receive(t, ch)
}

// batches returns the batches of a log. The parameter `from` is the offset of the first batch.
func batches(t testing.TB, log *logstore.Log, from int64) (list []batch.Batch) {
	t.Helper()
	for end := log.Offsets().LogEnd; from < end; {
		s, err := log.Read(from, end, 1<<20, true)
		if err != nil {
			t.Fatal(err)
		}
		run, err := s.AppendTo(nil)
		s.Release()
		if err != nil {
			t.Fatal(err)
		}
		for len(run) > 0 {
			b, rest, err := batch.Next(run)
			if err != nil {
				t.Fatal(err)
			}
			list, run, from = append(list, b), rest, b.LastOffset()+1
		}
	}
	return list
}

// log prints the records that were written since the last call of `log`, one batch in each line. For example, g:t/0=1 is offset 1
// of group g in partition 0 of topic t.
func (p *txnPlayer) log() {
	p.t.Helper()
	for _, b := range batches(p.t, p.partition(0).Log(), p.shown) {
		var line []string
		if b.IsTransactional() {
			line = append(line, fmt.Sprintf("producer %d epoch %d", b.ProducerID(), b.ProducerEpoch()))
		}
		if kind, _, err := b.ControlType(); b.IsControl() && err == nil {
			line = append(line, map[batch.ControlType]string{batch.Commit: "commits", batch.Abort: "aborts"}[kind])
		}
		first := len(line)
		for rec := range b.Records() {
			if r, ok, err := decode(rec); !b.IsControl() && ok && err == nil {
				value := fmt.Sprint(r.Offset)
				if r.Deleted {
					value = "deleted"
				}
				line = append(line, fmt.Sprintf("%s:%s/%d=%s", r.Group, r.Topic, r.Partition, value))
			}
		}
		slices.Sort(line[first:]) // a deletion appends its tombstones in random order
		if len(line) > 0 {        // otherwise the batch has the record of a group
			fmt.Fprintln(p.out, strings.Join(line, " "))
		}
		p.shown = b.LastOffset() + 1
	}
}
