package broker

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/integration/wait"
)

// Two producers commit and abort transactions, some of them at the same time. Consumers read only committed records.
func TestReadTransactions(t *testing.T) {
	protocols(t, func(t *testing.T, isNew bool) {
		r := start(t, nil)
		c := r.dial()
		c.createTopic("t", 2)
		a, b := r.transactional("a", isNew), r.transactional("b", isNew)
		a.mustProduce("t", 0, "a1", "a2")
		b.mustProduce("t", 0, "b1")
		a.mustProduce("t", 1, "a3")
		a.mustProduce("t", 0, "a4")
		if values, stable := c.committed("t", 0); len(values) != 0 || stable != 0 {
			t.Fatalf("a read_committed consumer gets %q from open transactions, want no values; the last stable offset is %d, want 0", values, stable)
		}
		a.mustEnd(true)
		c.awaitReadable("t", 1, "a3")
		// The transaction of b began before record a4 and is still open. So a4 is not stable yet.
		c.awaitReadable("t", 0, "a1", "a2")
		b.mustEnd(false)
		c.awaitReadable("t", 0, "a1", "a2", "a4")
		a.mustProduce("t", 0, "a5")
		b.mustProduce("t", 0, "b2")
		b.mustEnd(true)
		a.mustEnd(false)
		c.awaitReadable("t", 0, "a1", "a2", "a4", "b2")

		list := kmsg.NewPtrListOffsetsRequest()
		list.Version, list.ReplicaID = 7, -1
		list.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1, CurrentLeaderEpoch: -1}}}}
		b.mustProduce("t", 0, "b3")
		for isolation, want := range []int64{11, 10} { // 6 records, 4 markers and b3; b3 is not stable yet
			list.IsolationLevel = int8(isolation)
			if got := ask[*kmsg.ListOffsetsResponse](c, list).Topics[0].Partitions[0].Offset; got != want {
				t.Errorf("latest offset at isolation level %d: %d, want %d", isolation, got, want)
			}
		}
	})
}

// Offsets that are committed in a transaction are visible only after the transaction has committed.
func TestOffsetsInTransactions(t *testing.T) {
	protocols(t, func(t *testing.T, isNew bool) {
		r := start(t, nil)
		c := r.dial()
		c.createTopic("t", 1)
		p := r.transactional("p", isNew)
		expect := func(stable bool, want string) {
			t.Helper()
			if got := c.offsetOf("g", "t", stable); got != want {
				t.Fatalf("committed offset and error code: %s, want %s", got, want)
			}
		}
		p.mustProduce("t", 0, "x")
		if code := p.sendOffset("g", "t", 5); code != 0 {
			t.Fatalf("TxnOffsetCommit: error code %d, want 0", code)
		}
		expect(false, "-1 e0")
		expect(true, "-1 e88")
		p.mustEnd(true)
		wait.True(t, func() bool { return c.offsetOf("g", "t", true) == "5 e0" })
		if code := p.sendOffset("g", "t", 6); code != 0 {
			t.Fatalf("TxnOffsetCommit: error code %d, want 0", code)
		}
		expect(false, "5 e0")
		p.mustEnd(false)
		wait.True(t, func() bool { return c.offsetOf("g", "t", true) == "5 e0" })
	})
}

// A transactional producer sends batches that belong to no transaction, or to a transaction that has ended.
func TestProduceOutsideOfTransactions(t *testing.T) {
	protocols(t, func(t *testing.T, isNew bool) {
		r := start(t, nil)
		c := r.dial()
		c.createTopic("t", 1)
		p := r.transactional("p", isNew)
		fenced := kerr.InvalidProducerEpoch.Code
		if !isNew {
			for version, want := range map[int16]int16{9: kerr.InvalidTxnState.Code, 11: kerr.TransactionAbortable.Code} {
				b := p.batch(0, "never added")
				p.forget()
				if got := p.produceRaw(version, "t", 0, b); got != want {
					t.Errorf("Produce version %d to a partition that was not added to the transaction: error code %d, want %d", version, got, want)
				}
			}
		}
		p.mustProduce("t", 0, "1")
		if got := p.produceRaw(p.version(), "t", 0, p.build(false, 0, "not of the transaction")); got != kerr.InvalidTxnState.Code {
			t.Errorf("a batch that is not transactional: error code %d, want INVALID_TXN_STATE", got)
		}
		p.seq[0]--
		late := *p
		p.mustEnd(true)
		c.awaitReadable("t", 0, "1")
		// The marker is readable before the coordinator learns of it. Until then, a verification is told to retry.
		wait.True(t, func() bool { return c.txnState("p") == "CompleteCommit" })

		// The producer sends an acknowledged batch again, but the batch's transaction has ended. The broker refuses the
		// batch.
		b := late.batch(0, "late")
		want := fenced
		if !isNew {
			want = kerr.TransactionAbortable.Code
		}
		if got := p.produceRaw(p.version(), "t", 0, b); got != want {
			t.Errorf("a batch of a transaction that has ended: error code %d, want %d", got, want)
		}
		other := r.transactional("p", isNew) // fences p
		if isNew {
			p.seq[0] = 0
		}
		if got := p.produceRaw(p.version(), "t", 0, p.batch(0, "fenced")); got != fenced {
			t.Errorf("Produce of a fenced producer: error code %d, want %d", got, fenced)
		}
		if got := p.end(true); got != kerr.ProducerFenced.Code {
			t.Errorf("EndTxn of a fenced producer: error code %d, want PRODUCER_FENCED", got)
		}
		other.mustProduce("t", 0, "2")
		other.mustEnd(true)
		c.awaitReadable("t", 0, "1", "2")
	})
}

// transaction.partition.verification.enable=false also takes effect while the broker runs. A producer with the old protocol
// can then write to a partition that is not in its transaction. The coordinator does not know that this partition has an
// open transaction. So the transaction stays open until the broker starts again.
func TestWithoutVerification(t *testing.T) { synctest.Test(t, testWithoutVerification) }

func testWithoutVerification(t *testing.T) {
	k := startKillable(t, nil)
	c := k.dial()
	c.createTopic("t", 1)
	p := k.transactional("p", false)
	if got := p.produceRaw(11, "t", 0, p.batch(0, "never added")); got != kerr.TransactionAbortable.Code {
		t.Fatalf("Produce to a partition that was not added to the transaction: error code %d, want TRANSACTION_ABORTABLE", got)
	}
	p.forget()
	c.alter("broker", "transaction.partition.verification.enable", "false")
	if got := p.produceRaw(11, "t", 0, p.batch(0, "never added")); got != 0 {
		t.Fatalf("the same Produce request without verification: error code %d, want 0", got)
	}
	if _, stable := c.committed("t", 0); stable != 0 {
		t.Fatalf("the last stable offset is %d, want 0", stable)
	}
	if err := k.end(); err != nil {
		t.Fatal(err)
	}
	k.begin(nil)
	c = k.dial()
	if values, stable := c.committed("t", 0); stable != 2 || len(values) != 0 {
		t.Fatalf("after a restart, a read_committed consumer gets the values %q, want no values; the last stable offset is %d, want 2", values, stable)
	}
}

// Thousands of transactional producers get a producer id, and half of them begin a transaction. Then all of them
// disappear. The broker aborts the open transactions after their timeout. A new producer can still commit.
func TestThousandsOfTransactionalIDs(t *testing.T) { synctest.Test(t, testThousandsOfTransactionalIDs) }

func testThousandsOfTransactionalIDs(t *testing.T) {
	const ids, connections = 4000, 8
	r := startWith(t, config.Properties{"transaction.abort.timed.out.transaction.cleanup.interval.ms": "50"})
	c := r.dial()
	c.createTopic("t", 1)
	var working sync.WaitGroup
	for n := range connections {
		template := r.transactional(fmt.Sprint("first-", n), true)
		working.Go(func() {
			for i := range ids / connections {
				p := &transactional{client: template.client, id: fmt.Sprint("id-", n, "-", i), isNew: true}
				init := kmsg.NewPtrInitProducerIDRequest()
				init.Version, init.TransactionalID, init.TransactionTimeoutMillis = 4, kmsg.StringPtr(p.id), 1000
				got := ask[*kmsg.InitProducerIDResponse](p.client, init)
				if got.ErrorCode != 0 {
					t.Errorf("InitProducerId: error code %d, want 0", got.ErrorCode)
					return
				}
				p.pid, p.epoch = got.ProducerID, got.ProducerEpoch
				p.forget()
				if i%2 != 0 {
					continue
				}
				if code := p.produce("t", 0, p.id); code != 0 {
					t.Errorf("Produce: error code %d, want 0", code)
					return
				}
			}
		})
	}
	working.Wait()
	wait.Pass(2 * time.Second)
	list := kmsg.NewPtrListTransactionsRequest()
	list.StateFilters = []string{"Ongoing", "PrepareAbort"}
	if n := len(ask[*kmsg.ListTransactionsResponse](c, list).TransactionStates); n != 0 {
		t.Errorf("%d transactions are open after their timeout", n)
	}
	all := ask[*kmsg.ListTransactionsResponse](c, kmsg.NewPtrListTransactionsRequest())
	if n := len(all.TransactionStates); n != ids+connections {
		t.Errorf("ListTransactions returns %d transactional ids, want %d", n, ids+connections)
	}
	if values, stable := c.committed("t", 0); len(values) != 0 || stable != ids {
		t.Errorf("a read_committed consumer gets %d values and the last stable offset %d, want no values and %d: a record and a marker of every second id", len(values), stable, ids)
	}
	p := r.transactional("one more", true)
	p.mustProduce("t", 0, "x")
	p.mustEnd(true)
	c.awaitReadable("t", 0, "x")
}
