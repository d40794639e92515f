package leader

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// check looks for a newer state in the store, in another goroutine. The leader calls it when a member adds the partition to its session. Perhaps an
// administrator has deleted the group or has reset its offsets, while the leader kept the share partition for a client that hangs. The store refuses the
// writes of such a share partition, but perhaps there is nothing to write. Without the check, the new member would then wait for ever. Members that
// come during a check share the next one.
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

// beginCheck reports whether a member has come since the last check.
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
