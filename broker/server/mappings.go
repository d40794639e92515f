package server

import (
	"slices"
	"sync"
	"time"
)

const (
	// spareBytes limits the mapped memory that waits for another request. It is freed after spareTime without a large request.
	spareBytes = 16 << 20
	spareTime  = time.Second
)

// mappings uses the buffers of large frames again. The kernel zeroes each new page, which costs up to a quarter of the CPU time of a large produce.
type mappings struct {
	mu    sync.Mutex
	spare [][]byte
	bytes int         // of `spare`
	timer *time.Timer // calls `free`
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

// put takes back a buffer that `get` returned. The oldest spare buffers make room for it.
func (m *mappings) put(p []byte) {
	if cap(p) > spareBytes {
		unmapMemory(p)
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.spare, m.bytes = append(m.spare, p), m.bytes+cap(p)
	m.shrink(spareBytes)
	if m.timer == nil {
		m.timer = time.AfterFunc(spareTime, m.free)
	} else {
		m.timer.Reset(spareTime)
	}
}

// free returns all spare buffers to the system.
func (m *mappings) free() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.timer != nil {
		m.timer.Stop()
	}
	m.shrink(0)
}

// shrink frees the oldest spare buffers until at most `limit` bytes are left. The caller holds mu.
func (m *mappings) shrink(limit int) {
	for m.bytes > limit {
		m.bytes -= cap(m.spare[0])
		unmapMemory(m.spare[0])
		m.spare = slices.Delete(m.spare, 0, 1)
	}
}
