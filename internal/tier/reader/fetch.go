package reader

import (
	"sync"

	"blumfeld/broker/replica"
	"blumfeld/internal/tier"
	"blumfeld/logstore"
)

// Fetch implements [replica.Remote]. It returns batches of one chunk.
func (r *Reader) Fetch(a replica.Archive, f replica.FetchParams) (s replica.Slice, err error) {
	// A response keeps its chunks alive until the client takes it. Clients that stall must neither fill the memory nor stop the others.
	if !f.AtLeastOne && (f.MaxBytes <= 0 || r.lent.Load() >= r.limit/2) {
		return s, nil
	}
	err = r.with(a, f.Offset+1, func(v *view) error {
		for p, err := range v.pieces(f.Offset, skipNone) {
			if err == nil {
				s, err = v.fetch(p, &f)
			}
			return err
		}
		return v.contradiction()
	})
	return s, err
}

func (v *view) fetch(p piece, f *replica.FetchParams) (s replica.Slice, err error) {
	aborted, pending := v.aborted(p, f)
	if pending != nil && pending != replica.ErrDownloading {
		return s, pending
	}
	it, value, err := v.get(p.object)
	if err != nil {
		return s, err
	}
	defer func() {
		if s.Len() == 0 {
			v.r.release(it)
		}
	}()
	if pending != nil {
		return s, pending
	}
	data := value.([]byte)
	for b := firstBatch(data); b.LastOffset() < f.Offset; b = firstBatch(data) {
		data = data[len(b):]
	}
	if firstBatch(data).LastOffset() >= v.End {
		return s, v.contradiction()
	}
	n, end := 0, f.Offset
	for n < len(data) && end < v.Limit() {
		b := firstBatch(data[n:])
		if b.LastOffset() >= v.End || n+len(b) > f.MaxBytes && (n > 0 || !f.AtLeastOne) {
			break
		}
		n, end = n+len(b), b.LastOffset()+1
	}
	if n == 0 {
		return s, nil
	}
	r := v.r
	s = logstore.SliceOf(data[:n:n], end)
	s.OnRelease(sync.OnceFunc(func() { r.release(it) }))
	for _, t := range aborted {
		if t.Last >= f.Offset && t.First < end {
			s.Aborted = append(s.Aborted, logstore.AbortedTxn{ProducerID: t.Producer, FirstOffset: t.First})
		}
	}
	v.readAhead(p.chunk.End, v.noteRead(it, n == len(data) || end >= v.Limit()), f)
	return s, nil
}

func (v *view) aborted(p piece, f *replica.FetchParams) ([]tier.Aborted, error) {
	if !f.ReadCommitted || !p.entry.Aborted {
		return nil, nil
	}
	_, value, err := v.get(object{key: key{folder: v.Folder, stamp: p.stamp, kind: tier.KindAborted}, span: p.entry.Span})
	list, _ := value.([]tier.Aborted)
	return list, err
}

// readAhead starts the downloads of so many chunks. The next chunk inherits their number, so the cache needs no list of its readers.
func (v *view) readAhead(from int64, chunks int, f *replica.FetchParams) {
	v.ahead = true
	var next *item
	seen, ready := 0, 0
	for p, err := range v.pieces(from, skipNone) {
		if err != nil || seen == chunks { // one step too far, so that a page arrives before its first chunk is due
			break
		}
		it, _, err := v.get(p.object)
		if it == nil {
			break
		}
		_, _ = v.aborted(p, f) // the read that needs the list gets its error
		if err == nil {
			ready++
		}
		if seen++; seen == 1 {
			next = it
		}
	}
	if ready > 1 && ready >= seen-1 { // the reader is slower than the store
		chunks--
	}
	if next != nil {
		v.r.mu.Lock()
		defer v.r.mu.Unlock()
		next.ahead = chunks
	}
}
