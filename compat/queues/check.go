package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

// ackType is the name of an acknowledgement type in Java and Python.
type ackType string

const accept, release, reject ackType = "ACCEPT", "RELEASE", "REJECT"

// delivery is a record that a member has received, and what became of it.
type delivery struct {
	record
	Count int

	member int
	// The broker delivered the record before `received`, and learns of `ack` after `decided`. A slow machine widens
	// both gaps, which can hide a violation but cannot cause one.
	received, decided time.Time
	ack               ackType // empty until it is decided
	answered          bool
	// confirmed means that the acknowledgement succeeded, so the member still held the record. Otherwise the record may
	// have waited in the client while its lock expired or its leader was killed, and other members moved on.
	confirmed bool
}

// history is all that the checker knows about a group.
type history struct {
	scenario
	jobs       []job      // in the order of their offsets
	deliveries []delivery // in the order in which they were received
	letters    []deadLetter
}

type errorList []error

func (l *errorList) addf(format string, args ...any) { *l = append(*l, fmt.Errorf(format, args...)) }

func find(jobs []job, offset int64) (job, bool) {
	compare := func(j job, offset int64) int { return cmp.Compare(j.Offset, offset) }
	i, found := slices.BinarySearchFunc(jobs, offset, compare)
	if !found {
		return job{}, false
	}
	return jobs[i], true
}

func (h history) visible(j job) bool { return h.uncommitted || !j.aborted }

// violations returns the broken guarantees. No later event can repair them.
func (h history) violations() []error {
	return slices.Concat(h.wrongRecords(), h.earlyDeliveries(), h.earlyRetries(), h.disorder(), h.wrongLetters())
}

// checkConfirmed returns an error if the checks that rely on confirmed acknowledgements had nothing to check.
func (h history) checkConfirmed() error {
	confirmed := make(map[int64]int) // by offset
	released, retried := false, false
	for _, d := range h.deliveries {
		released = released || d.ack == release
		if d.confirmed {
			confirmed[d.Offset]++
			retried = retried || confirmed[d.Offset] > 1
		}
	}
	switch {
	case len(confirmed) == 0:
		return errors.New("no acknowledgement was confirmed")
	case h.flaky && released && !retried:
		return errors.New("no retry was confirmed")
	}
	return nil
}

func (h history) wrongRecords() (errs errorList) {
	for _, d := range h.deliveries {
		j, found := find(h.jobs, d.Offset)
		switch {
		case !found || !h.visible(j):
			errs.addf("offset %d was delivered, but is aborted or no record", d.Offset)
		case !d.equal(j.record):
			errs.addf("offset %d was changed: got %.40v, want %.40v", d.Offset, d.record, j.record)
		case d.Count < 1 || d.Count > deliveryLimit:
			errs.addf("offset %d has the delivery count %d", d.Offset, d.Count)
		}
	}
	return errs
}

func (h history) earlyDeliveries() (errs errorList) {
	for _, d := range h.deliveries {
		j, _ := find(h.jobs, d.Offset)
		if early := h.dueTime(j).Sub(d.received); early > 0 {
			errs.addf("offset %d was delivered %v before its due time", d.Offset, early)
		}
	}
	return errs
}

// earlyRetries checks the deliveries that follow a confirmed acknowledgement of the same record.
func (h history) earlyRetries() (errs errorList) {
	previous := make(map[int64]delivery)
	for _, d := range h.deliveries {
		if !d.confirmed {
			continue
		}
		last, repeated := previous[d.Offset]
		previous[d.Offset] = d
		if !repeated {
			continue
		}
		waited, want := d.received.Sub(last.decided), h.backoffAfter(max(last.Count, 1))
		switch {
		case last.ack != release:
			errs.addf("offset %d was delivered again after a confirmed %s", d.Offset, last.ack)
		case waited < want:
			errs.addf("offset %d was retried %v after delivery %d, want a backoff of %v",
				d.Offset, waited, last.Count, want)
		}
	}
	return errs
}

func (h history) disorder() (errs errorList) {
	if !h.ordered {
		return nil
	}
	predecessors, finished := h.predecessors(), h.finishTimes()
	newest := make(map[string]int64) // by key
	for _, d := range h.deliveries {
		if d.Key == nil {
			continue
		}
		if later := newest[string(d.Key)]; later > d.Offset && d.confirmed {
			errs.addf("key %q: offset %d was delivered after its successor %d", d.Key, d.Offset, later)
		}
		newest[string(d.Key)] = max(newest[string(d.Key)], d.Offset)
		p, found := predecessors[d.Offset]
		if !found {
			continue
		}
		at, done := finished[p.Offset]
		if !done && h.deadLetters(p) {
			continue // the suite may not have read the dead letter yet
		}
		if !done || at.After(d.received) {
			errs.addf("key %q: offset %d was delivered before its predecessor %d was finished",
				d.Key, d.Offset, p.Offset)
		}
	}
	return errs
}

// predecessors maps each offset to the previous job with the same key.
func (h history) predecessors() map[int64]job {
	predecessors, last := make(map[int64]job), make(map[string]job)
	for _, j := range h.jobs {
		if j.Key == nil || !h.visible(j) {
			continue
		}
		if p, found := last[string(j.Key)]; found {
			predecessors[j.Offset] = p
		}
		last[string(j.Key)] = j
	}
	return predecessors
}

// finishTimes maps offsets to the time of their first acceptance or dead letter. An acknowledgement counts even if it
// failed, because the leader may have saved it just before it was killed.
func (h history) finishTimes() map[int64]time.Time {
	times := make(map[int64]time.Time)
	finish := func(offset int64, at time.Time) {
		if first, found := times[offset]; !found || at.Before(first) {
			times[offset] = at
		}
	}
	for _, d := range h.deliveries {
		if d.ack == accept {
			finish(d.Offset, d.decided)
		}
	}
	for _, l := range h.letters {
		finish(l.offset, l.written)
	}
	return times
}

func (h history) wrongLetters() (errs errorList) {
	for _, l := range h.letters {
		j, _ := find(h.jobs, l.offset)
		switch {
		case !h.visible(j) || !h.deadLetters(j):
			errs.addf("offset %d has an unexpected dead letter", l.offset)
		case !sameBytes(l.key, j.Key) || !sameBytes(l.value, j.Value):
			errs.addf("the dead letter of offset %d has another key or value", l.offset)
		case !j.invalid && l.deliveries != deliveryLimit:
			errs.addf("offset %d became a dead letter after %d deliveries, want %d",
				l.offset, l.deliveries, deliveryLimit)
		}
	}
	return errs
}

// outstanding returns the offsets that have yet to be finished, and the number of those that must stay unfinished.
func (h history) outstanding() (missing []int64, remaining int64) {
	finished := h.finishTimes()
	stuckKeys := make(map[string]bool)
	for _, j := range h.jobs {
		if !h.visible(j) {
			continue
		}
		waits := (h.stuck && j.stuck) || (h.timeHeader && j.parked)
		if h.ordered && j.Key != nil {
			waits = waits || stuckKeys[string(j.Key)]
			stuckKeys[string(j.Key)] = waits
		}
		if waits {
			remaining++
		} else if _, done := finished[j.Offset]; !done {
			missing = append(missing, j.Offset)
		}
	}
	return missing, remaining
}
