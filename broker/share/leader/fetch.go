package leader

import (
	"context"
	"errors"
	"time"

	"blumfeld/broker/replica"
)

// Fetch gives a member records of several partitions. It waits for records if there are none.
type Fetch struct {
	Read
	MinBytes  int
	Deadline  time.Time       // the end of the wait
	Interrupt <-chan struct{} // ends the wait earlier; can be nil
	// Replica returns the replica of a partition, or an error if this broker does not have it.
	Replica func(Wanted) (*replica.Partition, error)

	Wanted  []Wanted
	Results []Result // one for each partition of Wanted
	leader  *Leader
	group   string
	done    bool // the result is complete
}

// Result is the result of a Fetch for one partition.
type Result struct {
	Records
	Err error

	replica   *replica.Partition
	partition *Partition
}

// Fetch prepares f for a member and its partitions.
func (l *Leader) Fetch(f *Fetch, s *Session, wanted []Wanted) {
	if f.MaxRecords <= 0 || f.MaxBytes <= 0 {
		wanted = nil
	}
	if len(wanted) > 0 {
		s.mu.Lock()
		s.fetches++
		s.mu.Unlock()
	}
	f.leader, f.group, f.Member, f.Wanted, f.Results = l, s.group, s.member, wanted, make([]Result, len(wanted))
}

// Try reads all partitions once. It reports whether the result is complete: the member has got records, or waiting cannot help, because all
// partitions have errors or the session has ended.
func (f *Fetch) Try() bool {
	if f.done || len(f.Wanted) == 0 {
		return true
	}
	f.done = f.read()
	if !f.leader.hasSession(f.group, f.Member) {
		// Perhaps the session ended just before the member got these records. The end of the session did not release them then, so release
		// them now.
		for i := range f.Results {
			if p := f.Results[i].partition; p != nil {
				p.leave(f.Member)
			}
		}
		f.done = true
	}
	return f.done
}

// read reads all partitions once. It reports whether the member has got records, or all partitions have errors.
func (f *Fetch) read() bool {
	failed := 0
	for i := range f.Results {
		if f.find(i); f.Results[i].Err != nil {
			failed++
		}
	}
	if failed == len(f.Results) {
		return true
	}
	if f.MinBytes > 1 && f.leader.Now().Before(f.Deadline) && !f.enough() {
		return false
	}
	r, found, pending := f.Read, false, 0
	if r.Config.Queue.Enabled() {
		r.MaxBytes = min(r.MaxBytes, maxQueueResponseBytes)
	}
	for i := range f.Results {
		o := &f.Results[i]
		if o.Err != nil || r.MaxBytes <= 0 || r.MaxRecords <= 0 {
			continue
		}
		if o.Records, o.Err = o.partition.Read(r); errors.Is(o.Err, errReplaced) {
			o.Err = nil // the next Try uses the new share partition
			continue
		}
		if errors.Is(o.Err, replica.ErrRemote) && f.leader.Now().Before(f.Deadline) {
			o.Err = nil // or the member would ask again at once
		}
		if o.Err != nil {
			failed++
		}
		if o.Slice.Len() > 0 {
			found = true
		}
		if o.maxWait > 0 {
			f.shortenWait(o.maxWait)
		}
		if o.pending {
			pending++
		}
		r.onlyLocal = pending >= replica.MaxPending
		r.MaxBytes -= o.Slice.Len()
		for _, a := range o.Acquired {
			r.MaxRecords -= int(a.Last - a.First + 1)
		}
	}
	return found || failed == len(f.Results)
}

// refreshRules updates the queue settings after a wait, or a long poll would deliver records despite a new delay.
func (f *Fetch) refreshRules() {
	if rules := f.leader.Config(f.group).Queue; rules != f.Config.Queue {
		c := *f.Config
		c.Queue = rules
		f.Config = &c
	}
}

func (f *Fetch) shortenWait(limit time.Duration) {
	if deadline := f.leader.Now().Add(limit); deadline.Before(f.Deadline) {
		f.Deadline = deadline
	}
}

// find finds the share partition for f.Results[i], or sets the error of this result. A leader that is cut off gives nobody records: perhaps a new
// leader has already delivered these records, and members have accepted them.
func (f *Fetch) find(i int) {
	o := &f.Results[i]
	current, err := f.Replica(f.Wanted[i])
	if err == nil {
		err = current.CheckContact()
	}
	switch {
	case err != nil:
		o.Err = err
	case o.partition == nil || o.replica != current || o.partition.epoch != current.State().LeaderEpoch || o.partition.replaced():
		p, existed := f.leader.Partition(f.group, f.Wanted[i].Topic, current)
		if existed && o.partition == nil && f.Wanted[i].New {
			p.check()
		}
		o.replica, o.partition, o.Err = current, p, nil
	}
}

// enough reports whether all partitions together have at least MinBytes for the member, or MaxBytes if this is less.
func (f *Fetch) enough() bool {
	bytes := 0
	for i := range f.Results {
		if f.Results[i].Err == nil {
			bytes += f.Results[i].partition.Available(f.Config)
		}
	}
	return bytes >= min(f.MinBytes, f.MaxBytes)
}

// Wait calls Try until the result is complete, until the deadline, or until ctx ends. After the end of ctx the member gets no records.
func (f *Fetch) Wait(ctx context.Context) {
	if f.done || len(f.Wanted) == 0 {
		return
	}
	w := replica.NewWaiter(1)
	watched := make([]Result, len(f.Results))
	unwatch := func(o *Result) {
		if o.partition != nil {
			o.replica.Unregister(w)
			o.partition.Unregister(w)
		}
	}
	defer func() {
		for i := range watched {
			unwatch(&watched[i])
		}
	}()
	deadline := f.Deadline
	timer := time.NewTimer(deadline.Sub(f.leader.Now()))
	defer timer.Stop()
	f.refreshRules()
	for !f.Try() {
		if f.Deadline.Before(deadline) {
			deadline = f.Deadline
			timer.Reset(deadline.Sub(f.leader.Now()))
		}
		changed := false
		for i := range f.Results {
			if o := &f.Results[i]; o.partition != watched[i].partition {
				unwatch(&watched[i])
				if o.partition != nil {
					o.replica.Register(w)
					o.partition.register(w, f.Member)
				}
				watched[i], changed = *o, true
			}
		}
		if changed {
			continue // records may have arrived before the registration
		}
		select {
		case <-w.Ready():
			w.Reset(1)
			f.refreshRules()
			continue
		case <-timer.C:
			f.refreshRules()
			f.Try()
		case <-f.Interrupt:
		case <-ctx.Done():
		}
		return
	}
}
