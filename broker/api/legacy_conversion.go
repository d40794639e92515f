package api

import (
	"errors"

	"blumfeld/broker/replica"
	"blumfeld/internal/lib/sizedpool"
	"blumfeld/protocol/batch"
)

const (
	// maxGrowth estimates how much larger a message set is than its batches. If the estimate is too low, the response
	// merely has fewer messages.
	maxGrowth = 5
	// codecBytes covers the fixed buffers of one decompressor and one compressor. Those of gzip are the largest.
	codecBytes = 3 << 19
	// initialWorkspace suffices for compressed records of 128 KiB. A fetch that needs more multiplies it by
	// workspaceStep and starts over.
	initialWorkspace = 1 << 20
	workspaceStep    = 4
	// smallResult is the size of a result that needs no reservation, like a connection's other small buffers.
	smallResult = 128 << 10
)

// ConversionMemory limits the memory that one connection uses for down-conversion. A size above the limit reserves all
// of it.
type ConversionMemory interface {
	// Work waits for memory that is needed only while the conversion runs.
	Work(size int) (release func(), err error)
	// Hold sets the memory that stays reserved until the response is written. Enlarging it waits for other clients to
	// read their responses, so the caller must have released the result of Work.
	Hold(size int) error
	// TryHold enlarges that memory to at least size bytes, if it can without waiting.
	TryHold(size int) bool
}

type unlimitedConversion struct{}

func (unlimitedConversion) Work(int) (func(), error) { return func() {}, nil }
func (unlimitedConversion) Hold(int) error           { return nil }
func (unlimitedConversion) TryHold(int) bool         { return true }

// conversion down-converts the results of a fetch.
type conversion struct {
	o         *fetchOp
	memory    ConversionMemory
	converter batch.DownConverter
	needed    int // memory to hold before the next pass, for a result that could not be kept

	conversionPass
}

// conversionPass is the state of one pass over the partitions.
type conversionPass struct {
	in, out []byte
	sets    []convertedSet

	advanced bool // the offset of a partition has moved past batches without messages
	discard  bool // the result would leave out a partition that is guaranteed progress
	outgrown bool // a partition needs a larger workspace
}

// convertedSet locates a partition's message set in conversionPass.out.
type convertedSet struct {
	read     *partitionRead
	from, to int
	next     int64 // the offset after its last message
}

func newConversion(o *fetchOp) *conversion {
	c := &conversion{o: o, memory: o.r.Conversion, converter: batch.DownConverter{Workspace: initialWorkspace}}
	if c.memory == nil {
		c.memory = unlimitedConversion{}
	}
	if o.r.Version >= 2 {
		c.converter.Magic = 1
	}
	return c
}

// run converts the latest read. Unless the result is complete, the caller must hold c.needed bytes and read again. The
// offsets, the workspace or c.needed have then advanced, so the repetition ends.
func (c *conversion) run() (complete bool, err error) {
	o := c.o
	if o.bytes == 0 {
		return true, c.memory.Hold(0)
	}

	inSize, outSize := c.sizes()
	inBytes := 2 * sizedpool.Capacity(inSize) // also covers an oversized message in the result
	release, err := c.memory.Work(inBytes + codecBytes + c.converter.Workspace)
	if err != nil {
		return false, err
	}
	defer release()
	defer o.r.quotaUsage.chargeTime(o.r.quotaUsage.now())

	limit := o.maxBytes
	if outSize > smallResult && !c.memory.TryHold(sizedpool.Capacity(outSize)) {
		outSize, limit = smallResult, min(limit, smallResult/2) // a compressed message overshoots its limit
	}
	pool := o.d.ConvertedSets
	in, out := pool.Get(inSize), pool.Get(outSize)
	defer pool.Put(in)
	c.convertAll(*in, *out, limit)

	if !c.keepResult() {
		c.conversionPass = conversionPass{}
		pool.Put(out)
		return false, nil
	}
	if reallocated := cap(c.out) > cap(*out); reallocated {
		pool.Put(out)
		c.publish(func() {})
	} else {
		c.publish(func() { pool.Put(out) })
	}
	return true, c.memory.Hold(c.needed) // only shrinks
}

// sizes returns the size of the largest slice, and an estimate of the total size of the message sets.
func (c *conversion) sizes() (in, out int) {
	const maxOvershoot = 256 << 10 // of a first message, beyond a small limit
	for i := range c.o.reads {
		stored := c.o.reads[i].result.Slice.Len()
		in = max(in, stored)
		out += min(maxGrowth*stored, max(int(c.o.wanted[i].maxBytes), stored, maxOvershoot))
	}
	return in, min(out, c.o.maxBytes)
}

// convertAll makes one pass over the partitions, with a limit on the total size of the message sets.
func (c *conversion) convertAll(in, out []byte, limit int) {
	o := c.o
	c.conversionPass = conversionPass{in: in, out: out}
	requested := o.maxBytes
	o.bytes, o.maxBytes = 0, limit
	for n := range o.wanted {
		c.convertPartition(o.inReadOrder(n))
	}
	o.maxBytes = requested

	if reallocated := cap(c.out) > cap(out); reallocated && len(c.out) <= cap(out) {
		c.out = append(out, c.out...) // the larger buffer was needed only for a message that did not fit
	}
	if c.outgrown {
		c.converter.Workspace *= workspaceStep
	}
}

// keepResult reports whether the result of a pass can be the response, and sets c.needed.
func (c *conversion) keepResult() bool {
	c.needed = 0
	onlyAdvanced := c.advanced && c.o.bytes == 0 && c.o.failed == 0
	if c.discard || onlyAdvanced {
		return false
	}
	if cap(c.out) > sizedpool.Capacity(smallResult) {
		c.needed = cap(c.out)
	}
	return c.memory.TryHold(c.needed)
}

// convertPartition appends a partition's message set to c.out, and releases its batches. Once the pass is to be
// discarded, it only advances the offset, so that one further read serves all partitions.
func (c *conversion) convertPartition(w *fetchPartition, f *partitionRead) {
	o := c.o
	stored := f.result.Slice.Len()
	if stored == 0 {
		return
	}
	wanted := batch.MessageSetRange{From: w.offset}
	if !c.discard {
		wanted.MaxBytes = min(int(w.maxBytes), maxGrowth*stored, o.maxBytes-o.bytes)
		wanted.AtLeastOne = o.mayExceedLimit()
	}
	if responseFull := wanted.MaxBytes <= 0 && !wanted.AtLeastOne; responseFull && !c.discard {
		f.releaseRecords()
		return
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
		c.outgrown, c.discard = true, true
	case err != nil:
		o.fail(f, err)
	case set.to > set.from:
		c.sets = append(c.sets, set)
		o.bytes += set.to - set.from
	case set.next > w.offset:
		w.offset = set.next
		c.advanced = true
		// In version 3, this partition has used up the right to exceed the limit, which belongs to the next one.
		othersAffected := o.r.Version >= firstMaxBytesFetch
		hasMore := set.next < f.result.Offsets.HighWatermark
		if wanted.AtLeastOne && (hasMore || othersAffected) {
			c.discard = true
		}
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
