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

	size      int64       // bytes reserved from requestMemory.responses
	converted int64       // bytes reserved from requestMemory.converted; see conversionMemory
	unlock    func()      // releases requestMemory.building; nil unless this connection holds it
	timeout   *time.Timer // closes the connection if the client does not read the response in time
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

// finishBuilding lets the next large response be built, and gives the client holdTimeout to read this one.
func (r *responseMemory) finishBuilding() {
	if r.unlock != nil {
		r.unlock()
		r.unlock = nil
	}
	holdsMemory := r.size > 0 || r.converted > 0
	if holdsMemory && r.timeout == nil {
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

	r.memory.converted.free.Release(r.converted)
	r.converted = 0
	if r.size > 0 {
		r.memory.responses.free.Release(r.size)
		r.size = 0
		r.memory.reclaimer.request()
	}
}
