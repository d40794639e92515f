// Package follow owns the rules by which a follower changes its log. The leader's answers to its fetches tell it to append
// records, to truncate its log, or to replace its log by an empty one. The package has no clock, no network and no files.
// It must not know metadata or how a log is stored.
//
// A follower never truncates to its high watermark. Otherwise it could lose committed records, and then become the leader
// (KIP-101). It truncates where its log and the leader's log begin to differ, as their leader epochs show (KIP-279).
package follow

// EpochEnd is a leader epoch and the offset one past its last record.
type EpochEnd struct {
	Epoch     int32
	EndOffset int64
}

// Log is the follower's log, as the rules see it.
type Log struct {
	Start, HighWatermark, End int64
	Empty                     func() bool // reports whether the log has no records
	// EndOffsetForEpoch returns the largest leader epoch of the log that is not above the given epoch, and its end offset.
	// It returns -1, -1 if all epochs of the log are older than the given epoch, or if the log has no epochs.
	EndOffsetForEpoch func(epoch int32) (int32, int64)
}

// TruncateTo returns the end to which the follower truncates its log, after the leader has said that the logs diverge.
// `leader` is the largest epoch in the leader's log that is not above the epoch of the follower's last record.
//
// Sometimes one step is not enough, because the records before the new end diverge too. The next fetch shows this. Each step
// removes an epoch or part of an epoch, so the number of steps is limited.
func TruncateTo(l Log, leader EpochEnd) int64 {
	end := min(leader.EndOffset, l.End)
	if found, own := l.EndOffsetForEpoch(leader.Epoch); found >= 0 {
		end = min(end, own)
	}
	return end
}

// RestartAt returns the first offset of an empty log. The follower replaces its log by this empty log after the
// leader has refused the follower's offset. leaderStart is the first offset in the leader's log.
//
// ok is false if the follower has records that are not deleted, and its log does not end before leaderStart. Then the leader
// has not deleted the follower's next record, but has refused the offset for another reason. The follower keeps its records:
// they may be the only copy of committed records.
func RestartAt(l Log, leaderStart int64) (start int64, ok bool) {
	return leaderStart, l.End < leaderStart || l.Start == l.End || l.Empty()
}

// IsObsolete reports whether the follower replaces its log by an empty log that begins at the leader's log start. This is necessary if
// the leader has deleted all records that the follower has. fromLeader says whether these records are known to agree with the leader's.
//
// Usually it is not enough to raise the log start. The leader has no epochs for deleted records, so it cannot say whether the
// follower's records diverge. If a crash then undid the new log start, diverging records would be visible again.
//
// But they agree, for example, if the follower's last record is from the current leader. If no record is missing
// either, the follower only raises its log start. So it still recognizes the last batches of idempotent producers.
func IsObsolete(l Log, leaderStart int64, fromLeader bool) bool {
	complete := l.End == leaderStart && fromLeader
	return l.End <= leaderStart && !complete && !l.Empty()
}

// Offsets returns the follower's high watermark and log start after an answer of the leader. They never move back. The high
// watermark is not above the end of the follower's log, and the log start is not above the high watermark.
func Offsets(l Log, leaderHighWatermark, leaderStart int64) (highWatermark, start int64) {
	highWatermark = max(l.HighWatermark, min(leaderHighWatermark, l.End))
	return highWatermark, max(l.Start, min(leaderStart, highWatermark))
}
