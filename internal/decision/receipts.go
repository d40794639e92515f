package decision

import "sync"

// Receipts collects the positions of the markers of one transaction. It is safe for concurrent use.
type Receipts struct {
	mu     sync.Mutex
	ranges []Range
}

// Add records markers that are committed in their partitions.
func (r *Receipts) Add(markers ...Range) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ranges = append(r.ranges, markers...)
}

// Take removes and returns what was recorded.
func (r *Receipts) Take() List {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := NewList(r.ranges)
	r.ranges = nil
	return list
}
