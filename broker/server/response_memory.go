package server

import (
	"context"
	"time"
)

// responseMemory is the memory that a connection has reserved for a large response. Only the goroutine that owns the
// output may use it; see responseWriter.
type responseMemory struct {
	memory *requestMemory
	socket *socket

	size    int64       // reserved bytes
	unlock  func()      // releases requestMemory.building; nil unless this connection holds it
	timeout *time.Timer // closes the connection if the client does not read the response in time
	garbage bool        // the response was built with grow, and so leaves much garbage on the heap
}

// grow reserves size more bytes for the response being built. A response that exceeds the whole responses budget waits
// until it holds all of it, and may then grow without limit.
func (r *responseMemory) grow(waitCtx context.Context, size int) error {
	responses := &r.memory.responses
	if responses.unlimited() {
		return nil
	}
	if r.unlock == nil {
		unlock, err := r.memory.building.reserve(waitCtx, 1)
		if err != nil {
			return err
		}
		r.unlock = unlock
	}

	n := min(int64(size), responses.size-r.size)
	if err := responses.acquire(waitCtx, n); err != nil {
		return err
	}
	r.size += n
	return nil
}

// resize replaces the reservation with one of size bytes, capped at the responses budget. To enlarge it, resize first
// releases it and then waits for the whole amount, so it needs no exclusive access to building.
func (r *responseMemory) resize(waitCtx context.Context, size int) error {
	responses := &r.memory.responses
	if responses.unlimited() {
		return nil
	}
	n := min(int64(size), responses.size)
	if n <= r.size {
		responses.free.Release(r.size - n)
		r.size = n
		return nil
	}

	responses.free.Release(r.size)
	r.size = 0
	if err := responses.acquire(waitCtx, n); err != nil {
		return err
	}
	r.size = n
	return nil
}

// finishBuilding lets the next large response be built, and gives the client holdTimeout to read this one.
func (r *responseMemory) finishBuilding() {
	if r.unlock != nil {
		r.unlock()
		r.unlock = nil
		r.garbage = true
	}
	if r.size > 0 && r.timeout == nil {
		r.timeout = r.socket.abortAfterHoldTimeout()
	}
}

// release frees the reservation after the response has been written or dropped.
func (r *responseMemory) release() {
	r.finishBuilding()
	if r.timeout == nil {
		return
	}
	r.timeout.Stop()
	r.timeout = nil

	r.memory.responses.free.Release(r.size)
	r.size = 0
	if r.garbage {
		r.garbage = false
		r.memory.reclaimer.request()
	}
}
