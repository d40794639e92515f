package api

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/replica"
	"blumfeld/broker/share"
	"blumfeld/broker/share/leader"
	"blumfeld/controller"
	"blumfeld/integration/wait"
	"blumfeld/protocol/batch"
)

func TestShareFetch(t *testing.T) {
	f := newShareFixture(t)
	topic := f.topic("t", 1).ID
	f.append("t", 0, 1, 2, 3)
	f.append("t", 0, 4, 5)
	a, b := f.member("g", "a"), f.member("g", "b")
	equal(t, "the first response has all records", short(a.fetch(topic, 0)), "0: 0-4 x1 (5 records)")
	b.maxWait = 0
	equal(t, "nothing is left for another member, but the first response names the partition", short(b.fetch(topic, 0)), "0:")
	equal(t, "later responses name only partitions with records", short(b.fetch(topic)), "")

	equal(t, "acknowledge", a.acknowledge(topic, 0, 2, share.Accept).Topics[0].Partitions[0].ErrorCode, 0)
	equal(t, "saved start", f.states.Start(share.Key{Group: "g", TopicID: topic}), 3)
	a.acknowledge(topic, 3, 4, share.Release)
	b.maxRecords, b.exact = 1, true
	equal(t, "a response has only the batches with new records", short(b.fetch(topic)), "0: 3-3 x2 (2 records)")

	equal(t, "another group gets the records too", short(f.member("other", "a").fetch(topic, 0)), "0: 0-4 x1 (5 records)")
}

// A member reads two partitions, and each response has room for one record. Both partitions must take turns, even if the member sends another
// request between two fetches: an acknowledgement, or a fetch that only renews locks.
func TestShareFetchTakesTurns(t *testing.T) {
	f := newShareFixture(t)
	topic := f.topic("t", 2).ID
	for range 3 {
		f.append("t", 0, 1)
		f.append("t", 1, 1)
	}
	between := map[string]func(*shareMember){
		"nothing":     func(*shareMember) {},
		"acknowledge": func(m *shareMember) { m.acknowledge(topic, 0, 0, share.Accept) },
		"renew": func(m *shareMember) {
			r := m.request()
			r.IsRenewAck, r.MaxWaitMillis, r.MinBytes, r.MaxBytes, r.MaxRecords = true, 0, 0, 0, 0
			equal(t, "renew", m.send(r).ErrorCode, 0)
		},
	}
	for name, request := range between {
		m := f.member(name, "m")
		m.maxRecords = 1
		for p := range int32(2) { // now the states of both partitions are loaded
			m.fetch(topic, p)
			m.epoch = leader.InitialEpoch
		}
		got := short(m.fetch(topic, 0, 1))
		for range 3 {
			request(m)
			got += ", " + short(m.fetch(topic))
		}
		equal(t, name, got, "0: 1-1 x1 (1 records); 1:, 1: 1-1 x1 (1 records), 0: 2-2 x1 (1 records), 1: 2-2 x1 (1 records)")
	}
}

// A ShareFetch request can acknowledge records.
func TestShareFetchAcknowledges(t *testing.T) {
	f := newShareFixture(t)
	topic := f.topic("t", 1).ID
	f.append("t", 0, 1, 2, 3)
	f.append("t", 0, 4)
	m := f.member("g", "m")
	m.maxRecords = 1
	equal(t, "first", short(m.fetch(topic, 0)), "0: 0-2 x1 (3 records)")
	r := m.request()
	acknowledge := func(first, last int64) {
		r.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: topic, Partitions: []kmsg.ShareFetchRequestTopicPartition{{
			AcknowledgementBatches: []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{{FirstOffset: first, LastOffset: last, AcknowledgeTypes: []int8{share.Accept}}},
		}}}}
	}
	acknowledge(0, 2)
	equal(t, "acknowledge and fetch", short(m.send(r)), "0: 3-3 x1 (1 records)")
	equal(t, "saved start", f.states.Start(share.Key{Group: "g", TopicID: topic}), 3)
	r = m.request()
	r.MaxWaitMillis = 0
	acknowledge(0, 9)
	equal(t, "an error in the acknowledgement", short(m.send(r)), "0: ack e42")
	r = m.request()
	r.ShareSessionEpoch = -1
	acknowledge(3, 3)
	equal(t, "the last request", short(m.send(r)), "0:")
	equal(t, "saved start", f.states.Start(share.Key{Group: "g", TopicID: topic}), 4)
	equal(t, "the session has ended", short(m.fetch(topic)), "e122")
}

// An administrator resets the offsets of the group. Then the share coordinator refuses the acknowledgements that the leader wants to save. The
// message of the error must be Kafka's, because clients log it.
func TestShareAcknowledgeIsRefused(t *testing.T) {
	f := newShareFixture(t)
	topic := f.topic("t", 1).ID
	f.append("t", 0, 1, 2, 3)
	m := f.member("g", "m")
	m.fetch(topic, 0)
	equal(t, "before the change", m.acknowledge(topic, 2, 2, share.Accept).Topics[0].Partitions[0].ErrorCode, 0)
	f.states.Reset(share.Key{Group: "g", TopicID: topic}, 1)
	p := m.acknowledge(topic, 0, 0, share.Accept).Topics[0].Partitions[0]
	equal(t, "error code", p.ErrorCode, kerr.NotLeaderForPartition.Code)
	equal(t, "message", text(p.ErrorMessage), "Error in write state RPC. "+kerr.FencedStateEpoch.Description)
}

// A request can have partitions without acknowledgements. Kafka's response contains such a partition only if the request acknowledges records
// of another partition. A partition that does not exist always gets an error.
func TestShareAcknowledgeWithoutBatches(t *testing.T) {
	f := newShareFixture(t)
	topic := f.topic("t", 2).ID
	f.append("t", 0, 1, 2, 3)
	m := f.member("g", "m")
	m.fetch(topic, 0)
	acknowledge := func(batches ...kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch) (got string) {
		r := kmsg.NewPtrShareAcknowledgeRequest()
		r.Version, r.GroupID, r.MemberID, r.ShareSessionEpoch = 2, &m.group, &m.id, m.epoch
		r.Topics = []kmsg.ShareAcknowledgeRequestTopic{
			{TopicID: topic, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{Partition: 0, AcknowledgementBatches: batches}, {Partition: 1}, {Partition: 2}}},
			{TopicID: [16]byte{9}, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{Partition: 0}}},
		}
		m.epoch++
		for _, t := range f.send(r).(*kmsg.ShareAcknowledgeResponse).Topics {
			for _, p := range t.Partitions {
				got += fmt.Sprintf("%d: e%d; ", p.Partition, p.ErrorCode)
			}
		}
		return got
	}
	type batch = kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch
	equal(t, "nothing", acknowledge(), "2: e3; 0: e100; ")
	equal(t, "an invalid batch", acknowledge(batch{FirstOffset: 1}), "0: e42; 2: e3; 0: e100; ")
	equal(t, "a record", acknowledge(batch{AcknowledgeTypes: []int8{share.Accept}}), "0: e0; 1: e0; 2: e3; 0: e100; ")
}

func TestShareFetchInUnknownAcquireMode(t *testing.T) {
	f := newShareFixture(t)
	f.topic("t", 1)
	r := f.member("g", "m").request()
	r.ShareAcquireMode = 2
	equal(t, "error code", f.member("g", "m").send(r).ErrorCode, kerr.InvalidRequest.Code)
}

func TestShareSessions(t *testing.T) {
	f := newShareFixture(t)
	topic := f.topic("t", 1).ID
	f.append("t", 0, 1)
	m := f.member("g", "m")
	m.epoch = 1
	equal(t, "without a session", short(m.fetch(topic, 0)), "e122")
	m.epoch = 0
	m.fetch(topic, 0)
	m.epoch = 7
	equal(t, "wrong epoch", short(m.fetch(topic)), "e123")
	m.epoch, m.maxWait = 0, 0
	equal(t, "a new session of the same member does not release the records", short(m.fetch(topic, 0)), "0:")
	equal(t, "acknowledge in the new session", m.acknowledge(topic, 0, 0, share.Release).Topics[0].Partitions[0].ErrorCode, 0)

	for _, r := range []func(*kmsg.ShareFetchRequest){
		func(r *kmsg.ShareFetchRequest) { r.GroupID = nil },
		func(r *kmsg.ShareFetchRequest) { r.MemberID = kmsg.StringPtr("") },
		func(r *kmsg.ShareFetchRequest) { r.IsRenewAck, r.MaxBytes = true, 1 },
	} {
		in := m.request()
		r(in)
		equal(t, "invalid request", m.send(in).ErrorCode, kerr.InvalidRequest.Code)
	}
	for i := range 5 {
		other := f.member("g", string(rune('a'+i)))
		other.maxWait = 0
		if got := short(other.fetch(topic, 0)); i == 4 {
			equal(t, "too many sessions", got, "e133")
		}
	}
}

// The request of a client can overtake the end of the session on its previous connection.
func TestShareFetchWaitsForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newShareFixture(t)
		topic := f.topic("t", 1).ID
		var last *shareMember
		for _, id := range []string{"a", "b", "c", "d", "e"} {
			last = f.member("g", id)
			last.fetch(topic, 0)
		}
		began := time.Now()
		equal(t, "without room", short(f.member("g", "f").fetch(topic, 0)), "e133")
		equal(t, "time until the refusal", time.Since(began), time.Minute)

		f.append("t", 0, 1)
		got := make(chan string)
		go func() { got <- short(f.member("g", "f").fetch(topic, 0)) }()
		synctest.Wait()
		last.disconnect()
		equal(t, "after the end of a session", <-got, "0: 0-0 x1 (1 records)")
	})
}

// A member waits until there are records: new ones, or records that another member releases.
func TestShareFetchWaits(t *testing.T) {
	f := newShareFixture(t)
	topic := f.topic("t", 1).ID
	a, b := f.member("g", "a"), f.member("g", "b")
	fetch := func(m *shareMember, partitions ...int32) <-chan string {
		got := make(chan string, 1)
		go func() { got <- short(m.fetch(topic, partitions...)) }()
		return got
	}
	first := fetch(a, 0)
	f.append("t", 0, 1, 2)
	equal(t, "new records", <-first, "0: 0-1 x1 (2 records)")
	second := fetch(b, 0)
	a.acknowledge(topic, 1, 1, share.Release)
	equal(t, "a released record", <-second, "0: 1-1 x2 (2 records)")
	second = fetch(b)
	a.disconnect()
	equal(t, "a record of a member that has gone", <-second, "0: 0-0 x2 (2 records)")
}

// A request can still wait for records when the session of its member ends. If it then gets records, they must go to other members
// immediately.
func TestShareFetchAfterEndOfSession(t *testing.T) {
	f := newShareFixture(t)
	f.configure(func(c *leader.Config) { c.Lock = time.Hour })
	topic := f.topic("t", 1).ID
	f.append("t", 0, 1)
	a, b := f.member("g", "a"), f.member("g", "b")
	equal(t, "first", short(a.fetch(topic, 0)), "0: 0-0 x1 (1 records)")
	b.maxWait = 0
	equal(t, "another member", short(b.fetch(topic, 0)), "0:")
	b.maxWait = time.Minute
	waiting := shareFetch(t.Context(), f.Deps, f.request(a.request()))
	a.epoch = leader.FinalEpoch
	equal(t, "acknowledge and end the session", a.acknowledge(topic, 0, 0, share.Accept).ErrorCode, 0)
	f.append("t", 0, 2)
	f.records(waiting.Wait(t.Context()))
	equal(t, "the other member", short(b.fetch(topic)), "0: 1-1 x2 (1 records)")
}

// If a connection fails, perhaps it never calls the function Wait of a Reply. Then the member must not have got records for this response.
func TestShareFetchWithoutResponse(t *testing.T) {
	f := newShareFixture(t)
	end := make(chan struct{})
	defer close(end)
	f.states.Before = func(_ share.Key, c share.Changes) error {
		if c.Start > 0 { // the write of the acknowledgement
			<-end
		}
		return nil
	}
	f.configure(func(c *leader.Config) { c.Lock = time.Hour })
	topic := f.topic("t", 1).ID
	f.append("t", 0, 1)
	f.append("t", 0, 2)
	a, b := f.member("g", "a"), f.member("g", "b")
	a.maxRecords = 1
	equal(t, "first", short(a.fetch(topic, 0)), "0: 0-0 x1 (1 records)")
	r := a.request()
	r.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: topic, Partitions: []kmsg.ShareFetchRequestTopicPartition{{
		AcknowledgementBatches: []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{{AcknowledgeTypes: []int8{share.Accept}}},
	}}}}
	if reply := shareFetch(t.Context(), f.Deps, f.request(r)); reply.Wait == nil {
		t.Fatal("the response does not wait until the acknowledgement is saved")
	}
	equal(t, "another member", short(b.fetch(topic, 0)), "0: 1-1 x1 (1 records)")
}

// In each leader epoch, the leader loads the state of the share partition again. Members must not get acknowledged records again.
func TestShareFetchAfterChangeOfLeader(t *testing.T) {
	f := newShareFixture(t)
	topic := f.topic("t", 1).ID
	f.append("t", 0, 1)
	f.append("t", 0, 2)
	f.append("t", 0, 3)
	m := f.member("g", "m")
	m.fetch(topic, 0)
	m.acknowledge(topic, 0, 0, share.Accept)
	m.acknowledge(topic, 2, 2, share.Accept)
	_, revision, err := f.Controller.ReelectLeaders(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Partitions.Await(t.Context(), revision); err != nil {
		t.Fatal(err)
	}
	equal(t, "an acknowledgement for the old leader", m.acknowledge(topic, 1, 1, share.Accept).Topics[0].Partitions[0].ErrorCode, kerr.NotLeaderForPartition.Code)
	equal(t, "the new leader", short(m.fetch(topic)), "0: 1-1 x1 (1 records)")
}

// A member loses its records when their locks end.
func TestShareLocksEnd(t *testing.T) {
	f := newShareFixture(t)
	f.configure(func(c *leader.Config) { c.Lock = 30 * time.Millisecond })
	topic := f.topic("t", 1).ID
	f.append("t", 0, 1)
	a, b := f.member("g", "a"), f.member("g", "b")
	equal(t, "first", short(a.fetch(topic, 0)), "0: 0-0 x1 (1 records)")
	f.configure(func(c *leader.Config) { c.Lock = time.Hour }) // member b must still have the record when a acknowledges it
	equal(t, "after the end of the lock", short(b.fetch(topic, 0)), "0: 0-0 x2 (1 records)")
	equal(t, "a late acknowledgement", text(a.acknowledge(topic, 0, 0, share.Accept).Topics[0].Partitions[0].ErrorMessage), "Member is not the owner of batch record")
}

// The isolation level of the group decides whether members get the records of aborted transactions.
func TestShareFetchIsolation(t *testing.T) {
	f := newShareFixture(t)
	topic := f.topic("t", 1).ID
	p, now := f.partition("t", 0), time.Now().UnixMilli()
	f.append("t", 0, now)
	for i, commit := range []bool{false, true} {
		b := batch.NewBuilder()
		b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = 7, int16(i), 0, true
		b.Add(batch.Record{Timestamp: now, Value: []byte("v")})
		v, _, err := p.BeginVerification(7, int16(i), 0, true)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := p.Append(b.Build(), -1, v); err != nil {
			t.Fatal(err)
		}
		if _, err := p.AppendMarker(replica.Marker{ProducerID: 7, Epoch: int16(i + 1), Commit: commit, TransactionVersion: 2}, -1); err != nil {
			t.Fatal(err)
		}
	}
	f.append("t", 0, now)
	equal(t, "read_uncommitted", short(f.member("uncommitted", "m").fetch(topic, 0)), "0: 0-5 x1 (6 records)")
	f.configure(func(c *leader.Config) { c.ReadCommitted = true })
	m := f.member("committed", "m")
	equal(t, "read_committed", short(m.fetch(topic, 0)), "0: 0-0 x1 2-5 x1 (6 records)")
	m.acknowledge(topic, 0, 0, share.Accept)
	equal(t, "the group does not need the aborted record", f.states.Start(share.Key{Group: "committed", TopicID: topic}), 2)
}

// The group skips records that the log has deleted. When the topic is deleted, a member that waits for records gets an error.
func TestShareFetchDeletedRecords(t *testing.T) {
	f := newShareFixture(t)
	topic := f.topic("t", 1).ID
	f.append("t", 0, 1)
	f.append("t", 0, 2)
	f.append("t", 0, 3)
	m := f.member("g", "m")
	m.maxRecords = 1
	equal(t, "first", short(m.fetch(topic, 0)), "0: 0-0 x1 (1 records)")
	if _, err := f.partition("t", 0).Log().DeleteRecordsBefore(2); err != nil {
		t.Fatal(err)
	}
	equal(t, "the first record that the log still has", short(m.fetch(topic)), "0: 2-2 x1 (1 records)")
	equal(t, "acknowledge a deleted record", m.acknowledge(topic, 0, 0, share.Accept).Topics[0].Partitions[0].ErrorCode, 0)

	got := make(chan string, 1)
	go func() { got <- short(m.fetch(topic)) }()
	if _, revision := f.Controller.DeleteTopics(t.Context(), []controller.TopicRef{{Name: "t"}}); revision == 0 {
		t.Fatal("the topic was not deleted")
	}
	// UNKNOWN_TOPIC_ID, or UNKNOWN_TOPIC_OR_PARTITION if the request arrives in the middle of the deletion
	if text := <-got; text != "0: e100" && text != "0: e3" {
		t.Errorf("deleted topic: got %s, want 0: e100 or 0: e3", text)
	}
}

// TestShareFetchFromCutOffLeader releases a record at a leader that is cut off from the other brokers. Perhaps a member has already accepted this
// record at a new leader. So the old leader must not deliver it again.
func TestShareFetchFromCutOffLeader(t *testing.T) {
	f := newShareFixture(t)
	topic, brokers := f.replicated(2)
	f.append("t", 0, 1)
	ask[*kmsg.FetchResponse](f.fixture, followerFetch(topic, 2, brokers[2].Epoch, 1)) // commits the record
	m := f.member("g", "m")
	equal(t, "first", short(m.fetch(topic.ID, 0)), "0: 0-0 x1 (1 records)")
	equal(t, "release", m.acknowledge(topic.ID, 0, 0, share.Release).Topics[0].Partitions[0].ErrorCode, 0)
	f.forgotten.Store(true)
	equal(t, "cut off", short(m.fetch(topic.ID)), "0: e6")
	f.forgotten.Store(false)
	equal(t, "not cut off any more", short(m.fetch(topic.ID)), "0: 0-0 x2 (1 records)")
}

// A new group begins at the end of the log, at its start, or at the first record after a given time. The leader saves this offset immediately,
// so that the next leader uses it too.
func TestShareAutoOffsetReset(t *testing.T) {
	f := newShareFixture(t)
	topic := f.topic("t", 1).ID
	for hours := range 3 {
		f.append("t", 0, time.Now().Add(time.Duration(hours-3)*time.Hour).UnixMilli())
	}
	saved := map[string]chan int64{"latest": make(chan int64, 1), "earliest": make(chan int64, 1), "by_duration": make(chan int64, 1)}
	f.states.Before = func(k share.Key, c share.Changes) error {
		select {
		case saved[k.Group] <- c.Start:
		default: // the test needs only the start of the first write
		}
		return nil
	}
	check := func(group string, reset leader.Reset, want int64) {
		f.configure(func(c *leader.Config) { c.Reset = reset })
		m, done := f.member(group, "m"), make(chan string)
		go func() { done <- short(m.fetch(topic, 0)) }()
		equal(t, group, <-saved[group], want)
		m.disconnect()
		<-done
	}
	check("latest", leader.Reset{}, 3)
	check("earliest", leader.Reset{Earliest: true}, 0)
	check("by_duration", leader.Reset{Back: 150 * time.Minute}, 1)
}

// The metrics count only acknowledgements that are saved.
func TestAcknowledgementIsNotSaved(t *testing.T) {
	f := newShareFixture(t)
	f.states.Before = func(_ share.Key, c share.Changes) error {
		if c.Start > 0 {
			return kerr.FencedStateEpoch
		}
		return nil
	}
	topic := f.topic("t", 1).ID
	f.append("t", 0, 1, 2, 3)
	m := f.member("g", "m")
	equal(t, "fetch", short(m.fetch(topic, 0)), "0: 0-2 x1 (3 records)")
	equal(t, "error", m.acknowledge(topic, 0, 2, share.Accept).Topics[0].Partitions[0].ErrorCode, kerr.NotLeaderForPartition.Code)
	equal(t, "records after the failure", f.Shares.Acknowledged[share.Accept].Load(), 0)
}

// An administrator resets the offsets of a group while its share partitions are in memory. An acknowledgement from before the reset must fail.
// Then the members get the records from the new offset on.
func TestShareStateIsReset(t *testing.T) {
	f := newShareFixture(t)
	topic := f.topic("t", 1).ID
	f.append("t", 0, 1, 2, 3)
	m := f.member("g", "m")
	m.fetch(topic, 0)
	// After the reset, this write would fail.
	wait.Until(t, "the leader has saved the first offset", func() bool { return f.states.Writes() > 0 })
	f.states.Reset(share.Key{Group: "g", TopicID: topic}, 1)
	equal(t, "an acknowledgement for the old state", m.acknowledge(topic, 0, 0, share.Accept).Topics[0].Partitions[0].ErrorCode, kerr.NotLeaderForPartition.Code)
	equal(t, "the new state", short(m.fetch(topic)), "0: 1-2 x1 (3 records)")
}

// An administrator resets the offsets of a group while the leader has the old state in memory. There is no acknowledgement that could fail. A member that
// begins to read the partition must get the records from the new offset on. The other member continues without an error.
func TestShareMemberJoinsAfterReset(t *testing.T) {
	f := newShareFixture(t)
	topic := f.topic("t", 1).ID
	f.append("t", 0, 1, 2, 3)
	a, b := f.member("g", "a"), f.member("g", "b")
	a.fetch(topic, 0)
	equal(t, "acknowledge", a.acknowledge(topic, 0, 2, share.Accept).Topics[0].Partitions[0].ErrorCode, 0)
	f.states.Reset(share.Key{Group: "g", TopicID: topic}, 1)
	equal(t, "the new member", short(b.fetch(topic, 0)), "0: 1-2 x1 (3 records)")
	a.maxWait = 0
	equal(t, "the old member", short(a.fetch(topic)), "")
}
