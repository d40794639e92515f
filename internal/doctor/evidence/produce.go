package evidence

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/doctor"
	"blumfeld/protocol/batch"
)

const (
	habit         = 10 // so many batches or records are no single shot
	topicsASecond = 16
)

// writing lets a healthy produce pass without a lock, a map or an allocation.
type writing struct {
	batches, records int64
	began, due       time.Time
	topics           []string // of which the ledger knows until `due`
	sentBadRecords   bool
}

// Wrote notes an appended batch. Only a handler may call it.
func (c *Conn) Wrote(in *kmsg.ProduceRequest, topic string, b batch.Batch, now time.Time) {
	if c == nil {
		return
	}
	c.batches++
	c.records += int64(b.Count())
	if c.batches <= habit || !now.Before(c.due) {
		c.topics, c.due = c.topics[:0], now.Add(time.Second)
	} else if len(c.topics) == topicsASecond || slices.Contains(c.topics, topic) {
		return
	}
	if c.topics = append(c.topics, topic); c.batches == 1 {
		c.began = now
	}
	c.arrives(now)
	writes := event{act: doctor.Writes, name: topic}
	if b.HasProducerID() {
		writes.code = 1
	} else if c.batches >= habit && in.Acks != 0 {
		c.does(event{act: doctor.WritesPlain, name: topic}, now)
	}
	c.does(writes, now)
	if c.records >= habit {
		c.does(event{act: doctor.KeepsWriting, name: topic}, now)
	}
	if b.IsTransactional() && in.TransactionID != nil {
		c.does(event{act: doctor.Transacts, name: *in.TransactionID}, now)
	}
}

// Refused notes a refusal that no retry overcomes. Only a handler may call it.
func (c *Conn) Refused(in *kmsg.ProduceRequest, topic string, records []byte, out *kmsg.ProduceResponseTopicPartition, now time.Time) {
	if c == nil || topic == "" {
		return
	}
	c.arrives(now)
	b, _, malformed := batch.Next(records)
	var detail string
	if len(out.ErrorRecords) > 0 && out.ErrorRecords[0].ErrorMessage != nil {
		detail = *out.ErrorRecords[0].ErrorMessage
	} else if out.ErrorMessage != nil {
		detail = *out.ErrorMessage
	}
	switch kerr.TypedErrorForCode(out.ErrorCode) {
	case kerr.MessageTooLarge, kerr.RecordListTooLarge:
		if malformed == nil && b.Count() > 1 && strings.HasSuffix(c.program.Software, "kafka-java") { // it splits the batch, and tries again
			return
		}
		detail = fmt.Sprintf("a batch of %d bytes", len(records))
		fallthrough
	case kerr.InvalidRecord, kerr.CorruptMessage, kerr.InvalidTimestamp, kerr.UnsupportedCompressionType, kerr.UnsupportedForMessageFormat:
		c.sentBadRecords = true
		fallthrough
	case kerr.TopicAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed, kerr.InvalidRequiredAcks, kerr.InvalidTopicException:
		c.note(event{doctor.Refused, topic, out.ErrorCode}, detail, now)
	default:
		if malformed == nil && in.TransactionID != nil {
			c.fenced(*in.TransactionID, b.ProducerEpoch(), out.ErrorCode, now)
		}
	}
}

// WritesToMirror notes a refusal that lasts until a promotion. Only a handler may call it.
func (c *Conn) WritesToMirror(topic string, now time.Time) {
	if c != nil {
		c.arrives(now)
		c.note(event{doctor.Refused, topic, kerr.NotEnoughReplicas.Code}, "the topic is a read-only mirror", now)
	}
}

func (c *Conn) fenced(id string, epoch, code int16, now time.Time) {
	if code == kerr.ProducerFenced.Code || code == kerr.InvalidProducerEpoch.Code {
		c.note(event{doctor.Fenced, id, epoch}, "", now)
	}
}
