package chunk

import (
	"cmp"
	"container/list"
	"math"
	"slices"
	"sync"
)

// Cache holds the chunks of all queues on a broker. Above its limit it evicts the least recently used.
type Cache struct {
	limit int64

	mu     sync.Mutex // also guards all Partitions
	bytes  int64
	recent list.List // of *cached, most recently used first
}

// NewCache returns a Cache that holds at most limit bytes.
func NewCache(limit int64) *Cache { return &Cache{limit: limit} }

// Bytes returns the memory in use.
func (c *Cache) Bytes() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bytes
}

// Partition is one share partition's part of a Cache. Close is safe for concurrent use; the caller serializes the other
// methods.
type Partition struct {
	cache  *Cache
	chunks []*cached // by offset, not overlapping
	added  int64     // bytes since the last Sweep
	kept   int64     // bytes after the last Sweep
	closed bool
}

type cached struct {
	*Chunk
	partition *Partition
	element   *list.Element
}

// NewPartition returns an empty Partition. The caller must close it.
func (c *Cache) NewPartition() *Partition { return &Partition{cache: c} }

// Get returns the chunk that covers the offset. If there is none, limit is the offset at which a new chunk must end.
func (p *Partition) Get(offset int64) (c *Chunk, limit int64) {
	p.cache.mu.Lock()
	defer p.cache.mu.Unlock()
	i := p.search(offset)
	if i == len(p.chunks) {
		return nil, math.MaxInt64
	}
	found := p.chunks[i]
	if !found.Covers(offset) {
		return nil, found.First
	}
	p.cache.recent.MoveToFront(found.element)
	return found.Chunk, 0
}

// Put adds a chunk that Get did not find.
func (p *Partition) Put(c *Chunk) {
	cache := p.cache
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if p.closed || len(c.Records) == 0 || c.memory() > cache.limit {
		return
	}
	entry := &cached{Chunk: c, partition: p}
	entry.element = cache.recent.PushFront(entry)
	p.chunks = slices.Insert(p.chunks, p.search(c.First), entry)
	p.added += c.memory()
	cache.bytes += c.memory()
	for cache.bytes > cache.limit {
		oldest := cache.recent.Back().Value.(*cached)
		oldest.partition.replace(oldest.Chunk, nil)
	}
}

// minSweepBytes keeps a partition with small batches from sweeping after each one.
const minSweepBytes = 64 << 10

// NeedsSweep reports whether the Partition has doubled since the last Sweep, which keeps the cost of sweeping
// proportional to the data that is added.
func (p *Partition) NeedsSweep() bool {
	p.cache.mu.Lock()
	defer p.cache.mu.Unlock()
	return p.added > max(p.kept, minSweepBytes)
}

// Sweep removes records that will never be needed again. Without it, each blocked record would keep its whole batch in
// memory.
func (p *Partition) Sweep(needed func(offset int64) bool) {
	p.cache.mu.Lock()
	chunks := make([]*Chunk, len(p.chunks))
	for i, c := range p.chunks {
		chunks[i] = c.Chunk
	}
	p.cache.mu.Unlock()

	smaller := make([]*Chunk, len(chunks))
	for i, c := range chunks {
		smaller[i] = c.retain(needed)
	}

	p.cache.mu.Lock()
	defer p.cache.mu.Unlock()
	p.added, p.kept = 0, 0
	for i, c := range slices.Backward(chunks) {
		if smaller[i] != c {
			p.replace(c, smaller[i])
		}
	}
	for _, c := range p.chunks {
		p.kept += c.memory()
	}
}

// Close removes all chunks and makes Put do nothing.
func (p *Partition) Close() {
	p.cache.mu.Lock()
	defer p.cache.mu.Unlock()
	for _, c := range p.chunks {
		p.cache.recent.Remove(c.element)
		p.cache.bytes -= c.memory()
	}
	p.chunks, p.closed = nil, true
}

// replace replaces a chunk, or removes it if smaller is nil. The chunk may already be evicted. The caller holds the lock.
func (p *Partition) replace(old, smaller *Chunk) {
	i := p.search(old.First)
	if i == len(p.chunks) || p.chunks[i].Chunk != old {
		return
	}
	p.cache.bytes -= old.memory()
	if smaller != nil {
		p.chunks[i].Chunk = smaller
		p.cache.bytes += smaller.memory()
		return
	}
	p.cache.recent.Remove(p.chunks[i].element)
	p.chunks = slices.Delete(p.chunks, i, i+1)
}

// search returns the index of the first chunk that ends after the offset.
func (p *Partition) search(offset int64) int {
	i, _ := slices.BinarySearchFunc(p.chunks, offset, func(c *cached, offset int64) int {
		return cmp.Compare(c.End-1, offset)
	})
	return i
}
