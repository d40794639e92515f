package server

import (
	"context"
	"time"
)

// reservation is the memory reserved for a frame in a dedicated buffer. The client must keep sending at a minimum rate
// to retain it; see requestMemory.
type reservation struct {
	release func() // nil if nothing is reserved
	step    int    // bytes that must arrive within each stall timeout
	target  int    // bytes of the frame that must have arrived by the current read deadline
}

func (r *frameReader) hasReservation() bool { return r.reserved.release != nil }

// reserve waits for memory for the incomplete frame at the start of the buffer, and moves the frame to a dedicated
// buffer. size is the length of the whole frame.
func (r *frameReader) reserve(waitCtx context.Context, size int) error {
	release, err := r.activity.awaitMemory(waitCtx, r.memory.budgetForFrame(size), int64(size))
	if err != nil {
		return err
	}
	r.reserved = reservation{release: release, step: (size + progressParts - 1) / progressParts}

	if err := r.buf.dedicate(size); err != nil {
		return err
	}
	r.extendReservation()
	return nil
}

// extendReservation extends the read deadline if the client has made enough progress.
func (r *frameReader) extendReservation() {
	received := len(r.buffered())
	if !r.hasReservation() || received < r.reserved.target {
		return
	}
	r.reserved.target = received + r.reserved.step
	r.socket.setReadDeadline(time.Now().Add(r.stallTimeout))
}

// endReservation releases the dedicated buffer, if any, and its reservation.
func (r *frameReader) endReservation() {
	if !r.hasReservation() {
		return
	}
	if r.buf.pool.exhausted() {
		// Concurrent large requests have exhausted the pool, which will now hold more large buffers than it needs. A
		// garbage collection frees them.
		r.memory.reclaimer.request()
	}

	r.buf.drop()
	r.reserved.release()
	r.reserved = reservation{}
	r.socket.setReadDeadline(time.Time{})
}

// reserveHandling waits for the memory needed to decode and handle a request. decodeBytes is the number of bytes that
// decoding will allocate. The memory is released when free is called or the connection ends. Small requests need no
// reservation, and free is nil for them.
func (c *conn) reserveHandling(waitCtx context.Context, decodeBytes int64) (free func(), err error) {
	if decodeBytes <= maxUnreservedBytes {
		c.writer.addUnreserved(decodeBytes)
		return nil, nil
	}

	if err := c.writer.flushIfIdle(); err != nil {
		return nil, err
	}
	memory := &c.server.memory
	release, err := c.activity.awaitMemory(waitCtx, &memory.handling, handlingFactor*decodeBytes)
	if err != nil {
		return nil, err
	}

	// A client must not pin the memory by requesting a long wait or by never reading its response.
	timeout := c.socket.abortAfterHoldTimeout()
	cancelCleanup := context.AfterFunc(waitCtx, func() {
		timeout.Stop()
		release()
	})
	return func() {
		timeout.Stop()
		stillHeld := cancelCleanup()
		if stillHeld {
			release()
		}
		memory.reclaimer.request()
	}, nil
}
