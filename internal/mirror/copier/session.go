package copier

import (
	"iter"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	fetchBytes     = 8 << 20
	partitionBytes = 4 << 20
	fetchWaitMs    = 500
	lastByName     = 12 // version of Fetch; Kafka 2.8 and 3.0 have topic ids, but no later one
)

type place struct {
	topic     string
	partition int32
}

// session is a fetch session (KIP-227): after the first request, both sides name only the partitions that have changed.
type session struct {
	id, epoch int32 // the epoch 0 begins a session, and -1 asks for none
	version   int16 // of the last response
	cursors   map[place]*cursor
	names     map[[16]byte]string // of the topics in the source's session
	forgotten []*cursor
}

func (s *session) add(c *cursor) {
	if _, byName := s.names[[16]byte{}]; byName != (c.sourceID == [16]byte{}) || s.cursors[c.place()] != nil {
		s.epoch = 0
	}
	s.cursors[c.place()] = c
}

func (s *session) remove(c *cursor) {
	if s.cursors[c.place()] == c {
		delete(s.cursors, c.place())
		s.forgotten = append(s.forgotten, c)
	}
}

// fetchByName is a fetch for topics without ids.
type fetchByName struct{ *kmsg.FetchRequest }

func (fetchByName) MaxVersion() int16 { return lastByName }

// request returns the next fetch. Its order is random, so a source without sessions starves no partition.
func (s *session) request(maxBytes int32) kmsg.Request {
	r := kmsg.NewPtrFetchRequest()
	r.ReplicaID, r.MaxWaitMillis, r.MinBytes, r.MaxBytes = -1, fetchWaitMs, 1, maxBytes
	for _, c := range s.forgotten {
		if s.cursors[c.place()] != nil { // the source would not repeat what it has told the old cursor
			s.epoch = 0
		}
		r.ForgottenTopics = append(r.ForgottenTopics, kmsg.FetchRequestForgottenTopic{Topic: c.p.Topic(), TopicID: c.sourceID, Partitions: []int32{c.p.ID()}})
	}
	if s.forgotten = nil; s.epoch <= 0 {
		r.ForgottenTopics, r.MaxWaitMillis, s.names = nil, fetchWaitMs*(s.epoch+1), make(map[[16]byte]string)
	}
	r.SessionID, r.SessionEpoch = s.id, s.epoch
	topics := make(map[string]int)
	for at, c := range s.cursors {
		if s.epoch > 0 && c.sent == c.next {
			continue
		}
		if c.sent < 0 {
			r.MaxWaitMillis = 0 // a promotion waits for the first answer
		}
		i, ok := topics[at.topic]
		if !ok {
			i, topics[at.topic], s.names[c.sourceID] = len(r.Topics), len(r.Topics), at.topic
			r.Topics = append(r.Topics, kmsg.FetchRequestTopic{Topic: at.topic, TopicID: c.sourceID})
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.PartitionMaxBytes = at.partition, c.sourceEpoch, c.next, partitionBytes
		r.Topics[i].Partitions, c.sent = append(r.Topics[i].Partitions, p), c.next
	}
	if _, byName := s.names[[16]byte{}]; byName {
		return fetchByName{r}
	}
	return r
}

// answers takes a response, and yields its partitions. It skips those that were not asked for at their current offset.
func (s *session) answers(out *kmsg.FetchResponse) iter.Seq2[*cursor, *kmsg.FetchResponseTopicPartition] {
	if s.id, s.version = out.SessionID, out.Version; s.id == 0 {
		s.epoch = 0
	} else {
		s.epoch = s.epoch%math.MaxInt32 + 1
	}
	return func(yield func(*cursor, *kmsg.FetchResponseTopicPartition) bool) {
		for _, t := range out.Topics {
			if t.Topic == "" {
				t.Topic = s.names[t.TopicID]
			}
			for i := range t.Partitions {
				if c := s.cursors[place{t.Topic, t.Partitions[i].Partition}]; c != nil && c.sent == c.next && !yield(c, &t.Partitions[i]) {
					return
				}
			}
		}
	}
}
