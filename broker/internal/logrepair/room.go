package logrepair

import (
	"slices"
	"sync"

	"blumfeld/broker/replica"
	"blumfeld/logstore"
)

// spareBytes must be free after a copy, so that it stops no write to another partition.
const spareBytes = 128 << 20

// room accounts for the disk space that repairs need.
type room struct {
	nodeID int32
	set    *replica.Set

	mu     sync.Mutex
	copies []running
}

// running is a copy that may not have caught up yet.
type running struct {
	logstore.FoundLog
	bytes int64 // its expected size
}

// fits reports whether a directory can grow by some bytes, in addition to the running copies.
func (r *room) fits(dir *logstore.Dir, bytes int64) bool {
	if bytes <= 0 {
		return true
	}
	space, err := dir.Space()
	if err != nil {
		return false
	}
	return !space.Known() || space.Available >= bytes+r.reserved(dir)+spareBytes
}

// reserve counts a copy until its replica is in sync.
func (r *room) reserve(c running) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.copies = append(r.copies, c)
}

// reserved returns the bytes that the running copies will still write to a directory.
func (r *room) reserved(dir *logstore.Dir) (bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.copies = slices.DeleteFunc(r.copies, func(c running) bool {
		p, err := r.set.GetByID(c.TopicID, c.Topic, c.Partition)
		if err != nil || slices.Contains(p.State().ISR, r.nodeID) {
			return true
		}
		if log := p.Log(); log.Dir() == dir {
			bytes += max(c.bytes-log.Size(), 0)
		}
		return false
	})
	return bytes
}
