package search

import (
	"slices"

	"blumfeld/internal/lineage"
	"blumfeld/logstore/epoch"
)

// This file has what a stop or a crash leaves of a log, and how it is opened again.

func (l openLog) close() {
	l.flush()
	l.terms.Open, l.clean = false, true
	l.save()
}

// killed returns the log without its memory. `flushed` stays, as the limit for a later power failure.
func (l log) killed() log {
	l.manifest = manifest{start: max(l.saved.start, l.base), flushed: l.flushed}
	l.epochs, l.leading, l.cut = nil, false, none
	return l
}

// withoutPower returns all that a power failure can leave: above the recovery point, the log ends anywhere, and each batch can be one from
// before a truncation.
func (l log) withoutPower() (logs []log) {
	versions := append(slices.Clip(l.truncated), l.segment)
	var extend func(s segment)
	extend = func(s segment) {
		if !slices.ContainsFunc(logs, func(other log) bool { return other.segment == s }) {
			left := l
			left.segment, left.truncated, left.flushed = s, nil, s.end
			logs = append(logs, left.killed())
		}
		for _, v := range versions {
			if v.base != s.base || v.end <= s.end {
				continue
			}
			// Recovery ends at a lower epoch; see logstore's checkContinues.
			if r := v.records[s.end]; s.end <= max(l.saved.start, s.base) || r.epoch >= s.records[s.end-1].epoch {
				longer := s
				longer.records[s.end], longer.end = r, s.end+1
				extend(longer)
			}
		}
	}
	for _, v := range versions {
		v.shorten(max(v.base, min(l.flushed, v.end)))
		extend(v)
	}
	return logs
}

func (l log) withoutManifest() log {
	l.saved, l.manifestLost, l.clean = manifest{unproven: none}, true, false
	return l.killed()
}

func (l openLog) load() {
	found := l.saved
	l.manifest, l.epochs = found, &epoch.Cache{}
	if l.start = max(l.start, l.base); l.start > l.end {
		found.terms = lineage.Saved{Lineage: lineage.Log{Lineage: found.terms.Lineage, End: l.start}.Emptied(l.start, l.w.newID)}
		l.saved.terms = found.terms
		l.startOver(l.start)
	}
	for offset := l.start; offset < l.end; offset++ {
		l.epochs.Assign(l.records[offset].epoch, offset)
	}
	l.SetHighWatermark(l.highWatermark)
	l.flushed = min(l.flushed, l.end)
	if l.saved.flushed = l.flushed; !l.clean {
		l.cut = max(l.start, l.flushed)
		l.Prove(min(l.unproven-1, l.cut))
	}
	l.recoverLineage(found)
	l.clean = false
}

func (l openLog) recoverLineage(found manifest) {
	trusted := max(found.flushed, found.start)
	if found.terms.Lineage == "" {
		if lost := !l.clean && (trusted == 0 || l.manifestLost); !lost || !l.lineages {
			return
		}
		trusted = 0
	}
	var runs []lineage.Run
	for _, e := range l.epochs.Entries() {
		if _, end := l.EndOffsetForEpoch(e.Epoch); end > trusted {
			runs = append(runs, lineage.Run{Epoch: e.Epoch, Start: e.Start, End: end})
		}
	}
	l.SetHighWatermark(found.terms.Committed(l.highWatermark, trusted, runs))
	var mustSave bool
	if l.terms, mustSave = found.terms.Recover(trusted, l.end, runs, l.w.newID); mustSave {
		l.save()
	}
}
