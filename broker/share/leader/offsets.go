package leader

import (
	"blumfeld/broker/replica"
)

// firstOffset returns the offset at which a group begins when it reads the partition for the first time.
func (p *Partition) firstOffset(r Reset) (int64, error) {
	if r.Earliest {
		return p.replica.Offsets().LogStart, p.replica.CheckLeader(p.epoch)
	}
	end, err := p.committedEnd()
	if err != nil || r.Back == 0 {
		return end, err
	}
	found, ok, err := p.replica.OffsetForTimestamp(p.ctx, p.leader.Now().Add(-r.Back).UnixMilli())
	if err != nil || !ok {
		return end, err
	}
	return min(found.Offset, end), nil
}

// committedEnd returns the high watermark. A new leader does not know at first how far the log is committed (KIP-207). So committedEnd
// waits until the high watermark has passed all records of the earlier leaders.
func (p *Partition) committedEnd() (int64, error) {
	w := replica.NewWaiter(1)
	p.replica.Register(w)
	defer p.replica.Unregister(w)
	for {
		if err := p.replica.CheckLeader(p.epoch); err != nil {
			return 0, err
		}
		log := p.replica.Log()
		end := log.Offsets().HighWatermark
		if p.replica.EpochStart() <= end {
			return end, nil
		}
		select {
		case <-w.Ready():
			w.Reset(1)
		case <-p.ctx.Done():
			return 0, p.ctx.Err()
		}
	}
}
