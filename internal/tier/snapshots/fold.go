package snapshots

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"blumfeld/broker/share"
	"blumfeld/broker/share/state"
	"blumfeld/controller/metadata"
	"blumfeld/protocol/batch"
)

// Fold reduces a partition of __consumer_offsets or __share_group_state to one record for each key. Open and aborted transactions have no
// effect. Tombstones stay, so that two folds can be compared.
type Fold struct {
	latest  map[string]batch.Record
	pending map[int64][]batch.Record   // by producer
	shares  map[share.Key]*state.State // nil for offsets
}

// NewFold returns an empty Fold for a topic.
func NewFold(topic string) *Fold {
	f := &Fold{latest: make(map[string]batch.Record), pending: make(map[int64][]batch.Record)}
	if topic == metadata.ShareGroupStateTopic {
		f.shares = make(map[share.Key]*state.State)
	}
	return f
}

func shareKey(k share.Key) []byte { return (&state.Record{Kind: state.Snapshot}).AppendKey(nil, k) }

// Add applies the next batch, and keeps no reference to it.
func (f *Fold) Add(b batch.Batch) error {
	if f.shares != nil {
		return state.ReadBatch(b, func(k share.Key, r *state.Record, offset int64) {
			f.shares[k] = r.Apply(f.shares[k])
			f.set(batch.Record{Offset: offset, Timestamp: b.MaxTimestamp(), Key: shareKey(k)})
		})
	}
	if b.IsControl() {
		kind, empty, err := b.ControlType()
		if err == nil && !empty && kind == batch.Commit {
			f.set(f.pending[b.ProducerID()]...)
		}
		delete(f.pending, b.ProducerID())
		return err
	}
	for r, err := range b.Records() {
		if err != nil {
			return err
		}
		var headers []batch.Header
		for key, value := range r.Headers.All() {
			headers = append(headers, batch.Header{Key: string(key), Value: value})
		}
		r.Key, r.Value, r.Headers = bytes.Clone(r.Key), bytes.Clone(r.Value), batch.NewHeaders(headers...)
		if b.IsTransactional() {
			f.pending[b.ProducerID()] = append(f.pending[b.ProducerID()], r)
		} else {
			f.set(r)
		}
	}
	return nil
}

// set lets the order of the records decide, not that of the markers.
func (f *Fold) set(records ...batch.Record) {
	for _, r := range records {
		if r.Offset >= f.latest[string(r.Key)].Offset {
			f.latest[string(r.Key)] = r
		}
	}
}

// Lacks reports whether a record is newer than the one that the Fold has for its key.
func (f *Fold) Lacks(r batch.Record) bool {
	own, ok := f.latest[string(r.Key)]
	return !ok || own.Timestamp < r.Timestamp
}

// Records returns the records in the order of the log.
func (f *Fold) Records() []batch.Record {
	for k, s := range f.shares {
		if r := f.latest[string(shareKey(k))]; s != nil {
			r.Value = s.Snapshot(s.Written).AppendValue(nil)
			f.set(r)
		}
	}
	return slices.SortedFunc(maps.Values(f.latest), func(a, b batch.Record) int { return cmp.Compare(a.Offset, b.Offset) })
}

// Batches gives each record a batch, which so has the record's time. The first one gets the offset `base`.
func Batches(records []batch.Record, base int64, leaderEpoch int32) (run []byte) {
	w := batch.NewBuilder()
	for i, r := range records {
		w.Reset()
		w.BaseOffset, w.LeaderEpoch = base+int64(i), leaderEpoch
		run = append(run, w.Add(r).Build()...)
	}
	return run
}
