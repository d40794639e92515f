package uploader

import "blumfeld/broker/replica"

// Shed ends the local retention of the records below an offset, if the bucket has them. That rids all replicas of a damage there.
func (u *Uploader) Shed(p *replica.Partition, offset int64) bool {
	u.mu.Lock()
	w := u.workers[p]
	u.mu.Unlock()
	if w == nil || !w.adopted.Load() || !w.shared() {
		return false
	}
	if at := p.Tier(); !at.HasRecords() || offset > at.End || p.CheckLeader(w.epoch) != nil {
		return false
	}
	_, err := p.DeleteRecordsBefore(offset)
	return err == nil
}
