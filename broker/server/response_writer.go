package server

import (
	"context"
	"sync"
	"sync/atomic"

	"blumfeld/broker/api"
	"blumfeld/broker/trace"
)

// maxPendingResponses is the capacity of a connection's response queue. The reader blocks while the queue is full.
const maxPendingResponses = 128

// responseWriter encodes and writes the responses of one connection.
//
// The Kafka protocol requires responses in request order, but some are delayed: a fetch waits for records, and a
// produce with acks=all waits for replication. Waiting on the reader goroutine would defeat pipelining, and passing
// every response to another goroutine would cost a goroutine switch per request. The reader therefore encodes and
// writes responses itself until one is delayed. That response and all later ones go through a FIFO queue to the writer
// goroutine, until the writer has caught up. Meanwhile the reader continues to handle requests.
//
// There is no lock. Instead, the counter outstanding determines which goroutine owns the output, which consists of the
// fields out and reserved and the write side of the socket.
//
// Invariants:
//
//   - The reader owns the output while outstanding is zero, and the writer owns it otherwise.
//   - Only the reader increments outstanding, so once it sees zero, it owns the output until it queues a response.
//   - The writer decrements outstanding only for responses that it has flushed or dropped.
//   - Encoded responses are flushed before waiting for a delayed response, so a long poll never holds them up.
//   - After an error the writer keeps draining the queue, so the reader cannot block on it forever.
//
// The reader waits for the writer when the queue is full, when queued requests hold too much memory (addUnreserved),
// before it reserves response memory (reserveFromHandler), and before it handles ListOffsets.
type responseWriter struct {
	socket   *socket
	activity *activity
	traffic  *connTraffic
	// complete waits until a queued response is ready and passes it to respond.
	complete func(waitCtx context.Context, p pendingResponse) error

	out      output
	reserved responseMemory

	// The values of api.Request.Reserve for a handler and for Reply.Wait, and of Conversion; see bindReserveFuncs.
	handlerReserve, waitReserve func(size int) error
	conversion                  conversionMemory

	// unreserved is the decoded size of the requests that have neither a reservation nor an encoded response.
	unreserved atomic.Int64

	outstanding atomic.Int32         // responses that the writer goroutine has yet to write
	queue       chan pendingResponse // nil until the first delayed response
	idle        chan struct{}        // signaled when outstanding drops to zero
	wg          sync.WaitGroup
	err         atomic.Pointer[error] // the writer goroutine's error
}

// pendingResponse is a handled request whose response is not encoded yet. It is delayed if reply.Wait is set.
type pendingResponse struct {
	request *api.Request
	reply   api.Reply
	trace   func(trace.Answer) // receives the outcome; nil unless the request is traced
	free    func()             // releases the request's reservation; nil if it has none
}

// bindReserveFuncs creates the api.Request.Reserve closures once, to avoid an allocation per request.
func (w *responseWriter) bindReserveFuncs(waitCtx context.Context) {
	w.handlerReserve = func(size int) error { return w.reserveFromHandler(waitCtx, size) }
	w.waitReserve = func(size int) error { return w.reserved.grow(waitCtx, size) }
	w.conversion = conversionMemory{waitCtx: waitCtx, response: &w.reserved}
}

// setEncrypted records whether the stream uses TLS. It must be called before the first response.
func (w *responseWriter) setEncrypted(encrypted bool) { w.out.mustCopy = encrypted }

// send encodes a response immediately if it is ready and next in order, and queues it otherwise. Only the reader
// goroutine may call it.
func (w *responseWriter) send(waitCtx context.Context, p pendingResponse) error {
	if w.isIdle() {
		if p.reply.Wait == nil {
			defer w.releaseRequest(p)
			return w.respond(p)
		}
		if err := w.flush(); err != nil {
			w.drop(p)
			return err
		}
	}

	if w.queue == nil {
		w.queue = make(chan pendingResponse, maxPendingResponses)
		w.idle = make(chan struct{}, 1)
		w.wg.Go(func() { w.writeLoop(waitCtx) })
	}
	w.outstanding.Add(1)
	w.queue <- p
	return nil
}

// isIdle reports whether the reader goroutine owns the output.
func (w *responseWriter) isIdle() bool { return w.outstanding.Load() == 0 }

// awaitIdle waits until all queued responses are written. Only the reader goroutine may call it.
func (w *responseWriter) awaitIdle() {
	for !w.isIdle() {
		<-w.idle
	}
}

// flushIfIdle writes the encoded responses unless the writer goroutine owns the output. Only the reader goroutine may
// call it.
func (w *responseWriter) flushIfIdle() error {
	if err := w.failure(); err != nil {
		return err
	}
	if !w.isIdle() {
		return nil
	}
	return w.flush()
}

// reserveFromHandler reserves response memory on the reader goroutine. It first waits until all earlier responses are
// written, because this response could otherwise hold memory that one of them needs.
func (w *responseWriter) reserveFromHandler(waitCtx context.Context, size int) error {
	w.awaitIdle()
	if err := w.flushIfIdle(); err != nil {
		return err
	}
	return w.reserved.grow(waitCtx, size)
}

// addUnreserved accounts for a request that is too small to need a reservation. Small requests can pile up behind a
// delayed response, so once their total exceeds maxUnreservedBytes, it waits until all earlier responses are written.
// Kafka waits like this before every request.
func (w *responseWriter) addUnreserved(decoded int64) {
	total := w.unreserved.Add(decoded)
	if total > maxUnreservedBytes {
		w.awaitIdle()
	}
}

// releaseRequest releases the memory of a request whose response has been encoded or dropped.
func (w *responseWriter) releaseRequest(p pendingResponse) {
	if p.free != nil {
		p.free()
		return
	}
	w.unreserved.Add(-p.request.Memory)
}

// drop discards a response because the connection has failed.
func (w *responseWriter) drop(p pendingResponse) {
	p.request.Abandon()
	releaseRecords(p.reply)
	w.releaseRequest(p)
}

// drain stops the writer goroutine after the last queued response and returns its error.
func (w *responseWriter) drain() error {
	if w.queue != nil {
		close(w.queue)
		w.wg.Wait()
	}
	return w.failure()
}

// writeLoop is the writer goroutine. It completes the queued responses in order and combines consecutive ready ones
// into one write.
func (w *responseWriter) writeLoop(waitCtx context.Context) {
	var unflushed int32 // responses that are encoded but not written
	for p := range w.queue {
		if p.reply.Wait != nil && w.failure() == nil {
			if err := w.flush(); err != nil {
				w.fail(err)
			}
			w.markWritten(unflushed)
			unflushed = 0
		}
		if w.failure() != nil {
			w.drop(p)
			w.markWritten(1)
			continue
		}

		err := w.complete(waitCtx, p)
		w.releaseRequest(p)
		unflushed++
		if err == nil && len(w.queue) == 0 {
			err = w.flush()
		}
		if err != nil {
			w.fail(err)
		}

		if !w.out.pending() {
			w.markWritten(unflushed)
			unflushed = 0
		}
	}
}

// markWritten subtracts n from outstanding and wakes the reader if it reaches zero.
func (w *responseWriter) markWritten(n int32) {
	remaining := w.outstanding.Add(-n)
	if remaining > 0 {
		return
	}
	select {
	case w.idle <- struct{}{}:
	default: // a signal is already pending
	}
}

// fail records an error of the writer goroutine and closes the connection, which wakes the reader.
func (w *responseWriter) fail(err error) {
	w.err.Store(&err)
	w.discard()
	w.socket.close()
}

// failure returns the error passed to fail, or nil.
func (w *responseWriter) failure() error {
	if err := w.err.Load(); err != nil {
		return *err
	}
	return nil
}

// respond encodes a ready response and flushes the output if it is full. The caller must own the output.
func (w *responseWriter) respond(p pendingResponse) error {
	w.reserved.finishBuilding()
	if p.trace != nil && p.reply.Response == nil {
		p.trace(trace.Answer{Reply: p.reply})
	}

	if p.reply.Hangup != nil {
		if err := w.flush(); err != nil {
			return err
		}
		if p.reply.Fault != "" {
			w.socket.reset()
			return errStopping // an injected fault, which has already been logged
		}
		return p.reply.Hangup
	}
	if p.reply.Response == nil {
		return nil
	}

	w.traffic.countRecords(p.request, p.reply)
	if err := w.encode(p); err != nil {
		return err
	}
	if w.out.full() {
		return w.flush()
	}
	return nil
}

// encode appends a response to the output and reports it to the tracer, if any.
func (w *responseWriter) encode(p pendingResponse) error {
	if p.trace == nil {
		return w.out.add(p.request, p.reply)
	}

	records := recordBytes(p.reply)
	before := w.out.length()
	if err := w.out.add(p.request, p.reply); err != nil {
		p.trace(trace.Answer{Reply: api.Reply{Hangup: err}})
		return err
	}
	p.trace(trace.Answer{Reply: p.reply, Size: w.out.length() - before, RecordBytes: records})
	return nil
}

// flush writes the encoded responses to the socket. The caller must own the output.
func (w *responseWriter) flush() error {
	if !w.out.pending() {
		return nil
	}
	err := w.out.flush(w.socket.stream)
	w.reserved.release()
	w.activity.touch()
	return err
}

// discard drops the encoded responses. The caller must own the output.
func (w *responseWriter) discard() {
	w.out.drop()
	w.reserved.release()
}

// releaseRecords releases the records of a response that will not be written.
func releaseRecords(r api.Reply) {
	for _, topic := range r.Records {
		for _, s := range topic {
			s.Release()
		}
	}
}
