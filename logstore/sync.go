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

// SyncAll makes previously appended records durable. Logs that can use the journal share one sync, as do concurrent
// callers. SyncAll waits for the disk, so the caller must not hold locks. After an error it is unknown which records
// of that log are durable. A failed sync takes the log directory offline and is never retried.
func SyncAll(requests []SyncRequest) {
	journals := groupByJournal(requests)
	inParallel(len(journals), len(journals), func(i int) {
		logs := journals[i]
		logs[0].dir.journal.sync(logs)
		for _, l := range logs {
			l.release()
		}
	})

	var rest []*SyncRequest
	for i := range requests {
		r := &requests[i]
		r.Err = nil
		if !r.Log.flusher.isDurable(r.End) {
			rest = append(rest, r)
		}
	}
	inParallel(len(rest), maxParallelFlushes, func(i int) { rest[i].Err = rest[i].Log.flushFilesTo(rest[i].End) })
}

// groupByJournal returns the logs that a journal can make durable, grouped by log directory. It takes a reference to
// each.
func groupByJournal(requests []SyncRequest) (groups [][]*Log) {
	for _, r := range requests {
		l := r.Log
		if l.flusher.isDurable(r.End) || !l.acquireIfLoaded() {
			continue
		}
		if !l.fitsJournal() {
			l.release()
			continue
		}
		i := slices.IndexFunc(groups, func(logs []*Log) bool { return logs[0].dir == l.dir })
		if i < 0 {
			i = len(groups)
			groups = append(groups, make([]*Log, 0, len(requests)))
		}
		groups[i] = append(groups[i], l)
	}
	return groups
}
