package txn

import (
	"context"
	"fmt"
	"slices"

	"blumfeld/controller/store"
	"blumfeld/internal/decision"
)

// OpenTransaction is a transaction that is open in the log of a partition.
type OpenTransaction struct {
	ProducerID int64
	Epoch      int16
	Partition  TopicPartition
	TopicID    [16]byte
	Start      decision.Position // of its first record
	// InDoubt means that the log may have lost a marker that a running coordinator counts as written.
	InDoubt bool
}

// Outcome tells how an open transaction ends.
type Outcome uint8

const (
	Pending   Outcome = iota // its marker will come
	Committed                // it was committed, and its marker may never come
	Aborted                  // it was aborted or is unknown, and its marker may never come
)

// Outcomes returns the outcome of each given transaction, according to the store. A transaction that is not Pending is
// hanging, and the caller must write its marker. There are three causes: the log has lost the marker; the store has
// lost the transactional id; or the producer wrote outside its transaction while
// transaction.partition.verification.enable was false. A transaction is Committed only if the store proves it.
//
// The caller must read the open transactions before the call. A producer adds a partition before it writes to it, so
// the store then has every transaction that is still running. After the call the producer can begin another one, so the
// caller may end a transaction only if it has not changed; see Markers.OpenBefore.
//
// __transaction_state must have n partitions.
func Outcomes(ctx context.Context, s store.Store, n int32, open []OpenTransaction) ([]Outcome, error) {
	byProducer := make(map[int64][]int) // indexes in open
	for i, o := range open {
		byProducer[o.ProducerID] = append(byProducer[o.ProducerID], i)
	}
	outcomes := slices.Repeat([]Outcome{Aborted}, len(open))
	for p := range n { // one partition after the other, because there can be many ids
		records, err := readRecords(ctx, s, p)
		if err != nil {
			return nil, fmt.Errorf("txn: read the transactional ids: %w", err)
		}
		for _, d := range records {
			for _, id := range d.producerIDs() {
				for _, i := range byProducer[id] {
					if outcome := d.outcome(&open[i]); outcome != Aborted {
						outcomes[i] = outcome
					}
				}
			}
		}
	}
	return outcomes, nil
}

// producerIDs returns the current and former producer ids that the record mentions.
func (d *metadata) producerIDs() []int64 {
	ids := []int64{d.producerID, d.prevProducerID}
	for _, r := range slices.Concat(d.archive.decisions, d.decisions) {
		ids = append(ids, r.ProducerID)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// outcome returns how o ends, according to the record of one transactional id.
func (d *metadata) outcome(o *OpenTransaction) Outcome {
	key := decision.Key{ProducerID: o.ProducerID, TopicID: o.TopicID, Partition: o.Partition.Partition}
	ended, committed := d.archive.decisions.Outcome(key, o.Epoch, o.Start)
	if !ended {
		ended, committed = d.decisions.Outcome(key, o.Epoch, o.Start)
	}
	switch {
	case committed, d.committedEpoch(o):
		return Committed
	case ended, !d.isCurrent(o):
		return Aborted
	case d.state == Ongoing, !o.InDoubt:
		return Pending
	case d.state == PrepareCommit:
		return Committed
	default:
		return Aborted
	}
}

// isCurrent reports whether o matches the transaction that the coordinator has not completed yet.
func (d *metadata) isCurrent(o *OpenTransaction) bool {
	if d.producerID != o.ProducerID || !d.contains(o.Partition) {
		return false
	}
	switch {
	case d.state == PrepareAbort: // fencing changes the epoch, and an abort is also right for an unknown transaction
		return true
	case d.state == PrepareCommit && d.version >= 2:
		return o.Epoch == d.lastEpoch
	case d.state == PrepareCommit, d.state == Ongoing:
		return o.Epoch == d.epoch
	default:
		return false
	}
}

// committedEpoch reports whether the epoch proves that o is the last committed transaction. It covers records without
// decisions, from an import or an older version. Only the new protocol gives each transaction its own epoch.
func (d *metadata) committedEpoch(o *OpenTransaction) bool {
	producerID := d.producerID
	if d.epoch == 0 { // the commit has replaced the producer id
		producerID = d.prevProducerID
	}
	return d.state == CompleteCommit && d.version >= 2 && o.ProducerID == producerID && o.Epoch == d.lastEpoch
}
