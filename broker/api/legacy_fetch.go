package api

import (
	"context"
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica"
	"blumfeld/protocol/batch"
)

// # Down-conversion
//
// Fetch versions 0 and 1 return message format v0, and versions 2 and 3 format v1. A legacy fetch reads and waits like
// any other, and then replaces each slice of batches with a message set in memory (legacy_conversion.go).
//
// Invariants:
//
//   - Memory is reserved before it is used, so that old consumers cannot exhaust the heap (KIP-283). Only a small
//     result needs no reservation, and a fetch that waits for records holds none.
//   - A consumer that does not read its response delays nobody, unless their next message is very large. If the
//     memory for results is exhausted, a fetch returns fewer messages instead of waiting.
//   - A consumer always makes progress. It can advance only by receiving a message, so the broker itself skips offsets
//     that have none, such as transaction markers. A first message is returned even if it exceeds the limits.
//
// Deviation: Kafka 3.9 does not guarantee progress. A consumer stalls or fails at a batch that exceeds its limit, and
// at a read that yields only transaction markers.

// maxConvertedBytes limits a converted response, so that one slow consumer cannot hold much of the memory.
const maxConvertedBytes = 4 << 20

func (o *fetchOp) isLegacy() bool { return o.r.Version < firstBatchFetch }

// serveLegacy starts a fetch that needs down-conversion. It always continues in Reply.Wait, because it may have to wait
// for memory.
func (o *fetchOp) serveLegacy() Reply {
	if len(o.wanted) == 0 {
		return o.finish()
	}
	if o.r.Version < firstMaxBytesFetch {
		// These clients expect no limit on the response, so they list their partitions in a fixed order. The last ones
		// would starve behind a backlog in the first.
		o.first = rand.IntN(len(o.wanted))
	}

	o.read()
	if o.awaitsRemote() {
		o.extendWaitForRemote()
	}
	o.release()
	return Reply{Wait: o.waitLegacy}
}

// waitLegacy is like wait, but converts the records.
func (o *fetchOp) waitLegacy(ctx context.Context) Reply {
	o.await(ctx)
	if throttled := o.r.quotaUsage.throttleFetch(o.r.Received); throttled {
		return o.replyThrottled()
	}

	c := newConversion(o)
	for {
		complete, err := c.run()
		if complete {
			return o.replyWithResults()
		}

		o.release()
		if err == nil {
			err = c.memory.Hold(c.needed)
		}
		if err != nil {
			return Reply{Hangup: err}
		}
		if c.needed > 0 {
			o.deadline = o.d.Now() // do not wait for more records while holding memory
		}
		o.await(ctx)
	}
}

// checkConvertible returns an error if the topic's configuration rules out old consumers. As in Kafka, it does so
// whether or not the partition has records.
func checkConvertible(p *replica.Partition) error {
	topic := p.Log().Config()
	switch {
	case topic.Compression != nil && topic.Compression.Codec == batch.Zstd:
		return kerr.UnsupportedCompressionType
	case topic.NoDownconversion:
		return kerr.UnsupportedVersion
	}
	return nil
}
