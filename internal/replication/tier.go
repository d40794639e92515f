package replication

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/lineage"
	"blumfeld/internal/tier"
	"blumfeld/protocol/batch"
)

// A new leader compares its log with the pointer of its tier, so it needs no bucket for this. Where the terms say nothing, it cannot compare
// batches as a follower does. Then the leader epoch and the checksum of the last uploaded batch decide.

func compareWithTier(log Log, t tier.Pointer) (agreed int64, next lineage.Relation) {
	return lineage.Compare(log.Lineage(), lineage.Log{Lineage: t.Lineage, End: t.End})
}

// MayContinue is Continues without a read. It is false if only a read can tell.
func MayContinue(log Log, t tier.Pointer) bool {
	continues, proven := continuesTier(log, t)
	return continues && proven
}

// Continues reports whether a log has the last uploaded record, or begins after it.
func Continues(log Log, t tier.Pointer) (bool, error) {
	continues, proven := continuesTier(log, t)
	if !continues || proven {
		return continues, nil
	}
	last, err := log.Batches(t.End-1, 0)
	if err != nil || len(last) > 0 {
		return err == nil && batch.Batch(last).CRC() == t.LastCRC, err
	}
	if !t.Adopted { // nothing hints at a fork, so damage must not keep the partition offline
		return true, nil
	}
	if end, err := log.EndOfBatches(log.Offsets().LogEnd); err != nil || end < t.End {
		return false, err
	}
	return false, fmt.Errorf("the batch before offset %d cannot be compared with the tier: %w", t.End, kerr.CorruptMessage) // damage proves no fork
}

func continuesTier(log Log, t tier.Pointer) (continues, proven bool) {
	at := log.Offsets()
	if !t.HasRecords() || at.LogStart >= t.End {
		return true, true
	}
	if agreed, next := compareWithTier(log, t); next == lineage.Prefix || next == lineage.Forked {
		return agreed == t.End, true
	}
	epoch, _ := log.EpochAt(t.End - 1)
	return at.LogEnd >= t.End && epoch == t.LastEpoch, t.Lineage == "" && !t.Adopted // format 5 trusts the epoch
}

// Yield replaces a log that does not continue the tier by an empty one that does. The records that the bucket may lack become a stray.
func Yield(log Log, t tier.Pointer) error {
	agreed, next := compareWithTier(log, t)
	if next == lineage.NoTerms && t.Adopted {
		agreed = t.Fork
	} else if at := log.Offsets(); next == lineage.NoTerms { // the metadata has not gone back, so an epoch names one history
		agreed = at.HighWatermark
		if epoch, _ := log.EpochAt(at.LogEnd - 1); epoch == t.LastEpoch {
			agreed = at.LogEnd
		}
	}
	if err := log.KeepAsStray(agreed); err != nil {
		return err
	}
	if err := log.StartWith(t.End, nil); err != nil {
		return err
	}
	// The log lacks the producers of the uploaded records, so it keeps the recovered term that StartWith has given it.
	last := log.Lineage().Lineage.Last()
	if last.Start = t.End - 1; last.ID == 0 {
		return nil
	}
	return log.SetLineage(t.Lineage.With(last))
}
