package compact

import (
	"blumfeld/protocol/batch"
)

// Producer has the state of an active producer: the last offset of its last data batch, and its epoch. The offset is -1
// if only a marker is left.
type Producer struct {
	LastDataOffset int64
	Epoch          int16
}

// Retention selects the records and batches that stay (the filter in Kafka's Cleaner.cleanInto). It must get all
// batches of the log in order.
type Retention struct {
	Map       *OffsetMap
	Txns      *Txns
	Producers map[int64]Producer
	Now       int64 // ms
	// DeleteRetentionMs is delete.retention.ms. Tombstones and markers stay for this time. For a tombstone the time
	// begins with the first cleaning that keeps it. For a marker the time begins with the first cleaning that finds no
	// records of the marker's transaction.
	DeleteRetentionMs int64
	// Delay is how long tombstones and markers stay after their delete horizon, in ms.
	Delay int64
	// Held reports whether the tombstone or marker at an offset must stay although its time is over. It can be nil.
	Held func(offset int64) bool

	// PurgedTo is the offset after the last tombstone or marker that was removed because its time was over, or 0.
	PurgedTo int64
	// Keyless is the number of records without a key. They are invalid in a compacted log and are removed.
	Keyless int64
}

// Filter returns the filter for the records of a batch. ok is false if the whole batch is removed. The argument `end`
// is true for the last batch of a new segment. At least the header of this batch stays, so that the segment keeps its
// end offset. (Kafka keeps such a header only for the last batch of a whole cleaning. Our rule costs 61 bytes for each
// additional header. With our rule, recovery knows that a gap between segments is lost data.)
//
// Errors: kerr.InvalidRecord if a control batch cannot be read.
func (r *Retention) Filter(b batch.Batch, end bool) (f batch.Filter, ok bool, err error) {
	discard := false
	if b.IsControl() {
		kind, empty, err := b.ControlType()
		if err != nil {
			return f, false, err
		}
		f.Marker = r.Txns.AddMarker(b, kind, empty)
		horizon, has := b.DeleteHorizon()
		discard = f.Marker && has && horizon <= r.Now-r.Delay && r.purge(b.LastOffset())
	} else {
		discard = r.Txns.AddData(b)
	}
	f.KeepEmpty = end || r.isLastOfProducer(b)
	f.DeleteHorizon = r.Now + r.DeleteRetentionMs
	switch {
	case discard:
		f.Keep = func(batch.Record) bool { return false }
		return f, f.KeepEmpty, nil
	case b.IsControl():
		f.Keep = func(batch.Record) bool { return true }
	default:
		horizon, has := b.DeleteHorizon()
		over := has && horizon <= r.Now-r.Delay
		f.Keep = func(rec batch.Record) bool { return r.keep(rec, over) }
	}
	return f, true, nil
}

// isLastOfProducer reports whether the batch has the state of an active producer: its last sequence number, or its
// epoch if only markers are left.
func (r *Retention) isLastOfProducer(b batch.Batch) bool {
	if !b.HasProducerID() {
		return false
	}
	p, ok := r.Producers[b.ProducerID()]
	switch {
	case !ok:
		return false
	case p.LastDataOffset >= 0:
		return b.LastOffset() == p.LastDataOffset
	}
	return b.IsControl() && b.ProducerEpoch() == p.Epoch
}

// keep reports whether a record stays. A record whose offset is above Map.Latest() always stays. All other records
// follow three rules. A record without a key is removed. Any other record stays only if it is the newest record of its
// key. A tombstone is also removed if the parameter `over` is true, because then its retention time is over.
func (r *Retention) keep(rec batch.Record, over bool) bool {
	if rec.Offset > r.Map.Latest() {
		return true
	}
	if rec.Key == nil {
		r.Keyless++
		return false
	}
	return rec.Offset >= r.Map.Get(rec.Key) && !(over && rec.Value == nil && r.purge(rec.Offset))
}

// purge reports whether a tombstone or marker whose time is over is removed.
func (r *Retention) purge(offset int64) bool {
	if r.Held != nil && r.Held(offset) {
		return false
	}
	r.PurgedTo = offset + 1
	return true
}
