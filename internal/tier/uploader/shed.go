package uploader

import "blumfeld/broker/replica"

// Shed ends the local retention of the records below an offset, if the bucket has them. That rids all replicas of a damage there.
func (k *Uploader) Shed(p *replica.Partition, offset int64) bool {
	k.mu.Lock()
	t := k.terms[p]
	k.mu.Unlock()
	if t == nil || !t.adopted.Load() || !t.shared() {
		return false
	}
	if at := p.Tier(); !at.HasRecords() || offset > at.End || p.CheckLeader(t.epoch) != nil {
		return false
	}
	_, err := p.DeleteRecordsBefore(offset)
	return err == nil
}
