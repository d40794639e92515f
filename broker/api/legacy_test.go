package api

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/replica"
	"blumfeld/internal/lib/heaptest"
	"blumfeld/protocol/batch"
)

func TestLegacyVersionsAreAdvertised(t *testing.T) {
	for enabled, want := range map[string][]int16{"true": {0, 0, 0, 0}, "false": {0, 4, 1, 0}} {
		f := newFixture(t, "blumfeld.legacy.clients.enable", enabled)
		var got []int16
		for _, k := range ask[*kmsg.ApiVersionsResponse](f, kmsg.NewPtrApiVersionsRequest()).ApiKeys[:4] {
			got = append(got, k.MinVersion)
		}
		equal(t, "lowest versions of the first APIs with legacy clients "+enabled, got, want)

		lowest, _, _ := NewIndex(f.Enabled(Table())).Served(kmsg.Produce.Int16())
		equal(t, "Produce v0 is served", fmt.Sprint(lowest == 0), enabled)
	}
}

func TestLegacyCode(t *testing.T) {
	for err, want := range map[error]*kerr.Error{
		kerr.KafkaStorageError:          kerr.NotLeaderForPartition,
		kerr.OffsetNotAvailable:         kerr.NotLeaderForPartition,
		kerr.NotEnoughReplicas:          kerr.NotEnoughReplicas,
		kerr.UnsupportedCompressionType: kerr.UnsupportedCompressionType,
	} {
		equal(t, err.Error(), legacyCode(err), want.Code)
	}
}

func asMessageSet(magic byte, b batch.Batch) []byte {
	set, _, _ := batch.DownConverter{Magic: magic, Workspace: 1 << 20}.Append(nil, b, batch.MessageSetRange{MaxBytes: 1 << 20})
	return set
}

func TestLegacyProduce(t *testing.T) {
	f := newFixture(t)
	f.topic("t", 1, "cleanup.policy", "compact")
	set := asMessageSet(1, threeRecords().Build())
	keyless := asMessageSet(0, batch.NewBuilder().Add(batch.Record{Key: []byte("k")}).Add(batch.Record{}).Build())

	end := int64(0)
	for version := range int16(firstBatchProduce) {
		for _, c := range []struct {
			name    string
			records []byte
			code    int16
			written int64
		}{
			{"format v0", asMessageSet(0, threeRecords().Build()), 0, 3},
			{"format v1", set, 0, 3},
			{"a batch", threeRecords().Build(), 0, 3},
			{"an empty set", []byte{}, 0, 0},
			{"a truncated set", set[:len(set)-1], kerr.CorruptMessage.Code, 0},
			{"a message without a key", keyless, kerr.InvalidRecord.Code, 0},
		} {
			got := ask[*kmsg.ProduceResponse](f, produceTo("t", [16]byte{}, version, -1, c.records)).Topics[0].Partitions[0]
			want := []int64{int64(c.code), -1, end + c.written}
			if c.written > 0 {
				want[1] = end
			}
			end = f.partition("t", 0).Offsets().LogEnd
			equal(t, fmt.Sprintf("version %d, %s: error, offset and log end", version, c.name),
				[]int64{int64(got.ErrorCode), got.BaseOffset, end}, want)
		}
	}

	got := ask[*kmsg.ProduceResponse](f, produceTo("t", [16]byte{}, firstBatchProduce, -1, set)).Topics[0].Partitions[0]
	equal(t, "a message set in a current version", got.ErrorCode, kerr.InvalidRecord.Code)
}

// messageOffsets returns the offsets of the messages for each partition of a reply.
func (f *fixture) messageOffsets(reply Reply) (offsets [][]int64) {
	f.Helper()
	for _, set := range f.records(reply)[0] {
		var list []int64
		for len(set) > 0 {
			if !batch.IsMessageSet(set) {
				f.Fatal("the response is not a message set")
			}
			b, rest, err := batch.NextConverted(set)
			if err != nil {
				f.Fatal(err)
			}
			for r := range b.Records() {
				list = append(list, r.Offset)
			}
			set = rest
		}
		offsets = append(offsets, list)
	}
	return offsets
}

func (f *fixture) appendMarkers(topic string, partition int32, n int) {
	f.Helper()
	for range n {
		if _, err := f.partition(topic, partition).AppendMarker(replica.Marker{ProducerID: 7}, anyLeaderEpoch); err != nil {
			f.Fatal(err)
		}
	}
}

func TestLegacyFetchMakesProgress(t *testing.T) {
	f := newFixture(t)
	f.topic("t", 2, "segment.bytes", "1000")
	f.append("t", 0, 1, 2, 3)
	f.append("t", 1, 1)
	f.appendMarkers("t", 1, 40) // several segments
	f.append("t", 1, 2)

	for version := range int16(firstBatchFetch) {
		req := fetchOf("t", [16]byte{}, version, 1)
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, fetchPart(1, 0))
		equal(t, "from inside a batch", f.messageOffsets(f.fetchReply(t.Context(), req)), [][]int64{{1, 2}, {0}})

		// Version 3 guarantees progress only for the first partition with records, because clients rotate them.
		req.Topics[0].Partitions[0].PartitionMaxBytes = 1
		req.Topics[0].Partitions[1].FetchOffset = 1
		want := [][]int64{{1}, {41}}
		if version == firstMaxBytesFetch {
			equal(t, "before the rotation", f.messageOffsets(f.fetchReply(t.Context(), req)), [][]int64{{1}, nil})
			partitions := req.Topics[0].Partitions
			partitions[0], partitions[1] = partitions[1], partitions[0]
			want = [][]int64{{41}, nil}
		}
		equal(t, "oversized message and markers", f.messageOffsets(f.fetchReply(t.Context(), req)), want)
	}
}

func TestLegacyFetchWaitsAfterAMarker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.topic("t", 1)
		f.append("t", 0, 1)
		f.appendMarkers("t", 0, 1)
		req := fetchOf("t", [16]byte{}, 2, 1)
		req.MaxWaitMillis = 500

		start := time.Now()
		equal(t, "messages", f.messageOffsets(f.fetchReply(t.Context(), req)), [][]int64{nil})
		equal(t, "wait", time.Since(start), 500*time.Millisecond)

		r, memory := f.request(req), new(countedMemory)
		r.Conversion = memory
		reply := make(chan Reply)
		go func() { reply <- f.table.Lookup(r.Key).Handle(t.Context(), f.Deps, r).Wait(t.Context()) }()
		synctest.Wait()
		equal(t, "memory reserved while waiting", memory.working+memory.held, 0)
		f.append("t", 0, 2)
		equal(t, "messages", f.messageOffsets(<-reply), [][]int64{{2}})
	})
}

func TestLegacyFetchStarvesNoPartition(t *testing.T) {
	f := newFixture(t)
	f.FetchMaxBytes = 1
	f.topic("t", 2)
	f.append("t", 0, 1)
	f.append("t", 1, 1)
	req := fetchOf("t", [16]byte{}, 2, 0)
	req.Topics[0].Partitions = append(req.Topics[0].Partitions, fetchPart(1, 0))

	served := make(map[string]bool)
	for range 64 {
		served[fmt.Sprint(f.messageOffsets(f.fetchReply(t.Context(), req)))] = true
	}
	equal(t, "responses", served, map[string]bool{"[[0] []]": true, "[[] [0]]": true})
}

func TestLegacyFetchErrors(t *testing.T) {
	f := newFixture(t)
	f.topic("zstd-batch", 1)
	b := threeRecords()
	b.Codec = batch.Zstd
	f.appendBatch("zstd-batch", 0, b)
	f.topic("zstd-topic", 1)
	f.topic("disabled", 1)
	for topic, change := range map[string]func(*replica.Partition){
		"zstd-topic": func(p *replica.Partition) {
			c := p.Log().Config()
			c.Compression = &batch.Compression{Codec: batch.Zstd}
			p.Log().SetConfig(c)
		},
		"disabled": func(p *replica.Partition) {
			c := p.Log().Config()
			c.NoDownconversion = true
			p.Log().SetConfig(c)
		},
	} {
		change(f.partition(topic, 0))
	}

	for topic, want := range map[string]*kerr.Error{
		"zstd-batch": kerr.UnsupportedCompressionType,
		"zstd-topic": kerr.UnsupportedCompressionType,
		"disabled":   kerr.UnsupportedVersion,
		"unknown":    kerr.UnknownTopicOrPartition,
	} {
		reply := f.fetchReply(t.Context(), fetchOf(topic, [16]byte{}, 1, 0))
		equal(t, topic, reply.Response.(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode, want.Code)
		equal(t, "messages of "+topic, f.messageOffsets(reply), [][]int64{nil})
	}

	// A rejected partition does not use up the response.
	f.append("disabled", 0, 1)
	f.topic("healthy", 1)
	f.append("healthy", 0, 1)
	req := fetchOf("disabled", [16]byte{}, firstMaxBytesFetch, 0)
	req.MaxBytes = 1
	req.Topics = append(req.Topics, fetchOf("healthy", [16]byte{}, firstMaxBytesFetch, 0).Topics...)
	equal(t, "the other topic has messages", batch.IsMessageSet(f.records(f.fetchReply(t.Context(), req))[1][0]), true)
}

// A conversion allocates no more than it has reserved, and afterwards holds only the memory of its result.
func TestLegacyFetchReservesItsMemory(t *testing.T) {
	f := newFixture(t)
	random := make([]byte, 900_000)
	rand.NewChaCha8([32]byte{}).Read(random)
	for _, codec := range []batch.Codec{batch.None, batch.Gzip, batch.Snappy, batch.LZ4} {
		for name, value := range map[string][]byte{"small": {1}, "random": random, "compressible": make([]byte, 8<<20)} {
			if codec == batch.None && len(value) > len(random) {
				value = value[:len(random)]
			}
			topic := fmt.Sprint(codec, "-", name)
			f.topic(topic, 1)
			b := batch.NewBuilder().Add(batch.Record{Timestamp: 1, Value: value})
			b.Codec = codec
			f.appendBatch(topic, 0, b)

			req := fetchOf(topic, [16]byte{}, 3, 0)
			req.Topics[0].Partitions[0].PartitionMaxBytes = 1000
			r, memory := f.request(req), &countedMemory{exhausted: codec == batch.LZ4}
			r.Conversion = memory
			wait := f.table.Lookup(r.Key).Handle(t.Context(), f.Deps, r).Wait
			var reply Reply
			allocated := heaptest.Allocated(func() { reply = wait(t.Context()) })

			size := reply.Records[0][0].Len()
			heldEnough := memory.held >= size || size <= smallResult
			if int(allocated) > memory.total || !heldEnough || memory.held > 2*size || memory.working != 0 {
				t.Errorf("%s: allocated %d bytes for a result of %d, with reservations %+v", topic, allocated, size, memory)
			}
			equal(t, topic, f.messageOffsets(reply), [][]int64{{0}})
		}
	}
}

// countedMemory is a ConversionMemory that grants every reservation. If it is exhausted, it does so only after a wait.
type countedMemory struct {
	exhausted            bool
	working, held, total int
	passes               int
}

func (m *countedMemory) Work(size int) (func(), error) {
	m.working += size
	m.total += size
	m.passes++
	return func() { m.working -= size }, nil
}

func (m *countedMemory) Hold(size int) error {
	m.total += max(size-m.held, 0)
	m.held = size
	return nil
}

func (m *countedMemory) TryHold(size int) bool {
	return size <= m.held || (!m.exhausted && m.Hold(size) == nil)
}

// Each partition has a marker before an oversized batch.
func TestLegacyFetchSkipsMarkersOfAllPartitionsAtOnce(t *testing.T) {
	const partitions = 20
	f := newFixture(t)
	f.topic("t", partitions)
	req := fetchOf("t", [16]byte{}, 2, 0)
	req.Topics[0].Partitions = nil
	var want [][]int64
	for i := range int32(partitions) {
		f.appendMarkers("t", i, 1)
		f.appendBatch("t", i, batch.NewBuilder().Add(batch.Record{Timestamp: 1, Value: make([]byte, 2000)}))
		p := fetchPart(i, 0)
		p.PartitionMaxBytes = 1000
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
		want = append(want, []int64{1})
	}

	r, memory := f.request(req), new(countedMemory)
	r.Conversion = memory
	reply := f.table.Lookup(r.Key).Handle(t.Context(), f.Deps, r).Wait(t.Context())
	equal(t, "messages", f.messageOffsets(reply), want)
	equal(t, "passes", memory.passes, 2)
}

// A client rotates only partitions that returned records, so one that ends in a marker stays first.
func TestLegacyFetchReturnsOversizedBatchAfterAMarker(t *testing.T) {
	f := newFixture(t)
	f.topic("t", 3)
	f.appendMarkers("t", 0, 1)
	f.appendBatch("t", 1, batch.NewBuilder().Add(batch.Record{Timestamp: 1, Value: make([]byte, 5000)}))
	f.append("t", 2, 1)
	req := fetchOf("t", [16]byte{}, firstMaxBytesFetch, 0)
	req.Topics[0].Partitions = append(req.Topics[0].Partitions, fetchPart(1, 0), fetchPart(2, 0))
	req.Topics[0].Partitions[1].PartitionMaxBytes = 1000
	equal(t, "messages", f.messageOffsets(f.fetchReply(t.Context(), req)), [][]int64{nil, {0}, {0}})
}

func TestListOffsetsVersion0(t *testing.T) {
	f := newFixture(t)
	f.topic("t", 2, "segment.bytes", "100") // one batch per segment
	f.append("t", 0, 100, 110)
	f.append("t", 0, 300, 310)
	f.append("t", 0, 200)
	if _, err := f.partition("t", 0).Log().DeleteRecordsBefore(1); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		partition int32
		timestamp int64
		max       int32
		want      string
	}{
		{0, latestTimestamp, 1, "e0 [5]"},
		{0, latestTimestamp, 10, "e0 [5 4 2 1]"},
		{0, latestTimestamp, 0, "e0 []"},
		{0, earliestTimestamp, 10, "e0 [1]"},
		{0, 50, 10, "e0 []"},
		{0, 250, 10, "e0 [1]"},
		{0, 310, 2, "e0 [4 2]"},
		{0, time.Now().Add(time.Hour).UnixMilli(), 2, "e0 [5 4]"},
		{0, maxTimestamp, 1, "e35 []"},
		{1, latestTimestamp, 10, "e0 [0]"},
		{2, latestTimestamp, 1, "e3 []"},
	} {
		req := &kmsg.ListOffsetsRequest{ReplicaID: consumerReplica, Topics: []kmsg.ListOffsetsRequestTopic{{
			Topic:      "t",
			Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: c.partition, Timestamp: c.timestamp, MaxNumOffsets: c.max}},
		}}}
		got := ask[*kmsg.ListOffsetsResponse](f, req).Topics[0].Partitions[0]
		equal(t, fmt.Sprintf("%+v", c), fmt.Sprintf("e%d %v", got.ErrorCode, got.OldStyleOffsets), c.want)
	}

	twice := kmsg.ListOffsetsRequestTopicPartition{Timestamp: latestTimestamp, MaxNumOffsets: 2}
	got := ask[*kmsg.ListOffsetsResponse](f, &kmsg.ListOffsetsRequest{
		ReplicaID: consumerReplica,
		Topics:    []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{twice, twice}}},
	}).Topics[0].Partitions
	equal(t, "errors for a repeated listing", []int16{got[0].ErrorCode, got[1].ErrorCode}, []int16{0, kerr.InvalidRequest.Code})
}
