package replication

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica/follow"
	"blumfeld/internal/lineage"
	"blumfeld/logstore"
)

// Leader is a log at the moment of a fetch.
type Leader struct {
	Log      LeaderLog
	At       logstore.Offsets
	Mirrored bool
}

// CheckFollower returns nil, nil if the leader continues a position. `relied` says whether an election may rely on the follower's committed
// records. The errors are OFFSET_OUT_OF_RANGE and those of the log.
func (l Leader) CheckFollower(p Position, relied bool) (diverging *follow.EpochEnd, err error) {
	if p.LastEpoch != ByTerm {
		return l.checkEpoch(p.Offset, p.LastEpoch, !relied)
	}
	switch {
	case p.Offset < l.At.LogStart:
		return nil, kerr.OffsetOutOfRange
	case p.Offset > l.At.LogEnd, p.Confirms() && p.Offset > l.Log.Lineage().EndOf(p.Term):
		return &follow.EpochEnd{EndOffset: l.At.LogEnd}, nil
	}
	return nil, nil
}

// CheckConsumer is CheckFollower for a consumer, which knows only leader epochs (KIP-595).
func (l Leader) CheckConsumer(offset int64, lastEpoch int32) (diverging *follow.EpochEnd, err error) {
	return l.checkEpoch(offset, lastEpoch, false)
}

// Lineage returns Answer.Leader for an answer whose records end at an offset. That is 0 for one without records.
func (l Leader) Lineage(p Position, recordsEnd int64) *lineage.Log {
	own := lineage.Log{Lineage: l.Log.Lineage().Lineage.Before(l.At.LogEnd), End: l.At.LogEnd}
	covered := p.Confirms() && p.Offset >= l.At.LogStart && max(p.Offset, recordsEnd) <= own.EndOf(p.Term)
	if p.LastEpoch == ByTerm && covered || p.LastEpoch != ByTerm && own.Lineage == "" {
		return nil
	}
	return new(own)
}

// checkEpoch compares the leader epoch of the record before an offset. With `certain`, the asker must give up the records that this log
// cannot confirm because it has a gap there.
func (l Leader) checkEpoch(offset int64, lastEpoch int32, certain bool) (_ *follow.EpochEnd, err error) {
	if lastEpoch < 0 {
		return nil, nil
	}
	epoch, end := l.Log.EndOffsetForEpoch(lastEpoch)
	ahead := l.Mirrored && epoch < 0
	if ahead {
		epoch, end = EndOfForeignEpoch(l.Log, lastEpoch)
	}
	// Without epochs, or with only older ones, this log cannot show where the other diverges. Below its start, a truncation would not help.
	if epoch < 0 || end < 0 || offset < l.At.LogStart {
		return nil, kerr.OffsetOutOfRange
	}
	if certain && !ahead && offset < l.At.LogEnd {
		if epoch, end, err = l.Log.CertainEndForEpoch(lastEpoch); err != nil {
			return nil, err
		}
	}
	if epoch < lastEpoch || end < offset {
		return &follow.EpochEnd{Epoch: epoch, EndOffset: end}, nil
	}
	return nil, nil
}

// EndOfForeignEpoch is the answer of a mirrored log for a newer epoch than it has. It is the one that the log will give after a promotion.
func EndOfForeignEpoch(log LeaderLog, epoch int32) (int32, int64) {
	end := log.Lineage().End
	if latest, ok := log.LatestEpoch(); ok {
		epoch = min(epoch, latest)
	}
	return epoch, end
}
