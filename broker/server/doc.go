// Package server owns the listeners and the connections of a node, and the memory of their requests. It sorts Kafka's protocol from HTTP
// and from the protocols of the metadata store, and moves bytes between a connection and the handlers of broker/api. It must not know how
// to answer a request.
//
// # A connection
//
// One goroutine, the reader, reads a connection. It splits the read buffer into frames,
// decodes each frame in place, runs its handler and encodes the response. It also writes
// the responses. Requests that came in one read get their responses in one write.
//
// Some responses have to wait, for records or for a commit. The first such response starts
// a second goroutine, the writer. Later responses wait in a queue, in order, until the
// writer has written them all. During this time, the reader handles further requests until
// the queue is full. ListOffsets is an exception: the reader first waits for the writer.
//
// An idle connection has one goroutine and no buffer. A busy connection has a read buffer
// of 64 KiB to 1 MiB. A larger request gets a buffer of its own, after the connection has
// reserved the memory (queued.max.request.bytes, memory.go). Large responses also reserve
// memory.
package server
