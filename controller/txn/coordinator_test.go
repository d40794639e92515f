package txn

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/shard"
	"blumfeld/controller/store"
	"blumfeld/integration/wait"
	"blumfeld/internal/lib/clocktest"
)

// These tests run the Coordinator with its goroutines and a store in memory. Most use the fake clock of synctest.

// fakeLeaders is a MarkerWriter. The test decides how the leaders answer.
type fakeLeaders struct {
	respond func(m Markers, tp TopicPartition) error // nil: the leaders accept every marker

	mu       sync.Mutex
	received []Markers
	heldDone []func() // only if `hold` is set: the test calls these functions to send the responses
	hold     bool
}

func (l *fakeLeaders) WriteMarkers(_ context.Context, m Markers, done func([]error)) {
	errs := make([]error, len(m.Partitions))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.received = append(l.received, m)
	for i, tp := range m.Partitions {
		if l.respond != nil {
			errs[i] = l.respond(m, tp)
		}
	}
	if l.hold {
		l.heldDone = append(l.heldDone, func() { done(errs) })
		return
	}
	done(errs)
}

func (l *fakeLeaders) markers() []Markers {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.received)
}

// testPartitions is the number of partitions of __transaction_state in the tests.
const testPartitions = 4

// partitionOf puts the ids "0", "1", "2" and "3" into the partitions with these numbers.
func partitionOf(id string) int32 {
	sum := -int32('0')
	for _, c := range []byte(id) {
		sum += int32(c)
	}
	return (sum%testPartitions + testPartitions) % testPartitions
}

// allPartitions returns the argument of Lead for a process that leads all partitions.
func allPartitions(epoch int32) map[int32]int32 {
	epochs := make(map[int32]int32)
	for p := range int32(testPartitions) {
		epochs[p] = epoch
	}
	return epochs
}

// startCoordinator starts a Coordinator that leads all partitions, and waits until it has loaded them. The test's cleanup closes it.
func startCoordinator(tb testing.TB, store store.Store, markers MarkerWriter) *Coordinator {
	tb.Helper()
	var last atomic.Int64
	last.Store(999)
	c := New(Options{Store: store, PartitionOf: partitionOf, Config: DefaultConfig(), Markers: markers,
		NextProducerID: func(context.Context) (int64, error) { return last.Add(1), nil }})
	tb.Cleanup(c.Close)
	lead(tb, c, allPartitions(0))
	return c
}

// lead starts a Coordinator and waits until it has loaded the partitions.
func lead(tb testing.TB, c *Coordinator, epochs map[int32]int32) {
	tb.Helper()
	c.Start()
	c.Lead(epochs)
	if err := c.WaitLoaded(tb.Context(), len(epochs)); err != nil {
		tb.Fatal(err)
	}
}

func initProducer(tb testing.TB, c *Coordinator, id string) (producerID int64, epoch int16) {
	tb.Helper()
	r := <-c.InitProducerID(InitProducerIDRequest{5, id, 60_000, -1, -1})
	if r.Err != nil {
		tb.Fatal(r.Err)
	}
	return r.ProducerID, r.Epoch
}

// addPartitions tries again while the previous transaction is being completed.
func addPartitions(tb testing.TB, c *Coordinator, id string, producerID int64, epoch int16, partitions ...TopicPartition) {
	tb.Helper()
	for {
		err := <-c.AddPartitions(AddPartitionsRequest{5, id, producerID, epoch, partitions})
		if err == nil {
			return
		}
		if !errors.Is(err, kerr.ConcurrentTransactions) {
			tb.Fatal(err)
		}
	}
}

func endTxn(tb testing.TB, c *Coordinator, id string, producerID int64, epoch int16, commit bool) int16 {
	tb.Helper()
	r := <-c.EndTxn(EndTxnRequest{5, id, producerID, epoch, commit})
	if r.Err != nil {
		tb.Fatal(r.Err)
	}
	return r.Epoch
}

func wantState(tb testing.TB, c *Coordinator, id string, want State) {
	tb.Helper()
	if d := <-c.Describe(id); d.Err != nil || d.State != want {
		tb.Fatalf("%s has state %v (error %v), want state %v", id, d.State, d.Err, want)
	}
}

var t0, t1 = TopicPartition{"t", 0}, TopicPartition{"t", 1}

// TestFailedMarker has a transaction with two partitions, and the leader of one partition refuses its marker four
// times. The coordinator must send this marker again until the leader accepts it. The leader of the other partition
// gets its marker once.
func TestFailedMarker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tries int
		l := &fakeLeaders{respond: func(_ Markers, tp TopicPartition) error {
			if tp != t1 {
				return nil
			}
			if tries++; tries < 5 {
				return kerr.NotLeaderForPartition
			}
			return nil
		}}
		c := startCoordinator(t, store.NewMem(), l)
		pid, epoch := initProducer(t, c, "id")
		addPartitions(t, c, "id", pid, epoch, t0, t1)
		endTxn(t, c, "id", pid, epoch, true)
		wantState(t, c, "id", PrepareCommit)
		if d := <-c.Describe("id"); !slices.Equal(d.Partitions, []TopicPartition{t1}) {
			t.Errorf("Describe returns the partitions %v, want t-1, which has no marker yet", d.Partitions)
		}
		if err := <-c.AddPartitions(AddPartitionsRequest{5, "id", pid, epoch + 1, []TopicPartition{t0}}); !errors.Is(err, kerr.ConcurrentTransactions) {
			t.Errorf("AddPartitions before completion: error %v, want ConcurrentTransactions", err)
		}
		wait.Pass(time.Second)
		wantState(t, c, "id", CompleteCommit)
		for i, m := range l.markers() {
			if want := 1; i > 0 && len(m.Partitions) != want || m.Epoch != epoch+1 || !m.Commit {
				t.Errorf("the markers of attempt %d are %+v, want a commit with epoch %d, and only one partition after the first attempt", i, m, epoch+1)
			}
		}
		if tries != 5 {
			t.Errorf("the coordinator made %d attempts, want 5", tries)
		}
	})
}

// TestCrashBetweenPrepareAndComplete stops the coordinator after it has stored a commit. The next coordinator writes the
// markers. Until then no other producer may use the id.
func TestCrashBetweenPrepareAndComplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := store.NewMem()
		first := &fakeLeaders{hold: true}
		c := startCoordinator(t, store, first)
		pid, epoch := initProducer(t, c, "id")
		addPartitions(t, c, "id", pid, epoch, t0, t1)
		endTxn(t, c, "id", pid, epoch, true)
		c.Close()
		second := &fakeLeaders{hold: true}
		d := startCoordinator(t, store, second)
		wantState(t, d, "id", PrepareCommit)
		if r := <-d.InitProducerID(InitProducerIDRequest{5, "id", 60_000, -1, -1}); !errors.Is(r.Err, kerr.ConcurrentTransactions) {
			t.Errorf("InitProducerId: error %v, want ConcurrentTransactions", r.Err)
		}
		before, after := first.markers()[0], second.markers()[0]
		if after.CoordinatorEpoch <= before.CoordinatorEpoch {
			t.Errorf("the coordinator epoch is %d before the restart and %d after the restart, want a higher epoch", before.CoordinatorEpoch, after.CoordinatorEpoch)
		}
		if after.Epoch != epoch+1 || !after.Commit || !slices.Equal(after.Partitions, []TopicPartition{t0, t1}) {
			t.Errorf("the markers after the restart are %+v, want a commit with epoch %d for t-0 and t-1", after, epoch+1)
		}
		second.heldDone[0]()
		synctest.Wait()
		wantState(t, d, "id", CompleteCommit)
	})
}

// TestTimeoutAfterChange checks when a transaction with a timeout of 60 s is aborted, if its coordinator or the clock changes after 40 s.
// The coordinator looks for such transactions every 10 s.
func TestTimeoutAfterChange(t *testing.T) {
	for name, tc := range map[string]struct {
		coordinators int           // new coordinators, one each second
		pause        time.Duration // without a coordinator
		clock        time.Duration // is added to the clock
		left         time.Duration // of the timeout, after the change
	}{
		"a new coordinator":             {coordinators: 1, left: 19 * time.Second},
		"many new coordinators":         {coordinators: 15, left: 5 * time.Second},
		"the timeout ends during a gap": {coordinators: 1, pause: 2 * time.Minute},
		"the new clock is behind":       {coordinators: 1, clock: -time.Hour, left: 59 * time.Second},
		"the new clock is ahead":        {coordinators: 1, clock: time.Hour, left: 59 * time.Second},
		"the clock is set back":         {clock: -time.Hour, left: 20 * time.Second},
		"the clock jumps ahead":         {clock: time.Hour, left: 20 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var clock atomic.Int64
				l := &fakeLeaders{}
				o := Options{Store: store.NewMem(), PartitionOf: partitionOf, Config: DefaultConfig(), Markers: l,
					NextProducerID: func(context.Context) (int64, error) { return 1000, nil },
					Now:            func() time.Time { return clocktest.Jumped(time.Now(), time.Duration(clock.Load())) }}
				start := func() *Coordinator {
					c := New(o)
					t.Cleanup(c.Close)
					lead(t, c, allPartitions(0))
					return c
				}
				c := start()
				pid, epoch := initProducer(t, c, "id")
				addPartitions(t, c, "id", pid, epoch, t0)
				wait.Pass(40 * time.Second)
				clock.Store(int64(tc.clock))
				for range tc.coordinators {
					c.Close()
					wait.Pass(tc.pause)
					c = start()
					wait.Pass(time.Second)
				}
				if tc.left > 0 {
					wantState(t, c, "id", Ongoing)
					wait.Pass(tc.left - time.Second)
					wantState(t, c, "id", Ongoing)
					wait.Pass(12 * time.Second)
				}
				wantState(t, c, "id", CompleteAbort)
				if m := l.markers(); len(m) != 1 || m[0].Commit || m[0].Epoch != epoch+1 {
					t.Errorf("the leaders got the markers %+v, want one abort with epoch %d", m, epoch+1)
				}
				if r := <-c.EndTxn(EndTxnRequest{4, "id", pid, epoch, true}); !errors.Is(r.Err, kerr.ProducerFenced) {
					t.Errorf("late commit: error %v, want ProducerFenced", r.Err)
				}
			})
		})
	}
}

// TestTimeout checks that the coordinator aborts a transaction after its timeout, and that it later removes the transactional id,
// which no producer uses any longer.
func TestTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := store.NewMem()
		c := startCoordinator(t, store, &fakeLeaders{})
		pid, epoch := initProducer(t, c, "id")
		addPartitions(t, c, "id", pid, epoch, t0)
		wait.Pass(59 * time.Second)
		wantState(t, c, "id", Ongoing)
		wait.Pass(12 * time.Second)
		wantState(t, c, "id", CompleteAbort)
		wait.Pass(169 * time.Hour)
		if d := <-c.Describe("id"); !errors.Is(d.Err, kerr.TransactionalIDNotFound) {
			t.Errorf("Describe after the expiration returns %+v, want TransactionalIDNotFound", d)
		}
		if kvs, _, _ := store.Range(t.Context(), idsPrefix); len(kvs) != 0 {
			t.Errorf("after the expiration the store has %v, want no transactional ids", kvs)
		}
	})
}

// TestStoreTransactions checks the cost in the package doc: each transaction of a producer needs two transactions of the store.
func TestStoreTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var txns atomic.Int64
		store := store.NewFaultyMem(store.Faults{AfterTxn: func(context.Context, []store.Cond, []store.Op) error {
			txns.Add(1)
			return nil
		}})
		c := startCoordinator(t, store, &fakeLeaders{})
		pid, epoch := initProducer(t, c, "id")
		const n = 50
		before := txns.Load()
		for range n {
			addPartitions(t, c, "id", pid, epoch, t0, t1)
			epoch = endTxn(t, c, "id", pid, epoch, true)
		}
		if got := txns.Load() - before; got != 2*n {
			t.Errorf("the producer's %d transactions cost %d transactions of the store, want %d", n, got, 2*n)
		}
		// The last completion must be stored too, although no other change follows.
		wait.Pass(time.Minute)
		kvs, _, _ := store.Range(t.Context(), idKey(partitionOf("id"), "id"))
		if d, err := decodeMetadata(kvs[0].Value); err != nil || d.state != CompleteCommit {
			t.Errorf("the stored state is %+v (error %v), want %v", d, err, CompleteCommit)
		}
	})
}

// TestDeposed moves one partition to another Coordinator. The first Coordinator does not know of this move, and must not grant
// anything in this partition, although it has the transaction in memory. The other partitions stay with the first Coordinator, and
// their transactions do not notice the move.
func TestDeposed(t *testing.T) {
	store := store.NewMem()
	c := startCoordinator(t, store, &fakeLeaders{hold: true})
	pid, epoch := initProducer(t, c, "1")
	addPartitions(t, c, "1", pid, epoch, t0)
	kept, keptEpoch := initProducer(t, c, "2")
	d := New(Options{Store: store, PartitionOf: partitionOf, Config: DefaultConfig(), Markers: &fakeLeaders{},
		NextProducerID: func(context.Context) (int64, error) { return 0, errors.New("no ids") }})
	t.Cleanup(d.Close)
	lead(t, d, map[int32]int32{1: 1})
	endTxn(t, d, "1", pid, epoch, true)
	// These requests arrive together, so their changes can be in one transaction of the store.
	lost, other := c.AddPartitions(AddPartitionsRequest{5, "1", pid, epoch, []TopicPartition{t0}}), c.AddPartitions(AddPartitionsRequest{5, "2", kept, keptEpoch, []TopicPartition{t0}})
	if err := <-lost; !errors.Is(err, kerr.NotCoordinator) {
		t.Errorf("the deposed coordinator answers %v, want NotCoordinator", err)
	}
	if err := <-other; err != nil {
		t.Errorf("AddPartitions in another partition: %v", err)
	}
	if err := <-c.AddPartitions(AddPartitionsRequest{5, "1", pid, epoch, []TopicPartition{t0}}); !errors.Is(err, kerr.NotCoordinator) {
		t.Errorf("the deposed coordinator answers %v, want NotCoordinator", err)
	}
	endTxn(t, c, "2", kept, keptEpoch, true)
	wantState(t, c, "2", PrepareCommit)
	wantState(t, d, "1", CompleteCommit)
	for id, coordinator := range map[string]*Coordinator{"1": d, "2": c} {
		if l := <-coordinator.List(ListRequest{DurationMs: -1}); l.Err != nil || len(l.Transactions) != 1 || l.Transactions[0].TransactionalID != id {
			t.Errorf("List returns %+v, want only the id %s", l, id)
		}
	}
	// Lead now tells the Coordinator that it leads no partition. So the Coordinator gives up all its transactions.
	c.Lead(nil)
	if r := <-c.EndTxn(EndTxnRequest{5, "2", kept, keptEpoch, true}); !errors.Is(r.Err, kerr.NotCoordinator) {
		t.Errorf("EndTxn after the last partition has moved: error %v, want NotCoordinator", r.Err)
	}
}

// TestDeposedFencesNobody moves a partition to another Coordinator, which gives a producer a new epoch. The first Coordinator does not
// know of this. It must not refuse the producer as fenced or unknown: after such an error, a producer cannot continue.
func TestDeposedFencesNobody(t *testing.T) {
	for name, ask := range map[string]func(c *Coordinator, pid int64, epoch int16) error{
		"AddPartitions": func(c *Coordinator, pid int64, epoch int16) error {
			return <-c.AddPartitions(AddPartitionsRequest{5, "1", pid, epoch, []TopicPartition{t0}})
		},
		"VerifyPartitions": func(c *Coordinator, pid int64, epoch int16) error {
			return (<-c.VerifyPartitions(AddPartitionsRequest{5, "1", pid, epoch, []TopicPartition{t0}})).Err
		},
		"EndTxn": func(c *Coordinator, pid int64, epoch int16) error {
			return (<-c.EndTxn(EndTxnRequest{5, "1", pid, epoch, true})).Err
		},
		"InitProducerID": func(c *Coordinator, pid int64, epoch int16) error {
			return (<-c.InitProducerID(InitProducerIDRequest{5, "1", 60_000, pid, epoch})).Err
		},
		"unknown id": func(c *Coordinator, pid int64, epoch int16) error {
			return <-c.AddPartitions(AddPartitionsRequest{5, "5", pid, epoch, []TopicPartition{t0}}) // the ids "5" and "1" belong to the same partition of __transaction_state
		},
	} {
		t.Run(name, func(t *testing.T) {
			store := store.NewMem()
			old := startCoordinator(t, store, &fakeLeaders{})
			initProducer(t, old, "1")
			next := New(Options{Store: store, PartitionOf: partitionOf, Config: DefaultConfig(), Markers: &fakeLeaders{},
				NextProducerID: func(context.Context) (int64, error) { return 0, errors.New("no ids") }})
			t.Cleanup(next.Close)
			lead(t, next, map[int32]int32{1: 1})
			pid, epoch := initProducer(t, next, "1")
			if err := ask(old, pid, epoch); !errors.Is(err, kerr.NotCoordinator) {
				t.Errorf("the deposed coordinator answers %v, want NotCoordinator", err)
			}
		})
	}
}

// TestStoreFails checks a write for which the store returns an error. In one case the store has applied the write. In the other case it
// has not applied the write. The coordinator must read the ids again, and the client can retry.
func TestStoreFails(t *testing.T) {
	for _, applied := range []bool{true, false} {
		t.Run(fmt.Sprintf("applied=%v", applied), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var fail atomic.Bool
				fault := func(_ context.Context, _ []store.Cond, ops []store.Op) error {
					if len(ops) > 0 && strings.HasPrefix(ops[0].Key, idsPrefix) && fail.CompareAndSwap(true, false) {
						return errors.New("the store failed")
					}
					return nil
				}
				f := store.Faults{BeforeTxn: fault}
				if applied {
					f = store.Faults{AfterTxn: fault}
				}
				l := &fakeLeaders{}
				c := startCoordinator(t, store.NewFaultyMem(f), l)
				pid, epoch := initProducer(t, c, "id")
				addPartitions(t, c, "id", pid, epoch, t0)
				fail.Store(true)
				if r := <-c.EndTxn(EndTxnRequest{5, "id", pid, epoch, true}); !errors.Is(r.Err, kerr.CoordinatorNotAvailable) {
					t.Fatalf("EndTxn while the store fails: error %v, want CoordinatorNotAvailable", r.Err)
				}
				synctest.Wait()
				want := Ongoing
				if applied {
					want = CompleteCommit
				}
				wantState(t, c, "id", want)
				if got := endTxn(t, c, "id", pid, epoch, true); got != epoch+1 {
					t.Errorf("the retried EndTxn returns epoch %d, want %d", got, epoch+1)
				}
				synctest.Wait()
				wantState(t, c, "id", CompleteCommit)
			})
		})
	}
}

// TestMarkerTimesOut checks that the next attempt after REQUEST_TIMED_OUT has a higher coordinator epoch. The
// first marker can still arrive, and the leader must then refuse it.
func TestMarkerTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n int
		l := &fakeLeaders{respond: func(Markers, TopicPartition) error {
			if n++; n == 1 {
				return kerr.RequestTimedOut
			}
			return nil
		}}
		c := startCoordinator(t, store.NewMem(), l)
		pid, epoch := initProducer(t, c, "id")
		addPartitions(t, c, "id", pid, epoch, t0)
		endTxn(t, c, "id", pid, epoch, false)
		wait.Pass(time.Second)
		wantState(t, c, "id", CompleteAbort)
		if m := l.markers(); len(m) != 2 || m[1].CoordinatorEpoch <= m[0].CoordinatorEpoch {
			t.Errorf("the leaders got the markers %+v, want two attempts, and a higher coordinator epoch in the second", m)
		}
	})
}

func TestProducerIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var broken atomic.Bool
		broken.Store(true)
		var last atomic.Int64
		c := New(Options{Store: store.NewMem(), PartitionOf: partitionOf, Config: DefaultConfig(), Markers: &fakeLeaders{},
			NextProducerID: func(context.Context) (int64, error) {
				if broken.Load() {
					return 0, errors.New("no ids")
				}
				return last.Add(1), nil
			}})
		defer c.Close()
		lead(t, c, allPartitions(0))
		if r := <-c.InitProducerID(InitProducerIDRequest{5, "id", 60_000, -1, -1}); !errors.Is(r.Err, kerr.CoordinatorLoadInProgress) {
			t.Errorf("InitProducerId without producer ids: error %v, want CoordinatorLoadInProgress", r.Err)
		}
		broken.Store(false)
		seen := make(map[int64]bool)
		var responses []<-chan InitProducerIDResponse
		for i := range 50 {
			responses = append(responses, c.InitProducerID(InitProducerIDRequest{5, fmt.Sprint("id", i), 60_000, -1, -1}))
		}
		for _, a := range responses {
			r := <-a
			if r.Err != nil || seen[r.ProducerID] {
				t.Errorf("InitProducerId returns %+v, want a new producer id", r)
			}
			seen[r.ProducerID] = true
		}
	})
}

func TestInvalidRequests(t *testing.T) {
	c := startCoordinator(t, store.NewMem(), &fakeLeaders{})
	for _, r := range []struct {
		req  InitProducerIDRequest
		want error
	}{
		{InitProducerIDRequest{5, "", 60_000, -1, -1}, kerr.InvalidRequest},
		{InitProducerIDRequest{5, "id", 60_000, 1, -1}, kerr.InvalidRequest},
		{InitProducerIDRequest{5, "id", 60_000, -1, 1}, kerr.InvalidRequest},
		{InitProducerIDRequest{5, "id", 0, -1, -1}, kerr.InvalidTransactionTimeout},
		{InitProducerIDRequest{5, "id", -1, -1, -1}, kerr.InvalidTransactionTimeout},
		{InitProducerIDRequest{5, "id", 900_001, -1, -1}, kerr.InvalidTransactionTimeout},
	} {
		if got := <-c.InitProducerID(r.req); !errors.Is(got.Err, r.want) || got.ProducerID != -1 || got.Epoch != -1 {
			t.Errorf("request %+v: the response is %+v, want the error %v", r.req, got, r.want)
		}
	}
	if err := <-c.AddOffsets(AddOffsetsRequest{4, "", 1, 0, t0}); !errors.Is(err, kerr.InvalidRequest) {
		t.Errorf("AddOffsets without an id: error %v, want InvalidRequest", err)
	}
	if err := <-c.AddOffsets(AddOffsetsRequest{4, "id", 1, 0, t0}); !errors.Is(err, kerr.InvalidProducerIDMapping) {
		t.Errorf("AddOffsets of an unknown id: error %v, want InvalidProducerIDMapping", err)
	}
	if r := <-c.VerifyPartitions(AddPartitionsRequest{5, "id", 1, 0, []TopicPartition{t0}}); !errors.Is(r.Err, kerr.InvalidProducerIDMapping) {
		t.Errorf("verification of an unknown id: error %v, want InvalidProducerIDMapping", r.Err)
	}
	if d := <-c.Describe(""); !errors.Is(d.Err, kerr.InvalidRequest) {
		t.Errorf("Describe without an id: error %v, want InvalidRequest", d.Err)
	}
	if l := <-c.List(ListRequest{Pattern: "("}); !errors.Is(l.Err, kerr.InvalidRegularExpression) {
		t.Errorf("invalid pattern: error %v, want InvalidRegularExpression", l.Err)
	}
	// A request is refused if its partitions do not fit into the record. With ten fewer partitions it is accepted.
	pid, epoch := initProducer(t, c, "id")
	var many []TopicPartition
	for i := range int32(maxPartitionBytes / 5) {
		many = append(many, TopicPartition{"topic", i})
	}
	if err := <-c.AddPartitions(AddPartitionsRequest{5, "id", pid, epoch, many}); !errors.Is(err, kerr.UnknownServerError) {
		t.Errorf("too many partitions: error %v, want UnknownServerError", err)
	}
	many = many[:len(many)-10]
	long := strings.Repeat("x", 1<<15-1)
	pid, epoch = initProducer(t, c, long)
	addPartitions(t, c, long, pid, epoch, many...)
	endTxn(t, c, long, pid, epoch, true)
	c.Close()
	if err := <-c.AddPartitions(AddPartitionsRequest{5, "id", pid, epoch, many}); !errors.Is(err, kerr.NotCoordinator) {
		t.Errorf("AddPartitions after Close: error %v, want NotCoordinator", err)
	}
}

func TestDescribeAndList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCoordinator(t, store.NewMem(), &fakeLeaders{hold: true})
		pids := make(map[string]int64)
		for _, id := range []string{"open-a", "open-b", "decided", "empty"} {
			pid, epoch := initProducer(t, c, id)
			pids[id] = pid
			if id == "empty" {
				continue
			}
			addPartitions(t, c, id, pid, epoch, t1, t0)
			if id == "decided" {
				endTxn(t, c, id, pid, epoch, false)
			}
			wait.Pass(time.Second)
		}
		for _, r := range []struct {
			req     ListRequest
			want    string
			unknown string
		}{
			{ListRequest{DurationMs: -1}, "decided empty open-a open-b", ""},
			{ListRequest{DurationMs: -1, States: []string{"Ongoing", "Nonsense"}}, "open-a open-b", "Nonsense"},
			{ListRequest{DurationMs: -1, States: []string{"Nonsense"}}, "", "Nonsense"},
			{ListRequest{DurationMs: -1, ProducerIDs: []int64{pids["decided"], pids["empty"]}}, "decided empty", ""},
			{ListRequest{DurationMs: 1500, States: []string{"Ongoing", "PrepareAbort"}}, "open-a open-b", ""},
			{ListRequest{DurationMs: 1500}, "empty open-a open-b", ""}, // an id without a start time matches every duration
			{ListRequest{DurationMs: -1, Pattern: "open"}, "", ""},
			{ListRequest{DurationMs: -1, Pattern: "open-.|empty"}, "empty open-a open-b", ""},
		} {
			got := <-c.List(r.req)
			var ids []string
			for _, l := range got.Transactions {
				ids = append(ids, l.TransactionalID)
				if l.ProducerID != pids[l.TransactionalID] {
					t.Errorf("List returns the producer id %d for %s, want %d", l.ProducerID, l.TransactionalID, pids[l.TransactionalID])
				}
			}
			if strings.Join(ids, " ") != r.want || strings.Join(got.UnknownStates, " ") != r.unknown {
				t.Errorf("List of %+v returns the ids %v and the unknown states %v, want %q and %q", r.req, ids, got.UnknownStates, r.want, r.unknown)
			}
		}
		d := <-c.Describe("open-a")
		if d.State != Ongoing || d.TimeoutMs != 60_000 || d.ProducerID != pids["open-a"] || d.StartMs != time.Now().Add(-3*time.Second).UnixMilli() ||
			!slices.Equal(d.Partitions, []TopicPartition{t0, t1}) {
			t.Errorf("Describe of open-a returns %+v, want an open transaction of t-0 and t-1 that began 3 s ago", d)
		}
		if d := <-c.Describe("empty"); d.State != Empty || d.StartMs != -1 {
			t.Errorf("Describe of the id \"empty\" returns %+v, want the state Empty and no start time", d)
		}
	})
}

// TestDamagedRecords checks that the Coordinator gives up a partition with a damaged record, and does not skip the record. The other
// partitions work.
func TestDamagedRecords(t *testing.T) {
	for key, want := range map[string]error{idKey(1, "1"): errMalformed, shard.OwnerKey(ownerPrefix, 1): shard.ErrDamaged} {
		s := store.NewMem()
		if _, _, err := s.Txn(t.Context(), nil, []store.Op{store.Put(key, []byte{9})}); err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		c := New(Options{Store: s, PartitionOf: partitionOf, Config: DefaultConfig(), Markers: &fakeLeaders{}, Logger: slog.New(slog.NewTextHandler(&log, nil)),
			NextProducerID: func(context.Context) (int64, error) { return 1, nil }})
		if r := <-c.EndTxn(EndTxnRequest{5, "1", 1, 0, true}); !errors.Is(r.Err, kerr.CoordinatorLoadInProgress) {
			t.Errorf("EndTxn before Start: error %v, want CoordinatorLoadInProgress", r.Err)
		}
		c.Start()
		c.Lead(allPartitions(0))
		if err := c.WaitLoaded(t.Context(), testPartitions-1); err != nil {
			t.Fatal(err)
		}
		initProducer(t, c, "2")
		for {
			r := <-c.EndTxn(EndTxnRequest{5, "1", 1, 0, true})
			if errors.Is(r.Err, kerr.NotCoordinator) {
				break
			}
			if !errors.Is(r.Err, kerr.CoordinatorLoadInProgress) {
				t.Fatalf("damaged key %s: EndTxn returns the error %v, want NotCoordinator", key, r.Err)
			}
		}
		c.Close()
		if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, want.Error()) {
			t.Errorf("damaged key %s: the log is %q, want one line with %q", key, got, want)
		}
	}
}

// TestClose checks that Close responds to all waiting requests.
func TestClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		block := make(chan struct{})
		var stuck atomic.Bool
		store := store.NewFaultyMem(store.Faults{BeforeTxn: func(ctx context.Context, _ []store.Cond, _ []store.Op) error {
			if stuck.Load() {
				close(block)
				<-ctx.Done()
				return ctx.Err()
			}
			return nil
		}})
		c := startCoordinator(t, store, &fakeLeaders{})
		pid, epoch := initProducer(t, c, "id")
		stuck.Store(true)
		first := c.AddPartitions(AddPartitionsRequest{5, "id", pid, epoch, []TopicPartition{t0}})
		<-block
		verified := c.VerifyPartitions(AddPartitionsRequest{5, "id", pid, epoch, []TopicPartition{t0}})
		second := c.InitProducerID(InitProducerIDRequest{5, "other", 60_000, -1, -1})
		synctest.Wait()
		c.Close()
		if err := <-first; !errors.Is(err, kerr.NotCoordinator) {
			t.Errorf("change that was being stored: error %v, want NotCoordinator", err)
		}
		if r := <-verified; !errors.Is(r.Err, kerr.NotCoordinator) {
			t.Errorf("reply that waited for confirmation: error %v, want NotCoordinator", r.Err)
		}
		if r := <-second; !errors.Is(r.Err, kerr.NotCoordinator) {
			t.Errorf("queued request: error %v, want NotCoordinator", r.Err)
		}
	})
}
