package leader

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/broker/share"
	"blumfeld/integration/wait"
	"blumfeld/internal/lib/clocktest"
	"blumfeld/internal/lib/heaptest"
	"blumfeld/internal/queue"
	"blumfeld/logstore"
	"blumfeld/protocol/batch"
)

func byKey() queue.Rules { return queue.Rules{Ordered: true} }

// testQueue runs a test with one member.
func testQueue(t *testing.T, rules queue.Rules, test func(*rig, *member), changeLog ...func(*logstore.Config)) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, rules, changeLog...)
		test(r, r.join("a"))
	})
}

func (r *rig) want(what string, got, want any) {
	r.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		r.t.Fatalf("%s: got %q, want %q", what, fmt.Sprint(got), fmt.Sprint(want))
	}
}

// wantAfter checks that a long poll returns these records after exactly this time.
func (m *member) wantAfter(delay time.Duration, want string) {
	m.r.t.Helper()
	start := time.Now()
	got := <-m.poll(queue.Horizon)
	m.r.want("records", got, want)
	m.r.want("wait for "+want, got.at.Sub(start), delay)
}

func numbered(from, to int) string {
	var keys strings.Builder
	for i := from; i < to; i++ {
		fmt.Fprintf(&keys, "k%d ", i)
	}
	return keys.String()
}

func TestBackoffDoublesUpToItsMaximum(t *testing.T) {
	testQueue(t, queue.Rules{Backoff: time.Second, MaxBackoff: 3 * time.Second}, func(r *rig, a *member) {
		r.produce("k k")
		r.want("first delivery", a.fetch(), "0 1")
		a.acknowledge(share.Release, 0)
		a.acknowledge(share.Accept, 1)
		r.produce("k")
		r.want("other records keep flowing", a.fetch(), "2")
		a.acknowledge(share.Accept, 2)
		a.wantAfter(time.Second, "0x2")
		a.acknowledge(share.Release, 0)
		a.wantAfter(2*time.Second, "0x3")
		r.join("b").wantAfter(30*time.Second+3*time.Second, "0x4") // the lock expires
		r.members[1].leave()
		a.wantAfter(0, "0x5")
	})
}

func TestNewLeaderRestartsBackoff(t *testing.T) {
	testQueue(t, queue.Rules{Backoff: time.Minute}, func(r *rig, a *member) {
		r.produce("k")
		a.fetch()
		a.acknowledge(share.Release, 0)
		wait.Pass(50 * time.Second)
		r.failOver()
		r.join("a").wantAfter(time.Minute, "0x2")
	})
}

// A worker that runs for a moment now and then must get its retry, but not early.
func TestBackoffOutlastsMembers(t *testing.T) {
	testQueue(t, queue.Rules{Backoff: time.Minute}, func(r *rig, a *member) {
		r.produce("k")
		a.fetch()
		a.acknowledge(share.Release, 0)
		visit := func() response {
			m := r.join("visitor")
			defer m.leave()
			return m.fetch()
		}
		r.failOver()
		r.want("under a new leader", visit(), "")
		wait.Pass(59 * time.Second)
		r.want("during the backoff", visit(), "")
		wait.Pass(time.Hour)
		r.want("share partitions after the backoff", r.Partitions(), 0)
		r.want("queue memory", r.QueueMemory(), 0)
		r.want("after the backoff", visit(), "0x2")
	})
}

func TestResetDuringBackoff(t *testing.T) {
	testQueue(t, queue.Rules{Ordered: true, Backoff: time.Hour}, func(r *rig, a *member) {
		r.produce("k l l")
		a.fetch()
		a.acknowledge(share.Release, 0)
		a.acknowledge(share.Accept, 1)
		a.leave()
		r.resetGroup()
		r.want("after the reset", r.join("b").fetch(), "0 1")
	})
}

func TestBackoffKeepsNoObsoleteQueue(t *testing.T) {
	for name, event := range map[string]func(*rig){
		"reset": (*rig).resetGroup, "deletion": (*rig).deleteGroup, "new leader": (*rig).nextEpoch,
	} {
		testQueue(t, queue.Rules{Ordered: true, Backoff: time.Hour}, func(r *rig, a *member) {
			r.produce("k k")
			a.acknowledge(share.Release, a.fetch().offsets()...)
			a.leave()
			wait.Pass(time.Minute)
			r.want("share partitions during the backoff", r.Partitions(), 1)
			event(r)
			wait.Pass(idleCheckInterval)
			r.want("share partitions and memory after a "+name, []any{r.Partitions(), r.QueueMemory()}, "[0 0]")
		})
	}
}

func TestQueueEndsWhenMembersForgetAMovedPartition(t *testing.T) {
	testQueue(t, byKey(), func(r *rig, a *member) {
		r.produce("k k")
		a.fetch()
		r.nextEpoch()
		_, err := a.session.Update(nil, a.wanted)
		r.must(err)
		r.want("share partitions and memory", []any{r.Partitions(), r.QueueMemory()}, "[0 0]")
	})
}

func TestIsolatedLeaderReportsNoQueue(t *testing.T) {
	testQueue(t, byKey(), func(r *rig, a *member) {
		r.produce("k l")
		a.maxRecords = 1
		a.fetch()
		replicated := r.replica.State()
		replicated.Replicas, replicated.ISR = []int32{1, 2}, []int32{1, 2}
		replicated.PartitionEpoch++
		r.must(r.replica.Apply(replicated))
		r.want("ready records during the lease", r.status().Ready, 1)
		wait.Pass(2 * lease)
		r.want("records", a.fetch(), "")
		r.want("queues", r.Queues(), "[]")
	})
}

func TestKeyIsFreedWhenSaved(t *testing.T) {
	testQueue(t, byKey(), func(r *rig, a *member) {
		r.produce("k k")
		r.want("first", a.fetch(), "0")
		r.store.pause()
		a.acknowledge(share.Accept, 0)
		r.want("before the write", a.fetch(), "")
		r.failOver()
		a = r.join("a")
		r.want("the write was lost", a.fetch(), "0")
		r.store.pause()
		a.acknowledge(share.Accept, 0)
		waiting := a.poll(time.Hour)
		wait.Pass(time.Second)
		r.store.resume()
		r.want("woken by the write", len(waiting), 1)
		r.want("after the write", <-waiting, "1")
	})
}

// Pulsar 7553 and 10762.
func TestOrderWhileMembersJoinStallAndLeave(t *testing.T) {
	testQueue(t, byKey(), func(r *rig, a *member) {
		r.produce("k k k l")
		a.maxRecords = 1
		r.want("first member", a.fetch(), "0")
		b := r.join("b")
		r.want("new member", b.fetch(), "3")
		b.acknowledge(share.Accept, 3)
		b.wantAfter(30*time.Second, "0x2") // a stalls until its lock expires
		b.leave()
		r.want("after a member left", a.fetch(), "0x3")
		a.acknowledge(share.Release, 0)
		r.want("after a release", a.fetch(), "0x4")
		a.acknowledge(share.Accept, 0)
		r.want("successor", a.fetch(), "1")
	})
}

// Parallel Consumer 318 and 183.
// The load can finish between any two steps of a read. No schedule can be forced from outside, so each round races a
// busy reader against the load of a new group.
func TestOrderWhileTheStateLoads(t *testing.T) {
	testQueue(t, byKey(), func(r *rig, _ *member) {
		r.produce("k k")
		read := Read{Member: "m", Config: r.config.Load(), MaxBytes: 1 << 20, MaxRecords: 10}
		for round := range 250 {
			name := fmt.Sprint("group", round)
			m := r.joinGroup(name, read.Member)
			p, _ := r.Partition(name, r.replica.TopicID(), r.replica)
			var result Result
			for len(result.Acquired) == 0 {
				result.Records, result.Err = p.Read(read)
				r.must(result.Err)
			}
			r.want("first delivery", m.decode(&result), "0")
		}
	})
}

func TestNullKeysRunInParallel(t *testing.T) {
	testQueue(t, byKey(), func(r *rig, a *member) {
		r.append(batch.NewBuilder(), keyed("-"), keyed("-"), keyed(""), keyed(""), keyed("-"))
		r.want("an empty key is a key", a.fetch(), "0 1 2 4")
	})
}

// SQS FIFO, java-dynamic-sqs-listener 369.
func TestBlockedRecordKeepsItsDeliveries(t *testing.T) {
	testQueue(t, byKey(), func(r *rig, a *member) {
		r.configure(func(c *Config) { c.DeadLetters = true })
		r.letterLatency = time.Second
		r.produce("k k")
		for range 5 {
			r.want("the bad record", a.fetch().offsets(), []int64{0})
			a.acknowledge(share.Release, 0)
		}
		a.wantAfter(time.Second, "1")
		r.want("dead letters", []bool{r.hasLetter(0), r.hasLetter(1)}, []bool{true, false})
	})
}

// A dead letter write that ends without a change must still start the next one.
func TestDeadLetterAfterOneWhoseRecordWasDeleted(t *testing.T) {
	testQueue(t, byKey(), func(r *rig, a *member) {
		r.configure(func(c *Config) { c.DeadLetters = true })
		r.letterLatency = time.Second
		r.produce("k l l")
		a.fetch()
		a.acknowledge(share.Reject, 0)
		a.acknowledge(share.Reject, 1)
		_, err := r.replica.DeleteRecordsBefore(1)
		r.must(err)
		a.wantAfter(2*time.Second, "2")
	})
}

func TestRepeatedlyFailingRecordIsDeliveredAlone(t *testing.T) {
	testQueue(t, byKey(), func(r *rig, a *member) {
		r.produce("k l")
		for range 3 {
			a.acknowledge(share.Release, a.fetch().offsets()...)
		}
		r.produce("m")
		r.want("deliveries", []response{a.fetch(), a.fetch(), a.fetch()}, "[0x4 1x4 2]")
	})
}

// Pulsar 21656.
func TestBlockedQueueDoesNothing(t *testing.T) {
	testQueue(t, queue.Rules{Ordered: true, Backoff: 24 * time.Hour}, func(r *rig, a *member) {
		r.produce(strings.Repeat("k l ", 2000))
		a.acknowledge(share.Release, a.fetch().offsets()...)
		waiting := a.poll(time.Hour)
		wait.Pass(time.Minute) // the alarm was set for the locks
		logReads, configReads := r.logReads.Load(), r.configReads.Load()
		r.want("the rig counts both", logReads > 0 && configReads > 0, true)
		wait.Pass(58 * time.Minute)
		r.want("attempts and alarms during the wait", r.configReads.Load()-configReads, 0)
		r.want("records", <-waiting, "")
		r.want("another fetch", a.fetch(), "")
		r.want("log reads", r.logReads.Load()-logReads, 0)

		s := r.status()
		r.want("counts", s.Counts, queue.Counts{Waiting: 2, Blocked: 1998})
		r.want("full, backlog", []any{s.WindowFull, s.Backlog}, "[true 2000]")
		hour := time.Hour.Milliseconds()
		r.want("blocker", s.Blockers[1], queue.Blocker{
			Offset: 1, State: queue.Waiting, Blocked: 999, Deliveries: 1, AgeMs: hour, WaitMs: 23*hour - 1,
		})
	})
}

// Pulsar 8292 and 21898.
func TestRetentionFreesKeyAndIsCounted(t *testing.T) {
	retention := func(c *logstore.Config) { c.RetentionMs, c.SegmentMs = time.Hour.Milliseconds(), 1000 }
	testQueue(t, queue.Rules{Ordered: true, TimeHeader: timeHeader}, func(r *rig, a *member) {
		r.append(batch.NewBuilder(), dueIn("k", 24*time.Hour), dueIn("l", 24*time.Hour))
		wait.Pass(50 * time.Minute)
		r.produce("k")
		waiting := a.poll(48 * time.Hour)
		wait.Pass(30 * time.Minute)
		r.want("before retention", len(waiting), 0)
		r.applyRetention()
		r.want("woken by retention", len(waiting), 1)
		r.want("records", <-waiting, "2")
		r.want("deleted", []int64{r.DeletedRecords.Load(), r.status().Deleted}, "[2 2]")
		r.want("saved start", r.store.state().Start, 2)
		r.want("due time", r.status().NextDueMs, 0)
	}, retention)
}

func TestCacheDeliversNoTrimmedRecord(t *testing.T) {
	testQueue(t, byKey(), func(r *rig, a *member) {
		r.produce("k l m n")
		a.maxRecords = 1
		r.want("first", a.fetch(), "0")
		_, err := r.replica.DeleteRecordsBefore(3)
		r.must(err)
		r.want("after DeleteRecords", a.fetch(), "3")
		a.acknowledge(share.Accept, 0, 3)
		r.want("saved start", r.store.state().Start, 4)
	})
}

func compacted(c *logstore.Config) { c.Compact, c.Delete, c.SegmentMs = true, false, 1000 }

func TestCompactionFreesKeyAndTimer(t *testing.T) {
	testQueue(t, queue.Rules{Ordered: true, TimeHeader: timeHeader}, func(r *rig, a *member) {
		r.append(batch.NewBuilder(), dueIn("k", time.Hour), keyed("l"), keyed("k"), keyed("l"))
		wait.Pass(2 * time.Second)
		r.append(batch.NewBuilder(), dueIn("active segment", 2*time.Hour))
		r.want("before compaction", a.fetch(), "1")
		r.compact()
		r.want("a removed record blocks its key while a member has it", a.fetch(), "2")
		a.acknowledge(share.Release, 1)
		r.want("a removed record is not delivered again", a.fetch(), "3")
		r.want("waiting", r.status().Waiting, 1)
	}, compacted)
}

// Another replica may still have a record that compaction has removed here.
func TestMissingRecordIsSavedBeforeItsSuccessor(t *testing.T) {
	testQueue(t, byKey(), func(r *rig, a *member) {
		r.produce("k k")
		wait.Pass(2 * time.Second)
		r.produce("l")
		r.compact()
		r.store.pause()
		r.want("before the write", a.fetch(), "")
		r.store.resume()
		r.want("after the write", a.fetch(), "1 2")
	}, compacted)
}

func TestMarkersAndAbortedRecordsBlockNothing(t *testing.T) {
	for readCommitted, want := range map[bool]string{true: "2 4", false: "0 4"} {
		testQueue(t, byKey(), func(r *rig, a *member) {
			r.configure(func(c *Config) { c.ReadCommitted = readCommitted })
			a.fetch()
			r.transaction(false, keyed("k"))
			r.transaction(true, keyed("k"))
			r.transaction(true, keyed("l"))
			r.store.pause()
			r.want("records", a.fetch(), want)
			r.store.resume()
		})
	}
}

// Pulsar 23200.
func TestMillionFinishedRecordsBehindAStuckOne(t *testing.T) {
	const batches, perBatch = 1000, 1000
	testQueue(t, queue.Rules{Ordered: true, Backoff: time.Hour}, func(r *rig, a *member) {
		r.produce("stuck")
		a.acknowledge(share.Release, a.fetch().offsets()...)
		a.maxRecords = perBatch
		keys := numbered(0, perBatch-1) + "stuck"
		results := bytes.Repeat([]byte{byte(share.Accept), byte(share.Reject), byte(share.Gap)}, perBatch/3)
		types := make([]int8, len(results))
		for i, result := range results {
			types[i] = int8(result)
		}
		for range batches {
			r.produce(keys)
			got := a.fetch().offsets()
			r.want("records", len(got), perBatch-1)
			a.send([]share.Acknowledgement{{First: got[0], Last: got[len(got)-1], Types: types}})
		}
		r.want("stored ranges", len(r.store.state().Batches), 1+batches)
		if used := r.QueueMemory(); used > 2<<20 {
			r.t.Errorf("the queue uses %d bytes for %d records", used, 1+batches)
		}

		r.failOver()
		a = r.join("a")
		a.wantAfter(time.Hour, "0x2")
		r.want("blocked", r.status().Blocked, batches)
		a.acknowledge(share.Accept, 0)
		r.want("successor", a.fetch(), perBatch)
	})
}

func TestRemovingSettingsFromAWideWindow(t *testing.T) {
	for _, newLeader := range []bool{false, true} {
		testQueue(t, queue.Rules{Ordered: true, Backoff: time.Hour}, func(r *rig, a *member) {
			r.configure(func(c *Config) { c.MaxRecords = 100 })
			r.produce("stuck")
			a.acknowledge(share.Release, a.fetch().offsets()...)
			unfinished := []int64{0}
			for i := range int64(50) {
				r.produce(numbered(0, 39) + "stuck")
				unfinished = append(unfinished, 40*(i+1))
				a.acknowledge(share.Accept, a.fetch().offsets()...)
			}
			r.produce("new")
			unfinished = append(unfinished, 2001)

			r.configure(func(c *Config) { c.Queue = queue.Rules{} })
			if newLeader {
				r.failOver()
				a = r.join("a")
			}
			var delivered []int64
			for got := a.fetch().offsets(); len(got) > 0; got = a.fetch().offsets() {
				delivered = append(delivered, got...)
				a.acknowledge(share.Accept, got...)
			}
			r.want("delivered", delivered, unfinished)
			r.want("queue memory", r.QueueMemory(), 0)
		})
	}
}

func TestChangingSettingsKeepsLocks(t *testing.T) {
	testQueue(t, queue.Rules{}, func(r *rig, a *member) {
		r.produce("k l")
		r.want("without settings", a.fetch(), "0 1")
		r.configure(func(c *Config) { c.Queue = queue.Rules{Delay: time.Minute} })
		r.produce("m")
		r.want("with a delay", a.fetch(), "")
		a.acknowledge(share.Accept, 0, 1)
		r.configure(func(c *Config) { c.Queue.Delay = time.Second })
		a.wantAfter(time.Second-time.Nanosecond, "2")
	})
}

func TestNewSettingsApplyToAWaitingFetch(t *testing.T) {
	testQueue(t, queue.Rules{}, func(r *rig, a *member) {
		start := time.Now()
		waiting := a.poll(time.Hour)
		synctest.Wait()
		r.configure(func(c *Config) { c.Queue = queue.Rules{Delay: time.Minute} })
		r.produce("k")
		got := <-waiting
		r.want("records and wait", []any{got, got.at.Sub(start)}, "[0 1m0s]")
	})
}

func TestOrdinaryFetchLooksUpNoSettings(t *testing.T) {
	testQueue(t, queue.Rules{}, func(r *rig, a *member) {
		a.fetch() // loads the state
		r.produce("k")
		before := r.configReads.Load()
		f := a.newFetch(time.Second)
		f.Try()
		r.want("records", a.decode(&f.Results[0]), "0")
		r.want("lookups", r.configReads.Load()-before, 0)
	})
}

// Pulsar 25996 and 10169.
func TestEachRecordIsDeliveredAtItsDueTime(t *testing.T) {
	testQueue(t, queue.Rules{TimeHeader: timeHeader}, func(r *rig, a *member) {
		seconds := rand.New(rand.NewPCG(1, 2)).Perm(50)
		for _, s := range seconds {
			r.append(batch.NewBuilder(), dueIn("k", time.Duration(s+1)*time.Second))
		}
		for s := range seconds {
			offset := int64(slices.Index(seconds, s))
			a.wantAfter(time.Second, fmt.Sprint(offset))
			a.acknowledge(share.Accept, offset)
		}
	})
}

func TestWaitingRecordBlocksItsKey(t *testing.T) {
	testQueue(t, queue.Rules{Ordered: true, TimeHeader: timeHeader}, func(r *rig, a *member) {
		r.append(batch.NewBuilder(), dueIn("k", time.Minute), keyed("k"), dueIn("k", time.Hour))
		a.wantAfter(time.Minute, "0")
		a.acknowledge(share.Accept, 0)
		a.wantAfter(0, "1")
		waiting := r.join("b").poll(2 * time.Hour)
		synctest.Wait()
		a.acknowledge(share.Accept, 1)
		wait.Pass(59 * time.Minute)
		r.want("woken at the successor's due time", len(waiting), 1)
		r.want("records", <-waiting, "2")
	})
}

func TestFixedDelayDoesNotLimitThroughput(t *testing.T) {
	const delay, seconds, perSecond = time.Minute, 90, 200
	testQueue(t, queue.Rules{Delay: delay}, func(r *rig, a *member) {
		r.configure(func(c *Config) { c.MaxRecords = 100 })
		delivered := 0
		start := time.Now()
		for second := range seconds + 60 {
			wait.Pass(time.Until(start.Add(time.Duration(second) * time.Second)))
			if second < seconds {
				r.produce(numbered(0, perSecond))
			}
			for got := a.fetch(); len(got.records) > 0; got = a.fetch() {
				for _, d := range got.records {
					r.want("delay in ms", got.at.UnixMilli()-d.Timestamp, delay.Milliseconds())
				}
				delivered += len(got.records)
				a.acknowledge(share.Accept, got.offsets()...)
			}
		}
		r.want("delivered", delivered, seconds*perSecond)
	})
}

func TestInvalidTimesAreCountedAndDoNotWait(t *testing.T) {
	testQueue(t, queue.Rules{TimeHeader: timeHeader}, func(r *rig, a *member) {
		r.append(batch.NewBuilder(), dueIn("k", queue.Horizon+time.Hour), dueIn("k", queue.MaxDelay))
		r.want("beyond the horizon", a.fetch(), "0")
		a.acknowledge(share.Accept, 0)
		r.want("invalid times", []int64{r.InvalidTimes.Load(), r.status().InvalidTimes}, "[1 1]")
		wait.Pass(queue.MaxDelay/2 - time.Duration(time.Now().Nanosecond()))
		r.failOver()
		r.join("a").wantAfter(queue.MaxDelay/2, "1")
	})
}

func TestClockJumps(t *testing.T) {
	testQueue(t, queue.Rules{Backoff: time.Minute, TimeHeader: timeHeader}, func(r *rig, _ *member) {
		var jump atomic.Int64
		r.options.Now = func() time.Time { return clocktest.Jumped(time.Now(), time.Duration(jump.Load())) }
		r.failOver()
		a := r.join("a")
		r.append(batch.NewBuilder(), keyed("k"), dueIn("l", time.Hour), dueIn("m", 3*time.Hour))
		r.want("first", a.fetch(), "0")
		a.acknowledge(share.Release, 0)

		jump.Store(int64(2 * time.Hour))
		r.want("a due time follows the wall clock, and a backoff does not", a.fetch(), "1")
		a.acknowledge(share.Accept, 1)
		jump.Store(int64(-time.Hour))
		wait.Pass(time.Minute)
		r.want("the backoff ends on time", a.fetch(), "0x2")
		a.acknowledge(share.Accept, 0)
		wait.Pass(3 * time.Hour)
		r.want("never early by the wall clock", a.fetch(), "")
		wait.Pass(time.Hour)
		r.want("due", a.fetch(), "2")
	})
}

func TestFreeKeysAreShared(t *testing.T) {
	testQueue(t, byKey(), func(r *rig, a *member) {
		b, c := r.join("b"), r.join("c")
		for _, m := range r.members {
			m.fetch()
		}
		r.produce(numbered(0, 9))
		r.want("a third of the keys", a.fetch(), "0 1 2")
		c.leave()
		r.want("half of the rest", b.fetch(), "3 4 5")
	})
}

// franz-go sends its acknowledgements only after the fetch that it has started ahead.
func TestFetchOfABusyMemberIsShort(t *testing.T) {
	testQueue(t, byKey(), func(r *rig, a *member) {
		r.produce("k k")
		a.fetch()
		a.wantAfter(2*time.Millisecond, "")
		wait.Pass(98 * time.Millisecond)
		a.wantAfter(50*time.Millisecond, "")

		idle := r.join("b").poll(time.Hour)
		busy := a.poll(time.Hour)
		synctest.Wait()
		r.produce("l")
		r.want("the idle member", <-idle, "2")
		r.want("the busy member", <-busy, "")
	})
}

func TestQueueIgnoresMinBytes(t *testing.T) {
	testQueue(t, byKey(), func(r *rig, a *member) {
		r.produce("k k")
		a.minBytes = 1 << 20
		a.wantAfter(0, "0")
	})
}

// compat/queues covers zstd, whose pooled decoders must not pass to another bubble.
func TestResponseHasOnlyAcquiredRecords(t *testing.T) {
	for _, codec := range []batch.Codec{batch.None, batch.Gzip, batch.Snappy, batch.LZ4} {
		testQueue(t, byKey(), func(r *rig, a *member) {
			tombstone := dueIn("l", time.Hour)
			tombstone.Value = nil
			tombstone.Timestamp -= 7
			b := batch.NewBuilder()
			b.Codec = codec
			r.append(b, keyed("k"), keyed("k"), tombstone)
			got := a.fetch()
			r.want("records in the response", batch.Batch(got.batches).Count(), 2)
			tombstone.Offset = 2
			r.want("record", fmt.Sprintf("%#v", got.records[1].Record), fmt.Sprintf("%#v", tombstone))
		})
	}
}

// A small compressed batch can expand beyond the limits of a chunk and of a response.
func TestLargeCompressedBatch(t *testing.T) {
	testQueue(t, byKey(), func(r *rig, a *member) {
		const records = 30
		b := batch.NewBuilder()
		b.Codec = batch.Gzip
		for i := range records {
			record := keyed(fmt.Sprint(i))
			record.Value = make([]byte, 300<<10)
			if i == 20 {
				record.Value = make([]byte, 5<<20)
			}
			b.Add(record)
		}
		r.append(b)
		for next := int64(0); next < records; {
			got := a.fetch()
			if len(got.records) == 0 || len(got.batches) > maxQueueResponseBytes {
				r.t.Fatalf("got %d records in %d bytes at offset %d", len(got.records), len(got.batches), next)
			}
			for _, offset := range got.offsets() {
				r.want("offset", offset, next)
				next++
			}
		}
	})
}

// Parallel Consumer 832.
func TestMemoryIsBoundedAcrossGroups(t *testing.T) {
	const limit, groups = 4 << 20, 20
	testQueue(t, byKey(), func(r *rig, _ *member) {
		r.options.QueueMemoryBytes = limit
		r.failOver()
		record := keyed("k")
		record.Value = make([]byte, 1<<10)
		for range 100 {
			r.append(batch.NewBuilder(), slices.Repeat([]batch.Record{record}, 50)...)
		}
		before := heaptest.Live()
		for i := range groups {
			m := r.joinGroup(fmt.Sprint("group", i), "a")
			r.want("first", m.fetch(), "0")
			r.want("blocked", m.fetch(), "")
		}
		bound := int64(limit + groups*queue.MinWindow*queue.RecordBytes)
		if counted, live := r.QueueMemory(), heaptest.Live()-before; counted > bound || live > bound {
			r.t.Errorf("the queues count %d bytes and use %d, want at most %d", counted, live, bound)
		}
		for _, m := range r.members {
			m.acknowledge(share.Accept, 0)
			r.want("an evicted record", m.fetch(), "1")
			m.leave()
		}
		r.want("memory without members", r.QueueMemory(), 0)
	})
}
