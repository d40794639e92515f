package sim

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller/metadata"
	"blumfeld/protocol/batch"
)

// leaderView is the knowledge of a client about the leader of a partition. Like Kafka's clients it ignores metadata with a lower
// leader epoch than the epoch that it knows.
type leaderView struct {
	leader, epoch int32
	rewinds       int // of the history
}

func unknownLeader() leaderView { return leaderView{leader: -1, epoch: -1} }

// refresh asks any broker for the leader. It returns false if this broker does not know the partition.
func (v *leaderView) refresh(c *cluster, at place) bool {
	if rewinds := c.histories[at].rewinds; v.rewinds != rewinds { // the epochs can have gone back
		*v = leaderView{-1, -1, rewinds}
	}
	n := c.nodes[c.rng.IntN(len(c.nodes))]
	if n.process == nil || n.process.set.Image() == nil {
		return true
	}
	t, ok := n.process.set.Image().TopicByID(at.topic)
	if !ok || int(at.partition) >= len(t.Partitions) {
		return false
	}
	if s := t.Partitions[at.partition]; s.LeaderEpoch >= v.epoch {
		v.leader, v.epoch = s.Leader, s.LeaderEpoch
	}
	return true
}

// stream is an idempotent producer with acks=all that writes to one partition. It has one request at a time, and repeats its batch
// until the broker acknowledges it.
type stream struct {
	c        *cluster
	at       place
	view     leaderView
	id       int64 // producer id
	sequence int32 // of the next batch
	batch    batch.Batch
	attempt  int
	since    time.Duration // time of the first attempt of the current batch
	acked    int           // number of acknowledged batches
	last     int64         // offset of the last one
}

func (c *cluster) newStream(at place) *stream {
	c.producerIDs++
	s := &stream{c: c, at: at, id: c.producerIDs, view: unknownLeader()}
	s.next()
	return s
}

// next produces the next batch after a pause.
func (s *stream) next() {
	c := s.c
	s.batch = nil
	c.after(time.Duration(c.rng.Int64N(int64(c.pace))), func() {
		if c.quiet {
			return
		}
		w := batch.NewBuilder()
		w.ProducerID, w.ProducerEpoch, w.BaseSequence = s.id, 0, s.sequence
		for i := range 1 + c.rng.Int32N(3) {
			w.Add(c.record(s.id, s.sequence+i))
		}
		s.batch, s.since = w.Build(), c.now
		s.send()
	})
}

func (s *stream) send() {
	c, rewinds := s.c, s.view.rewinds
	if !s.view.refresh(c, s.at) && c.deleted(s.at.topic) {
		return
	}
	s.attempt++
	if s.view.rewinds != rewinds { // earlier batches can be lost
		c.producerIDs++
		s.id, s.sequence = c.producerIDs, 0
		s.next()
		return
	}
	attempt := s.attempt
	again := func() {
		if s.attempt == attempt {
			s.send()
		}
	}
	if s.view.leader < 0 || !c.histories[s.at].trusts(c.node(s.view.leader)) {
		c.after(30*ms, again)
		return
	}
	c.note("producer %d sends sequence %d for %s to broker %d", s.id, s.sequence, c.name(s.at), s.view.leader)
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = 13, -1, 1000
	req.Topics = []kmsg.ProduceRequestTopic{{TopicID: s.at.topic, Partitions: []kmsg.ProduceRequestTopicPartition{
		{Partition: s.at.partition, Records: s.batch}}}}
	c.call(clients, s.view.leader, req, func(response kmsg.Response) {
		if s.attempt != attempt {
			return
		}
		if c.histories[s.at].outdated(s.view) {
			c.after(20*ms, again)
			return
		}
		p := response.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		c.note("producer %d: broker %d answers sequence %d of %s: error %d, offset %d", s.id, s.view.leader, s.sequence, c.name(s.at), p.ErrorCode, p.BaseOffset)
		switch err := kerr.ErrorForCode(p.ErrorCode); err {
		case nil:
			c.histories[s.at].acknowledged(c, s, p.BaseOffset)
			s.sequence += s.batch.Count()
			s.acked, s.last = s.acked+1, p.BaseOffset
			s.attempt++
			s.next()
		case kerr.OutOfOrderSequenceNumber, kerr.UnknownProducerID, kerr.InvalidProducerEpoch, kerr.DuplicateSequenceNumber, kerr.InvalidRecord, kerr.CorruptMessage:
			if !c.leads(s.view.leader, s.at) {
				c.after(20*ms, again) // this broker does not lead the partition now, so it can lack some records
				return
			}
			c.fail("producer %d: broker %d refuses sequence %d of partition %s: %v", s.id, s.view.leader, s.sequence, c.name(s.at), err)
		default:
			c.after(20*ms, again)
		}
	})
	c.after(1500*ms, again)
}

// leads reports whether a broker leads a partition, and already knows that it is the leader.
func (c *cluster) leads(broker int32, at place) bool {
	p, state := c.node(broker).process, c.histories[at].state
	if p == nil || state.Leader != broker {
		return false
	}
	partition := p.partition(at)
	return partition != nil && partition.CheckLeader(state.LeaderEpoch) == nil
}

// reader is a consumer of one partition.
type reader struct {
	c       *cluster
	at      place
	view    leaderView
	offset  int64
	attempt int
}

func (c *cluster) newReader(at place) *reader {
	r := &reader{c: c, at: at, view: unknownLeader()}
	r.next()
	return r
}

func (r *reader) next() { r.c.after(time.Duration(r.c.rng.Int64N(int64(50*ms))), r.fetch) }

func (r *reader) fetch() {
	c := r.c
	if !r.view.refresh(c, r.at) && c.deleted(r.at.topic) {
		return
	}
	r.attempt++
	attempt := r.attempt
	if r.view.leader < 0 {
		r.next()
		return
	}
	c.call(clients, r.view.leader, fetchRequest(r.at, r.offset, r.view.epoch), func(response kmsg.Response) {
		if r.attempt != attempt {
			return
		}
		r.attempt++
		if topics := response.(*kmsg.FetchResponse).Topics; len(topics) > 0 {
			r.take(&topics[0].Partitions[0])
		}
		r.next()
	})
	c.after(time.Second, func() {
		if r.attempt == attempt {
			r.fetch()
		}
	})
}

func fetchRequest(at place, offset int64, epoch int32) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.SessionEpoch, req.MaxWaitMillis, req.MinBytes, req.MaxBytes = 17, -1, 100, 1, 1<<20
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.CurrentLeaderEpoch, p.PartitionMaxBytes = at.partition, offset, epoch, 1000
	req.Topics = []kmsg.FetchRequestTopic{{TopicID: at.topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return req
}

// take checks the answer to a fetch.
func (r *reader) take(p *kmsg.FetchResponseTopicPartition) {
	c, h := r.c, r.c.histories[r.at]
	switch err := kerr.ErrorForCode(p.ErrorCode); err {
	case nil:
	case kerr.OffsetOutOfRange:
		if r.offset >= h.start {
			c.fail("broker %d says that offset %d of %s is out of range, but a consumer has read up to it", r.view.leader, r.offset, c.name(r.at))
		}
		r.offset = h.start
		return
	default:
		return
	}
	if p.DivergingEpoch.Epoch >= 0 {
		c.fail("broker %d says that its log differs from the records that a consumer has read from %s before offset %d", r.view.leader, c.name(r.at), r.offset)
	}
	for records := p.RecordBatches; len(records) > 0; {
		b, rest, err := batch.Next(records)
		if err != nil {
			c.fail("broker %d sends a damaged batch: %v", r.view.leader, err)
			return
		}
		h.committed(c, b, r.view.leader)
		r.offset, records = max(r.offset, b.LastOffset()+1), rest
	}
}

// image returns the metadata in the store.
func (c *cluster) image() *metadata.Image { return c.replay.Image() }

// deleted reports whether a topic does not exist any more.
func (c *cluster) deleted(topic [16]byte) bool {
	_, exists := c.image().TopicByID(topic)
	return !exists
}
