package server

import (
	"slices"
	"sync"
	"time"
)

const (
	// spareBytes limits the mapped memory that waits for another request, and spareTime is the longest wait.
	spareBytes = 16 << 20
	spareTime  = time.Second
)

// mappings uses the buffers of large frames again. The kernel zeroes each new page, which costs a quarter of the CPU time of a large produce.
type mappings struct {
	mu    sync.Mutex
	spare [][]byte
	bytes int         // of `spare`
	timer *time.Timer // calls `free`; nil if no call is due
}

// get returns `size` bytes of any content. A spare buffer fits only if a new one would be as large, so that no request holds more than it has reserved.
func (m *mappings) get(size int) ([]byte, error) {
	m.mu.Lock()
	for i, p := range slices.Backward(m.spare) {
		if size <= cap(p) && cap(p)-size < hugePage {
			m.spare, m.bytes = slices.Delete(m.spare, i, i+1), m.bytes-cap(p)
			m.mu.Unlock()
			return p[:size], nil
		}
	}
	m.mu.Unlock()
	return mapMemory(size)
}

// put takes back a buffer that `get` returned.
func (m *mappings) put(p []byte) {
	m.mu.Lock()
	if m.bytes+cap(p) > spareBytes {
		m.mu.Unlock()
		unmapMemory(p)
		return
	}
	defer m.mu.Unlock()
	m.spare, m.bytes = append(m.spare, p), m.bytes+cap(p)
	if m.timer == nil {
		m.timer = time.AfterFunc(spareTime, m.free)
	}
}

// free returns all spare buffers to the system.
func (m *mappings) free() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.timer != nil {
		m.timer.Stop()
	}
	for _, p := range m.spare {
		unmapMemory(p)
	}
	m.spare, m.bytes, m.timer = nil, 0, nil
}
