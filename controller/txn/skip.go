package txn

import (
	"context"
	"fmt"

	"blumfeld/controller/shard"
	"blumfeld/controller/store"
)

// SkipEpochs repairs a store that has lost its newest changes, if the logs cannot be read. It raises the epochs of coordinators
// by `gap`, so that the leaders accept their markers. Running producers are fenced, and their open transactions will abort. It
// must run before a Coordinator starts.
//
// Producers get their last epoch, and so continue under new ids. A log can have an open transaction that the store has lost, and the next
// commit under the same id would make its records visible.
//
// A transaction that is about to commit keeps its epoch. With a higher one, its markers could commit a part of a later transaction.
func SkipEpochs(ctx context.Context, s store.Store, gap int16) error {
	highest, err := shard.HighestEpoch(ctx, s, ownerPrefix)
	if err != nil {
		return fmt.Errorf("txn: read the coordinator epochs: %w", err)
	}
	if err := RaiseCoordinatorEpoch(ctx, s, highest+int32(gap)); err != nil {
		return err
	}
	kvs, err := readAll(ctx, s)
	if err != nil {
		return err
	}
	w := recordWriter{store: s}
	for _, kv := range kvs {
		d, err := decodeMetadata(kv.Value)
		if err != nil || d.state == PrepareCommit || exhausted(d.epoch) {
			continue // a damaged record must not prevent the repair
		}
		d.epoch, d.lastEpoch = maxEpoch-1, noEpoch
		if err := w.put(ctx, kv.Key, d.encode()); err != nil {
			return err
		}
	}
	return w.flush(ctx)
}

// SkipCommitting covers the transactions that SkipEpochs leaves alone. The logs can have later epochs of their producers too, so each
// continues under a new producer id after its commit. The ids count down from `unused`.
func SkipCommitting(ctx context.Context, s store.Store, unused int64) error {
	kvs, err := readAll(ctx, s)
	if err != nil {
		return err
	}
	w := recordWriter{store: s}
	for i, kv := range kvs {
		if d, err := decodeMetadata(kv.Value); err == nil && d.state == PrepareCommit {
			d.nextProducerID = unused - int64(i)
			if err := w.put(ctx, kv.Key, d.encode()); err != nil {
				return err
			}
		}
	}
	return w.flush(ctx)
}
