package share

// RewindTo returns the changes that forget all progress from the offset `end` on. The log has lost these records, and
// new ones get their offsets. `needed` is false if there is no such progress.
func (s State) RewindTo(end int64) (c Changes, needed bool) {
	c = Changes{Epoch: s.Epoch, Start: min(s.Start, end), Rewind: true}
	needed = s.Start > end
	for _, b := range s.Batches {
		needed = needed || b.Last >= end
		b.First, b.Last = max(b.First, s.Start), min(b.Last, end-1)
		if b.First > b.Last {
			continue
		}
		c.Batches = append(c.Batches, b)
		if b.Delivery.final() {
			c.Complete += int32(b.Last - b.First + 1)
		}
	}
	return c, needed
}
