package leader

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// check looks for a newer state in the store, in the background. An administrator may have deleted the group or reset
// its offsets while the share partition stayed loaded. The store would reject its writes, but there may be none. So
// check runs in two cases:
//   - A member adds the partition to its session. It could otherwise wait forever.
//   - The alarm fires while the group has no sessions. A backoff could otherwise keep an obsolete state for days.
//
// Calls that arrive during a check share the next one.
func (p *Partition) check() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil || p.window == nil { // a share partition that is still being loaded gets the current state
		return
	}
	p.recheck = true
	if !p.checking {
		p.checking = p.leader.run(p.compareEpochs)
	}
}

// compareEpochs ends the share partition if the store has a newer state. The members then get a new share partition.
func (p *Partition) compareEpochs() {
	for p.beginCheck() {
		s, err := p.leader.Store.Read(p.ctx, p.key, p.epoch)
		reset := err == nil && s.Epoch > p.stateEpoch
		// Members learn of a deleted state from their next acknowledgement.
		deleted := errors.Is(err, kerr.InvalidRequest) && !p.leader.hasSessions(p.key.Group)
		if reset || deleted {
			p.end(errReplaced)
		}
	}
}

// beginCheck reports whether check was called since the last read of the store.
func (p *Partition) beginCheck() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.checking = p.recheck && p.err == nil
	p.recheck = false
	if !p.checking && p.queue != nil {
		p.wake() // a queue's new members wait for the check
	}
	return p.checking
}
