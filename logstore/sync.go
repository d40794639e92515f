package logstore

import "slices"

// maxParallelFlushes limits the logs that one SyncAll flushes at a time. Each occupies a thread while it waits.
const maxParallelFlushes = 32

// SyncRequest asks SyncAll to make the records of Log below End durable.
type SyncRequest struct {
	Log *Log
	End int64
	Err error // set by SyncAll
}

func (r *SyncRequest) isPending() bool { return !r.Log.flusher.isDurable(r.End) }

// SyncAll makes previously appended records durable. Logs that can use the journal share one sync, as do concurrent
// callers. SyncAll waits for the disk, so the caller must not hold locks. After an error it is unknown which records
// of that log are durable. A failed sync takes the log directory offline and is never retried.
func SyncAll(requests []SyncRequest) {
	journals := queueByJournal(requests)
	inParallel(len(journals), len(journals), func(i int) {
		queued := journals[i]
		queued[0].Log.dir.journal.sync(queued)
	})

	var rest []*SyncRequest
	for i := range requests {
		r := &requests[i]
		r.Err = nil
		if r.isPending() {
			rest = append(rest, r)
		}
	}
	inParallel(len(rest), maxParallelFlushes, func(i int) { rest[i].Err = rest[i].Log.flushFilesTo(rest[i].End) })
}

// queueByJournal queues the requests that a journal can complete, and returns them grouped by log directory.
func queueByJournal(requests []SyncRequest) (groups [][]*SyncRequest) {
	for n := range requests {
		r := &requests[n]
		if !r.isPending() || !r.Log.queueForJournal() {
			continue
		}
		i := slices.IndexFunc(groups, func(group []*SyncRequest) bool { return group[0].Log.dir == r.Log.dir })
		if i < 0 {
			i = len(groups)
			groups = append(groups, make([]*SyncRequest, 0, len(requests)))
		}
		groups[i] = append(groups[i], r)
	}
	return groups
}
