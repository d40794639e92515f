// Package sizedpool recycles byte buffers of varying sizes. It owns the size classes, and does not depend on any memory
// limit: callers account for a buffer with Capacity, and the garbage collector frees unused ones.
package sizedpool

import (
	"math/bits"
	"sync"
)

// smallestClass is the class of buffers for up to 4 KiB.
const smallestClass = 12

// Pool holds unused buffers. The zero value is ready for concurrent use, and a nil Pool allocates every buffer.
type Pool struct{ classes [bits.UintSize]sync.Pool }

// classOf returns the exponent of the smallest power of two that holds size bytes.
func classOf(size int) int { return max(bits.Len(uint(max(size, 1)-1)), smallestClass) }

// Capacity returns the capacity of a buffer for size bytes. It is a power of two plus a quarter, so that a writer that
// slightly overshoots a limit such as 1 MiB does not reallocate.
func Capacity(size int) int { return 5 << (classOf(size) - 2) }

// Get returns an empty buffer whose capacity is Capacity(size).
func (p *Pool) Get(size int) *[]byte {
	if p != nil {
		if buffer, ok := p.classes[classOf(size)].Get().(*[]byte); ok {
			return buffer
		}
	}
	return new(make([]byte, 0, Capacity(size)))
}

// Put recycles a buffer. The caller must not have changed the slice that it points to, only its contents.
func (p *Pool) Put(buffer *[]byte) {
	if p != nil {
		p.classes[classOf(cap(*buffer))-1].Put(buffer)
	}
}
