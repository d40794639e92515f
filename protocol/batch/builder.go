package batch

import "encoding/binary"

// Builder builds one batch from records, for internal topics, control batches and tests.
// Use NewBuilder: the zero value does not work. The caller may set the exported fields
// before it calls Build.
type Builder struct {
	BaseOffset    int64
	LeaderEpoch   int32
	Codec         Codec
	ProducerID    int64
	ProducerEpoch int16
	BaseSequence  int32
	Transactional bool
	Control       bool
	// LogAppendTime is the timestamp of all records in ms. With NoTimestamp each record
	// keeps its own timestamp.
	LogAppendTime int64

	records   []byte
	count     int32
	lastDelta int32
	baseTime  int64
	maxTime   int64
}

// NewBuilder returns a builder for a batch of a producer without idempotence: base
// offset 0, no leader epoch, no producer id.
func NewBuilder() *Builder {
	return &Builder{
		LeaderEpoch:   NoLeaderEpoch,
		ProducerID:    NoProducerID,
		ProducerEpoch: NoProducerEpoch,
		BaseSequence:  NoSequence,
		LogAppendTime: NoTimestamp,
		lastDelta:     -1,
		baseTime:      NoTimestamp,
		maxTime:       NoTimestamp,
	}
}

// Add appends a record at the next offset and returns the builder. It ignores the
// offset in r.
func (w *Builder) Add(r Record) *Builder {
	return w.add(w.lastDelta+1, r)
}

// AddAt appends a record at the offset in r, for batches with gaps between the offsets,
// as after compaction. Set BaseOffset before the first call.
func (w *Builder) AddAt(r Record) *Builder {
	return w.add(int32(r.Offset-w.BaseOffset), r)
}

func (w *Builder) add(delta int32, r Record) *Builder {
	w.track(delta, r.Timestamp)
	w.records = AppendRecord(w.records, delta, r.Timestamp-w.baseTime, r)
	return w
}

// track updates the header fields for one more record.
func (w *Builder) track(delta int32, timestamp int64) {
	if w.count == 0 {
		w.baseTime = timestamp
	}
	w.maxTime = max(w.maxTime, timestamp)
	w.lastDelta = max(w.lastDelta, delta)
	w.count++
}

// Reset removes all records, so that the builder can build another batch in the same memory. The exported fields keep
// their values.
func (w *Builder) Reset() {
	w.records, w.count, w.lastDelta, w.baseTime, w.maxTime = w.records[:0], 0, -1, NoTimestamp, NoTimestamp
}

// Len returns the number of records. Size returns the size of the batch in bytes without
// compression.
func (w *Builder) Len() int  { return int(w.count) }
func (w *Builder) Size() int { return HeaderSize + len(w.records) }

// Build returns the batch. The batch shares no memory with the builder, so later calls
// of Add do not change the batch. Build panics for an unknown codec.
func (w *Builder) Build() Batch {
	b := make(Batch, HeaderSize, HeaderSize+len(w.records))
	return w.seal(appendCompressed(b, w.Codec, w.records))
}

// seal fills in the header of a batch whose records are complete.
func (w *Builder) seal(b Batch) Batch {
	attributes := uint16(w.Codec)
	if w.Transactional {
		attributes |= transactionalBit
	}
	if w.Control {
		attributes |= controlBit
	}
	maxTime := w.maxTime
	if w.LogAppendTime != NoTimestamp {
		attributes |= logAppendTimeBit
		maxTime = w.LogAppendTime
	}
	binary.BigEndian.PutUint32(b[lengthAt:], uint32(len(b)-logOverhead))
	b[magicAt] = Magic
	binary.BigEndian.PutUint16(b[attributesAt:], attributes)
	binary.BigEndian.PutUint32(b[lastOffsetDeltaAt:], uint32(max(w.lastDelta, 0)))
	binary.BigEndian.PutUint64(b[baseTimestampAt:], uint64(w.baseTime))
	binary.BigEndian.PutUint64(b[maxTimestampAt:], uint64(maxTime))
	binary.BigEndian.PutUint64(b[producerIDAt:], uint64(w.ProducerID))
	binary.BigEndian.PutUint16(b[producerEpochAt:], uint16(w.ProducerEpoch))
	binary.BigEndian.PutUint32(b[baseSequenceAt:], uint32(w.BaseSequence))
	binary.BigEndian.PutUint32(b[countAt:], uint32(w.count))
	b.Stamp(w.BaseOffset, w.LeaderEpoch)
	b.putCRC()
	return b
}

// Empty returns a batch without records for the offsets from `first` to `last`. Kafka's compaction leaves such batches
// too. The difference of the offsets must fit into an int32.
func Empty(first, last int64, leaderEpoch int32) Batch {
	w := NewBuilder()
	w.BaseOffset, w.LeaderEpoch, w.lastDelta = first, leaderEpoch, int32(last-first)
	return w.Build()
}
