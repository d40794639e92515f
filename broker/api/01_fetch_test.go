package api

import (
	"context"
	"fmt"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/replica"
	"blumfeld/controller"
	"blumfeld/protocol/batch"
)

// fetchOf returns a full request without a session for partition 0 of the topic.
func fetchOf(topic string, id [16]byte, version int16, offset int64) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MinBytes, req.MaxBytes, req.SessionEpoch = version, 1, 1<<20, finalEpoch
	t := kmsg.NewFetchRequestTopic()
	t.Topic, t.TopicID = topic, id
	t.Partitions = append(t.Partitions, fetchPart(0, offset))
	req.Topics = append(req.Topics, t)
	return req
}

func fetchPart(partition int32, offset int64) kmsg.FetchRequestTopicPartition {
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, offset, 1<<20
	return p
}

// fetchReply runs the handler, and then the function Wait of its reply. It does not
// encode the response, so the records are still slices of the log.
func (f *fixture) fetchReply(ctx context.Context, req *kmsg.FetchRequest) Reply {
	f.Helper()
	r := f.request(req)
	r.Access = f.AccessOf(f.sender, f.host)
	reply := fetch(ctx, f.Deps, r)
	for reply.Wait != nil {
		reply = reply.Wait(ctx)
	}
	return reply
}

// records returns the record bytes of a reply by topic and partition. It releases the
// slices.
func (f *fixture) records(r Reply) [][][]byte {
	f.Helper()
	out := make([][][]byte, len(r.Records))
	for i, topic := range r.Records {
		for _, s := range topic {
			b, err := s.AppendTo(nil)
			if err != nil {
				f.Fatal(err)
			}
			s.Release()
			out[i] = append(out[i], b)
		}
	}
	return out
}

func TestFetchInEveryVersion(t *testing.T) {
	f := newFixture(t)
	topic := f.topic("t", 1)
	f.append("t", 0, 1, 2, 3)
	f.append("t", 0, 4, 5)
	f.versions(kmsg.NewPtrFetchRequest(), func(version int16) {
		r := f.fetchReply(t.Context(), fetchOf("t", topic.ID, version, 4))
		got := r.Response.(*kmsg.FetchResponse).Topics[0].Partitions[0]
		if got.ErrorCode != 0 || got.HighWatermark != 5 || got.LastStableOffset != 5 || got.LogStartOffset != 0 {
			t.Fatalf("version %d: response %+v, want both high watermark and last stable offset 5, and log start offset 0", version, got)
		}
		// The response has the whole batch that contains the offset.
		b, rest, err := batch.Next(f.records(r)[0][0])
		if err != nil || len(rest) != 0 || b.BaseOffset() != 3 || b.Count() != 2 {
			t.Fatalf("version %d: base offset %d, %d records, %d bytes after the batch, error %v; want base offset 3, 2 records, no more bytes", version, b.BaseOffset(), b.Count(), len(rest), err)
		}
	})
}

func TestFetchErrors(t *testing.T) {
	f := newFixture(t)
	topic := f.topic("t", 1)
	f.append("t", 0, 1, 2, 3)
	epoch := func(current int32) *kmsg.FetchRequest {
		req := fetchOf("t", topic.ID, 12, 0)
		req.Topics[0].Partitions[0].CurrentLeaderEpoch = current
		return req
	}
	for _, tc := range []struct {
		name string
		req  *kmsg.FetchRequest
		want *kerr.Error
	}{
		{"an offset beyond the end", fetchOf("t", topic.ID, 12, 4), kerr.OffsetOutOfRange},
		{"a negative offset", fetchOf("t", topic.ID, 12, -1), kerr.OffsetOutOfRange},
		{"an unknown topic", fetchOf("u", topic.ID, 12, 0), kerr.UnknownTopicOrPartition},
		{"an unknown topic id", fetchOf("", [16]byte{9}, 13, 0), kerr.UnknownTopicID},
		{"a future leader epoch", epoch(7), kerr.UnknownLeaderEpoch},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tc.req.MaxWaitMillis = math.MaxInt32 // a fetch with an error does not wait
			r := f.fetchReply(t.Context(), tc.req)
			got := r.Response.(*kmsg.FetchResponse).Topics[0].Partitions[0]
			if got.ErrorCode != tc.want.Code {
				t.Errorf("error %v, want %v", kerr.ErrorForCode(got.ErrorCode), tc.want)
			}
			if got.HighWatermark != -1 || got.LogStartOffset != -1 {
				t.Errorf("the response has an error, but also offsets: %+v", got)
			}
		})
	}
}

// TestFetchBounds checks KIP-74: the first partition with records returns a batch even
// if it is larger than the limits. The other partitions use the remaining bytes.
func TestFetchBounds(t *testing.T) {
	f := newFixture(t)
	topic := f.topic("t", 3)
	for p := range int32(3) {
		f.append("t", p, 1, 2, 3)
		f.append("t", p, 4, 5, 6)
	}
	// `one` is the size of a batch, in bytes.
	one := len(f.records(f.fetchReply(t.Context(), fetchOf("t", topic.ID, 12, 3)))[0][0])
	// sizes returns the number of batches that the response has from each partition.
	sizes := func(maxBytes, partitionMax int) (out []int) {
		req := fetchOf("t", topic.ID, 12, 0)
		req.Topics[0].Partitions = []kmsg.FetchRequestTopicPartition{fetchPart(0, 0), fetchPart(1, 0), fetchPart(2, 0)}
		req.MaxBytes = int32(maxBytes)
		for i := range req.Topics[0].Partitions {
			req.Topics[0].Partitions[i].PartitionMaxBytes = int32(partitionMax)
		}
		for _, b := range f.records(f.fetchReply(t.Context(), req))[0] {
			out = append(out, len(b)/one)
		}
		return out
	}
	equal(t, "no limit is reached", sizes(1<<20, 1<<20), []int{2, 2, 2})
	equal(t, "both limits are one byte", sizes(1, 1), []int{1, 0, 0})
	equal(t, "max.bytes ends in the second partition", sizes(3*one+10, 1<<20), []int{2, 1, 0})
	equal(t, "max.partition.fetch.bytes of one batch", sizes(1<<20, one), []int{1, 1, 1})
}

// TestFetchWaits checks that a fetch with less than min.bytes ends when an append adds
// enough bytes, or after max.wait.
func TestFetchWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		topic := f.topic("t", 2)
		req := fetchOf("t", topic.ID, 12, 0)
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, fetchPart(1, 0))
		req.MaxWaitMillis = math.MaxInt32
		req.MinBytes = 200 // larger than one batch of this test, smaller than four batches
		reply := fetch(t.Context(), f.Deps, f.request(req))
		if reply.Wait == nil {
			t.Fatal("a fetch from an empty log did not wait")
		}
		done := make(chan Reply)
		go func() { done <- reply.Wait(t.Context()) }()
		for i := range int32(4) {
			f.append("t", i%2, int64(i))
		}
		total := 0
		for _, b := range f.records(<-done)[0] {
			total += len(b)
		}
		if total < 200 {
			t.Fatalf("the response has %d bytes, want at least 200", total)
		}

		req.MinBytes, req.MaxWaitMillis = 1<<20, 20
		before := time.Now()
		f.records(f.fetchReply(t.Context(), req))
		if waited := time.Since(before); waited < 20*time.Millisecond {
			t.Fatalf("the fetch ended after %v, want at least 20 ms", waited)
		}
	})
}

// TestFetchBeyondItsLimitsDoesNotWait checks a fetch that can never reach min.bytes, because of another limit or the end of a
// segment. The broker must return the available records immediately.
func TestFetchBeyondItsLimitsDoesNotWait(t *testing.T) {
	f := newFixture(t)
	f.topic("t", 1)
	small := f.topic("small", 1, "segment.bytes", "1048576")
	for range 3 {
		f.append("t", 0, 1, 2, 3)
	}
	// `one` is the size of a batch in topic t, in bytes.
	one := len(f.records(f.fetchReply(t.Context(), fetchOf("t", [16]byte{}, 12, 6)))[0][0])
	big := batch.NewBuilder().Add(batch.Record{Timestamp: 1, Value: make([]byte, 400_000)})
	for range 5 {
		f.appendBatch("small", 0, big)
	}
	for _, tc := range []struct {
		name                        string
		topic                       string
		maxBytes, partitionMax, min int
		want                        int // minimum number of bytes
	}{
		{"min.bytes above max.bytes", "t", 2 * one, 1 << 20, 1 << 30, 2 * one},
		{"max.bytes inside a batch", "t", 2*one + 10, 1 << 20, 2*one + 10, 2 * one},
		{"max.partition.fetch.bytes inside a batch", "t", 1 << 20, 2*one + 10, 2*one + 5, 2 * one},
		{"the end of a segment", "small", 1 << 20, 10 << 20, 1 << 20, 800_000},
	} {
		t.Run(tc.name, func(t *testing.T) {
			req := fetchOf(tc.topic, small.ID, 12, 0)
			req.MaxBytes, req.MinBytes = int32(tc.maxBytes), int32(tc.min)
			req.Topics[0].Partitions[0].PartitionMaxBytes = int32(tc.partitionMax)
			req.MaxWaitMillis = math.MaxInt32
			r := fetch(t.Context(), f.Deps, f.request(req))
			if r.Wait != nil {
				t.Fatal("the fetch waits")
			}
			if got := len(f.records(r)[0][0]); got < tc.want {
				t.Errorf("the response has %d bytes, want at least %d", got, tc.want)
			}
		})
	}
}

// TestIDOfDeletedTopic checks that a client with the id of a deleted topic never
// reaches a new topic of the same name.
func TestIDOfDeletedTopic(t *testing.T) {
	f := newFixture(t)
	f.topic("t", 1)
	_, err := f.Partitions.GetByID([16]byte{7}, "t", 0)
	equal(t, "error for an unknown id", code(err), kerr.UnknownTopicID.Code)
	p, err := f.Partitions.GetByID(f.partition("t", 0).Log().TopicID(), "t", 0)
	equal(t, "error for the current id", err, nil)
	equal(t, "partition", p, f.partition("t", 0))
	_, err = f.Partitions.GetByID(p.Log().TopicID(), "t", 5)
	equal(t, "error for an unknown partition", code(err), kerr.UnknownTopicOrPartition.Code)
}

// TestFetchSession runs a session: first a full request, then only changes (KIP-227).
func TestFetchSession(t *testing.T) {
	f := newFixture(t)
	topic := f.topic("t", 3)
	base := func(id, epoch int32) *kmsg.FetchRequest {
		req := kmsg.NewPtrFetchRequest()
		req.Version, req.MinBytes, req.MaxBytes, req.SessionID, req.SessionEpoch = 13, 0, 1<<20, id, epoch
		return req
	}
	asked := func(req *kmsg.FetchRequest, parts ...kmsg.FetchRequestTopicPartition) *kmsg.FetchRequest {
		t := kmsg.NewFetchRequestTopic()
		t.TopicID, t.Partitions = topic.ID, parts
		req.Topics = append(req.Topics, t)
		return req
	}
	partitions := func(req *kmsg.FetchRequest) (resp *kmsg.FetchResponse, listed []int32) {
		r := f.fetchReply(t.Context(), req)
		f.records(r)
		resp = r.Response.(*kmsg.FetchResponse)
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				listed = append(listed, p.Partition)
			}
		}
		return resp, listed
	}
	code := func(what string, req *kmsg.FetchRequest, want *kerr.Error) {
		t.Helper()
		if got, _ := partitions(req); got.ErrorCode != want.Code {
			t.Errorf("%s: error %v, want %v", what, kerr.ErrorForCode(got.ErrorCode), want)
		}
	}

	first, listed := partitions(asked(base(0, 0), fetchPart(0, 0), fetchPart(1, 0), fetchPart(2, 0)))
	equal(t, "a full request gets all partitions", listed, []int32{0, 1, 2})
	id := first.SessionID
	if id == 0 {
		t.Fatal("no session was opened")
	}
	_, listed = partitions(base(id, 1))
	equal(t, "nothing has changed", listed, nil)

	f.append("t", 1, 1)
	_, listed = partitions(base(id, 2))
	equal(t, "one partition has records", listed, []int32{1})

	f.append("t", 0, 1)
	f.append("t", 2, 1)
	_, listed = partitions(asked(base(id, 3), fetchPart(1, 1)))
	equal(t, "the client has read partition 1, the other partitions have records", listed, []int32{0, 2})
	_, listed = partitions(base(id, 4))
	equal(t, "the client has not read partitions 0 and 2 yet", listed, []int32{0, 2})

	forget := base(id, 5)
	ft := kmsg.NewFetchRequestForgottenTopic()
	ft.TopicID, ft.Partitions = topic.ID, []int32{0}
	forget.ForgottenTopics = append(forget.ForgottenTopics, ft)
	_, listed = partitions(forget)
	equal(t, "a forgotten partition is gone", listed, []int32{2})

	code("a repeated epoch", base(id, 5), kerr.InvalidFetchSessionEpoch)
	code("an unknown session", base(id+1, 1), kerr.FetchSessionIDNotFound)
	byName := base(id, 6)
	byName.Version = 12
	code("topic names in a session with topic ids", byName, kerr.FetchSessionTopicIDError)

	_, _ = partitions(base(id, finalEpoch))
	code("an ended session", base(id, 6), kerr.FetchSessionIDNotFound)
}

// TestFetchSessionOfDeletedTopic deletes a topic while a client has a fetch session for it, and creates the topic again. The session must
// not return records of the new topic, because the client asked for the id of the old topic. The session continues with the new id.
func TestFetchSessionOfDeletedTopic(t *testing.T) {
	f := newFixture(t)
	old := f.topic("t", 1).ID
	req := fetchOf("", old, 13, 0)
	req.SessionEpoch = initialEpoch
	session := f.fetchReply(t.Context(), req).Response.(*kmsg.FetchResponse).SessionID
	expect := func(when string, epoch int32, want ...int16) {
		t.Helper()
		req.SessionID, req.SessionEpoch = session, epoch
		reply := f.fetchReply(t.Context(), req)
		records := f.records(reply)
		var codes []int16
		for i, topic := range reply.Response.(*kmsg.FetchResponse).Topics {
			codes = append(codes, topic.Partitions[0].ErrorCode)
			if topic.TopicID == old && len(records[i][0]) > 0 {
				t.Errorf("%s: the response for the old topic id has records of the new topic", when)
			}
		}
		equal(t, when, codes, want)
	}
	req.Topics = nil

	_, revision := f.Controller.DeleteTopics(t.Context(), []controller.TopicRef{{Name: "t"}})
	if err := f.Partitions.Await(t.Context(), revision); err != nil {
		t.Fatal(err)
	}
	expect("after the deletion", 1, kerr.UnknownTopicOrPartition.Code)
	created := f.topic("t", 1)
	f.append("t", 0, 1)
	expect("after the topic was created again", 2, kerr.InconsistentTopicID.Code)

	req.Topics = fetchOf("", created.ID, 13, 0).Topics
	req.ForgottenTopics = []kmsg.FetchRequestForgottenTopic{{TopicID: old, Partitions: []int32{0}}}
	expect("with the new topic id", 3, 0)
}

func TestFetchSessionsLimitSlots(t *testing.T) {
	f := newFixture(t)
	now := time.Unix(1_700_000_000, 0)
	f.Sessions = NewFetchSessions(2, func() time.Time { return now })
	topic := f.topic("t", 1)
	open := func() int32 {
		req := fetchOf("t", topic.ID, 13, 0)
		req.SessionEpoch = initialEpoch
		return f.fetchReply(t.Context(), req).Response.(*kmsg.FetchResponse).SessionID
	}
	a, b := open(), open()
	if a == 0 || b == 0 || a == b {
		t.Fatalf("the sessions have the ids %d and %d, want two different ids", a, b)
	}
	if c := open(); c != 0 {
		t.Fatalf("session %d was opened, but both slots are in use", c)
	}
	now = now.Add(minEvictionAge)
	if c := open(); c == 0 {
		t.Fatal("the new session did not replace an idle session")
	}
	if n := len(f.Sessions.sessions); n != 2 {
		t.Fatalf("the cache has %d sessions, want 2", n)
	}
	if f.Sessions.partitions != 2 {
		t.Fatalf("the sessions have %d partitions in total, want 2", f.Sessions.partitions)
	}
}

// TestFetchErrorsLikeKafka checks the fields of responses with an error. In these fields,
// an earlier version of the broker differed from Kafka.
func TestFetchErrorsLikeKafka(t *testing.T) {
	f := newFixture(t)
	topic := f.topic("t", 1)
	f.versions(kmsg.NewPtrFetchRequest(), func(version int16) {
		beyond := ask[*kmsg.FetchResponse](f, fetchOf("t", topic.ID, version, 7)).Topics[0].Partitions[0]
		if beyond.ErrorCode != kerr.OffsetOutOfRange.Code || beyond.AbortedTransactions != nil {
			t.Errorf("version %d, offset out of range: response %+v, want null for aborted transactions", version, beyond)
		}
		nowhere := fetchOf("t", topic.ID, version, 0)
		nowhere.Topics[0].Partitions[0].Partition = 7
		if got := ask[*kmsg.FetchResponse](f, nowhere).Topics[0].Partitions[0]; got.ErrorCode == 0 || got.AbortedTransactions == nil {
			t.Errorf("version %d, no such partition: response %+v, want an empty list of aborted transactions", version, got)
		}
		req := fetchOf("t", topic.ID, version, 0)
		req.Topics[0].Partitions[0].CurrentLeaderEpoch = -2
		if got := ask[*kmsg.FetchResponse](f, req).Topics[0].Partitions[0]; got.ErrorCode != 0 {
			t.Errorf("version %d, leader epoch -2: response %+v, want no error", version, got)
		}
		req.IsolationLevel = 2
		got := ask[*kmsg.FetchResponse](f, req)
		switch {
		case version >= 7 && got.ErrorCode != kerr.InvalidRequest.Code:
			t.Errorf("version %d, isolation level 2: response %+v, want INVALID_REQUEST", version, got)
		case version >= 13 && len(got.Topics) > 0:
			t.Errorf("version %d, isolation level 2: response %+v, want no topics", version, got)
		case version < 13 && got.Topics[0].Partitions[0].ErrorCode != kerr.InvalidRequest.Code:
			t.Errorf("version %d, isolation level 2: response %+v, want INVALID_REQUEST for the partition", version, got)
		}
	})
}

// TestFetchFromABrokenDisk checks that old clients get an error that they know.
func TestFetchFromABrokenDisk(t *testing.T) {
	f := newFixture(t)
	id := f.topic("a", 1).ID
	dir := "/data"
	f.broken.Store(&dir)
	b := batch.NewBuilder().Add(batch.Record{Value: []byte("v")}).Build()
	if _, err := f.partition("a", 0).Append(b, 1, replica.Verification{}); err == nil {
		t.Fatal("an append to a broken disk succeeded")
	}
	f.versions(kmsg.NewPtrFetchRequest(), func(version int16) {
		want := kerr.KafkaStorageError.Code
		if version <= 5 {
			want = kerr.NotLeaderForPartition.Code
		}
		equal(t, "error code", ask[*kmsg.FetchResponse](f, fetchOf("a", id, version, 0)).Topics[0].Partitions[0].ErrorCode, want)
	})
}

// TestFetchOfCommittedData checks that a read_committed consumer gets no records of an
// open transaction, and gets a list of the aborted transactions. Other consumers get all
// records, and null for the list.
func TestFetchOfCommittedData(t *testing.T) {
	f := newFixture(t)
	topic := f.topic("t", 1)
	aborted, committed, open := f.producer("aborted"), f.producer("committed"), f.producer("open")
	for _, p := range []*producer{aborted, committed} {
		equal(t, "error of Produce", p.one(12, "t"), "0 null")
	}
	aborted.end(5, false)
	committed.end(5, true)
	awaitState(f, "aborted", "CompleteAbort")
	awaitState(f, "committed", "CompleteCommit")
	equal(t, "error of Produce in a transaction", open.one(12, "t"), "0 null")
	f.versions(kmsg.NewPtrFetchRequest(), func(v int16) {
		// `want` has the last stable offset, the high watermark, and the producer id and first offset of each aborted transaction.
		for isolation, want := range []string{"8 11 null", fmt.Sprintf("8 11 [{%d 0}]", aborted.id)} {
			r := fetchOf("t", topic.ID, v, 0)
			r.IsolationLevel, r.Topics[0].Partitions[0].PartitionMaxBytes = int8(isolation), 1<<20
			reply := fetch(t.Context(), f.Deps, f.request(r))
			p := reply.Response.(*kmsg.FetchResponse).Topics[0].Partitions[0]
			list := "null"
			if p.AbortedTransactions != nil {
				list = "["
				for _, a := range p.AbortedTransactions {
					list += fmt.Sprintf("{%d %d}", a.ProducerID, a.FirstOffset)
				}
				list += "]"
			}
			reply.Records[0][0].Release()
			equal(t, fmt.Sprintf("version %d, isolation %d", v, isolation), fmt.Sprint(p.LastStableOffset, p.HighWatermark, " ", list), want)
		}
	})
}
