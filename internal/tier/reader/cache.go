package reader

import (
	"container/list"
	"sync"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/internal/bucket"
	"blumfeld/internal/tier"
)

const (
	// The cache orders the downloads, so it starts no more than the pool runs. Indexes have their own part, and never wait behind records.
	chunkDownloads, indexDownloads = bucket.MaxRequests * 3 / 4, bucket.MaxRequests / 4
	// maxAhead is the largest number of chunks that are downloaded ahead of one reader.
	maxAhead = 80
	// A chunk keeps its place for unreadFor until its first read, and then for begunFor. If readers need more than the cache has, they take
	// turns. Otherwise each would push out the chunk of another before it is used.
	unreadFor, begunFor = 5 * time.Second, time.Second
	// failedFor is the time until a failed download is repeated.
	failedFor = time.Second
	idleAfter = 30 * time.Second
	// leastBytes is what the smallest item counts, and so bounds their number.
	leastBytes = 8 << 10
)

// cache decides what is downloaded and kept. It has no lock and no clock.
type cache struct {
	limit int64
	quota func(bytes int) time.Duration

	items           map[key]*item
	manifests       map[tier.Folder]*item // the one that has arrived last
	chunks, indexes lane                  // indexes are manifests, pages and lists of aborted transactions
	spent           shelf                 // chunks that were read to their end or abandoned
	buffers         sync.Pool             // of *buffer
	admitted        []*item               // for the next call of `due`
}

type lane struct{ queued, loading, kept shelf }

// shelf is a list of items. The front is the next to leave.
type shelf struct {
	list.List
	bytes int64
}

func (s *shelf) first() *item { return s.Front().Value.(*item) }

// item is an object in the cache.
type item struct {
	object
	shelf *shelf // nil after its removal
	place *list.Element
	size  int64

	done  bool
	value any
	err   error
	users int // the reads and responses that have the bytes of a chunk

	waiting *replica.Partition
	used    time.Time
	until   time.Time // see unreadFor and failedFor
	late    bool      // a reader has had to wait for it
	ahead   int       // so many chunks after it are worth a download
}

func (it *item) moveTo(s *shelf) {
	if s != nil && s == it.shelf {
		s.MoveToBack(it.place)
		return
	}
	if it.shelf != nil {
		it.shelf.Remove(it.place)
		it.shelf.bytes -= it.size
	}
	if it.shelf = s; s != nil {
		it.place, s.bytes = s.PushBack(it), s.bytes+it.size
	}
}

func (c *cache) bytes() int64 { return c.unspent() + c.spent.bytes + c.indexes.kept.bytes }

func (c *cache) unspent() int64 { return c.chunks.loading.bytes + c.chunks.kept.bytes }

func (c *cache) remove(it *item) {
	it.moveTo(nil)
	c.recycle(it)
	delete(c.items, it.key)
	if c.manifests[it.folder] == it {
		delete(c.manifests, it.folder)
	}
}

// recycle gives the buffer of a chunk to later downloads, when neither the cache nor a reader has it.
func (c *cache) recycle(it *item) {
	if p, _ := it.value.([]byte); it.shelf == nil && it.users == 0 && cap(p) == len(buffer{}) {
		it.value = nil
		c.buffers.Put((*buffer)(p[:cap(p)]))
	}
}

func (c *cache) touch(it *item, now time.Time) {
	if it.used = now; it.done {
		it.moveTo(it.shelf)
	}
}

// want returns the item of an object, and plans its download if it is new.
func (c *cache) want(o object, ahead bool, now time.Time) *item {
	if it := c.items[o.key]; it != nil {
		if it.err == nil || now.Before(it.until) {
			c.touch(it, now)
			return it
		}
		c.remove(it)
	}
	it := &item{object: o, size: max(o.capacity(), leastBytes), used: now}
	switch {
	case !o.isChunk():
		if it.moveTo(&c.indexes.queued); o.kind != tier.KindManifest {
			it.shelf.MoveToFront(it.place) // while its manifest is still there
		}
	case !ahead:
		it.moveTo(&c.chunks.queued)
	case !c.hasSpare(it.size, now) || !c.admit(it, now):
		return nil
	}
	if c.items == nil {
		c.items, c.manifests = make(map[key]*item), make(map[tier.Folder]*item)
	}
	c.items[o.key] = it
	return it
}

// hasSpare reports whether a chunk can be read ahead, and still leave room for those that readers wait for.
func (c *cache) hasSpare(size int64, now time.Time) bool {
	for kept := &c.chunks.kept; c.unspent()+size > (c.limit-c.indexes.kept.bytes)*2/3; kept.first().moveTo(&c.spent) {
		if kept.Len() == 0 || now.Sub(kept.first().used) < unreadFor {
			return false
		}
	}
	return c.chunks.queued.Len() == 0 && c.chunks.loading.Len() < maxAhead
}

// admit lets the download of a chunk begin, if it may. A chunk that is larger than the cache has it alone.
func (c *cache) admit(it *item, now time.Time) bool {
	if c.chunks.loading.Len() >= chunkDownloads || !c.makeRoom(it.size, now) && c.unspent() > 0 || c.quota != nil && c.quota(int(it.chunk.Bytes)) > 0 {
		return false
	}
	it.moveTo(&c.chunks.loading)
	c.admitted = append(c.admitted, it)
	return true
}

func (c *cache) makeRoom(size int64, now time.Time) bool {
	most := c.limit*7/8 - c.indexes.kept.bytes - size // the size of an index is known only when it has arrived
	for e := c.chunks.kept.Front(); e != nil && c.unspent() > most; {
		it := e.Value.(*item)
		if e = e.Next(); !now.Before(it.until) {
			c.remove(it)
		}
	}
	for c.bytes()+size > c.limit && c.spent.Len() > 0 {
		c.remove(c.spent.first())
	}
	return c.unspent() <= most
}

// due returns the downloads that begin now.
func (c *cache) due(now time.Time) (due []*item) {
	for c.chunks.queued.Len() > 0 && c.admit(c.chunks.queued.first(), now) {
	}
	due, c.admitted = c.admitted, nil
	for l := &c.indexes; l.queued.Len() > 0 && l.loading.Len() < indexDownloads; l.queued.first().moveTo(&l.loading) {
		due = append(due, l.queued.first())
	}
	return due
}

// arrived ends a download.
func (c *cache) arrived(it *item, value any, size int64, err error, now time.Time) {
	it.moveTo(nil)
	it.done, it.waiting, it.used, it.size = true, nil, now, max(size, leastBytes)
	if it.value, it.err, it.until = value, err, now.Add(unreadFor); err != nil {
		it.value, it.size, it.until = nil, leastBytes, now.Add(failedFor)
	}
	if it.isChunk() {
		it.moveTo(&c.chunks.kept)
		return
	}
	if it.kind == tier.KindManifest && err == nil {
		if old := c.manifests[it.folder]; old != nil {
			c.remove(old)
		}
		c.manifests[it.folder] = it
	}
	const oneReader = 5 // a manifest, and a page and a list both here and ahead
	kept := &c.indexes.kept
	for it.moveTo(kept); kept.bytes > min(c.limit/2, c.limit-c.unspent()) && kept.Len() > oneReader; {
		c.remove(kept.first())
	}
	c.makeRoom(0, now)
}

// read notes a read of a chunk, and returns how many chunks to download ahead of it. This number grows whenever the reader has had to wait.
func (c *cache) read(it *item, toEnd bool, now time.Time) (ahead int) {
	if toEnd && it.shelf != nil {
		it.moveTo(&c.spent)
	} else if until := now.Add(begunFor); until.Before(it.until) {
		it.until = until
	}
	if it.late {
		it.late, it.ahead = false, min(4*it.ahead, maxAhead)
	}
	return max(it.ahead, 1)
}

// sweep removes what nobody has asked for lately, and returns the downloads among it, which have not begun.
func (c *cache) sweep(now time.Time) (forgotten []*item) {
	for _, it := range c.items {
		if now.Sub(it.used) < idleAfter || it.shelf == &c.chunks.loading || it.shelf == &c.indexes.loading {
			continue
		}
		if c.remove(it); it.waiting != nil {
			forgotten = append(forgotten, it)
		}
	}
	if len(c.items) == 0 {
		c.items, c.manifests = nil, nil // a map never shrinks
	}
	return forgotten
}
