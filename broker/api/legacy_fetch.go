package api

import (
	"context"
	"errors"
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica"
	"blumfeld/internal/lib/sizedpool"
	"blumfeld/protocol/batch"
)

// # Down-conversion
//
// Fetch versions 0 and 1 return message format v0, and versions 2 and 3 format v1. A legacy fetch reads and waits like
// any other, and then replaces each slice of batches with a message set in memory.
//
// Invariants:
//
//   - Memory is reserved before it is used, so that old consumers cannot exhaust the heap (KIP-283). A conversion
//     reserves its input, workspace and output in one step. The output stays reserved until the response is written.
//     A fetch that waits for records holds no reservation.
//   - A consumer always makes progress. It can advance only by receiving a message, so the broker itself skips offsets
//     that have none, such as transaction markers. A first message is returned even if it exceeds the limits.
//
// Deviation: Kafka 3.9 does not guarantee progress. A consumer stalls or fails at a batch that exceeds its limit, and
// at a read that yields only transaction markers.

const (
	// maxConvertedBytes limits a converted response, so that one slow consumer cannot hold much of the memory.
	maxConvertedBytes = 4 << 20
	// maxGrowth estimates how much larger a message set is than its batches. If the estimate is too low, the response
	// merely has fewer messages.
	maxGrowth = 5
	// codecBytes covers the fixed buffers of one decompressor and one compressor. Those of gzip are the largest.
	codecBytes = 3 << 19
	// initialWorkspace suffices for compressed records of 128 KiB. A fetch that needs more multiplies it by
	// workspaceStep and starts over.
	initialWorkspace = 1 << 20
	workspaceStep    = 4
)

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

	c := conversion{o: o, converter: batch.DownConverter{Workspace: initialWorkspace}}
	if o.r.Version >= 2 {
		c.converter.Magic = 1
	}
	for {
		complete, err := c.run()
		if complete {
			return o.replyWithResults()
		}

		o.release()
		if err == nil {
			err = c.reserve(0)
		}
		if err != nil {
			return Reply{Hangup: err}
		}
		o.await(ctx)
	}
}

// conversion down-converts the results of a fetch.
type conversion struct {
	o         *fetchOp
	converter batch.DownConverter

	// State of the current run.
	in, out []byte
	sets    []convertedSet
	skipped bool // a partition had batches, but no message in them
	reread  bool // some partition would have messages after another read
}

// convertedSet locates a partition's message set in conversion.out.
type convertedSet struct {
	read     *partitionRead
	from, to int
	next     int64 // the offset after its last message
}

// run converts the latest read. Unless the result is complete, the caller must read again; the offsets or the workspace
// have then advanced.
func (c *conversion) run() (complete bool, err error) {
	o := c.o
	o.rejectUnconvertible()
	if o.bytes == 0 {
		return true, nil
	}

	inSize, outSize := c.sizes()
	failures := len(o.wanted) * failedFetchSize
	working := 2*sizedpool.Capacity(inSize) + codecBytes + c.converter.Workspace // the input, and an oversized message
	reserved := working + sizedpool.Capacity(outSize) + failures
	if err := c.reserve(reserved); err != nil {
		return false, err
	}
	defer o.r.quotaUsage.chargeTime(o.r.quotaUsage.now())

	pool := o.d.ConvertedSets
	in, out := pool.Get(inSize), pool.Get(outSize)
	defer pool.Put(in)
	*c = conversion{o: o, converter: c.converter, in: *in, out: *out}
	o.bytes = 0
	for n := 0; n < len(o.wanted) && !c.reread; n++ {
		c.convertPartition(o.inReadOrder(n))
	}

	onlySkipped := c.skipped && o.bytes == 0 && o.failed == 0
	if c.reread || onlySkipped {
		pool.Put(out)
		return false, nil
	}
	c.publish(func() { pool.Put(out) })
	o.r.Reserve = nil // the failed partitions are included here
	return true, c.reserve(min(reserved, cap(c.out)+o.failed*failedFetchSize))
}

func (c *conversion) reserve(size int) error {
	if c.o.r.Resize == nil {
		return nil
	}
	return c.o.r.Resize(size)
}

// sizes returns the size of the largest slice, and the limit on the total size of the message sets.
func (c *conversion) sizes() (in, out int) {
	for i := range c.o.reads {
		f := &c.o.reads[i]
		in = max(in, f.result.Slice.Len())
		out += setLimit(&c.o.wanted[i], f)
	}
	return in, min(out, c.o.maxBytes)
}

// setLimit returns the limit on the size of a partition's message set.
func setLimit(w *fetchPartition, f *partitionRead) int {
	return max(min(int(w.maxBytes), maxGrowth*f.result.Slice.Len()), 0)
}

// convertPartition appends a partition's message set to c.out, and releases its batches.
func (c *conversion) convertPartition(w *fetchPartition, f *partitionRead) {
	o := c.o
	if f.result.Slice.Len() == 0 {
		return
	}
	wanted := batch.MessageSetRange{
		From:       w.offset,
		MaxBytes:   min(setLimit(w, f), o.maxBytes-o.bytes),
		AtLeastOne: o.mayExceedLimit(),
	}
	batches, err := f.result.Slice.AppendTo(c.in[:0])
	f.releaseRecords()
	if err != nil {
		o.fail(f, err)
		return
	}

	set := convertedSet{read: f, from: len(c.out)}
	c.out, set.next, err = c.converter.Append(c.out, batches, wanted)
	set.to = len(c.out)
	switch {
	case errors.Is(err, batch.ErrWorkspace):
		c.converter.Workspace *= workspaceStep
		c.reread = true
	case err != nil:
		o.fail(f, err)
	case set.to > set.from:
		c.sets = append(c.sets, set)
		o.bytes += set.to - set.from
	case set.next > w.offset:
		w.offset = set.next
		c.skipped = true
		c.reread = wanted.AtLeastOne && set.next < f.result.Offsets.HighWatermark
	}
}

// publish makes the message sets the records of their partitions. free is called once all of them are released.
func (c *conversion) publish(free func()) {
	unreleased := len(c.sets)
	if unreleased == 0 {
		free()
	}
	for _, set := range c.sets {
		slice := &set.read.result.Slice
		*slice = replica.SliceOf(c.out[set.from:set.to], set.next)
		slice.OnRelease(func() {
			unreleased--
			if unreleased == 0 {
				free()
			}
		})
	}
}

// rejectUnconvertible fails the partitions whose topic configuration rules out old consumers. As in Kafka, it does so
// whether or not they have records.
func (o *fetchOp) rejectUnconvertible() {
	for i := range o.reads {
		f := &o.reads[i]
		if f.partition == nil {
			continue
		}
		if err := checkConvertible(f.partition); err != nil {
			o.bytes -= f.result.Slice.Len()
			o.fail(f, err)
		}
	}
}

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
