package uploader

import (
	"io"
)

const (
	// burstBytes take a processor a fraction of a millisecond. A whole object takes it for so long that producers notice.
	burstBytes = 256 << 10
	// hurryFrom is the number of waiting objects from which an upload does not rest.
	hurryFrom = 4
)

// gently returns records whose readers rest between short bursts, unless the uploads are behind.
func (w *epochWorker) gently(v view, records io.ReaderAt) io.ReaderAt {
	if w.o.Rest == nil || v.full || bytesOf(v.pending) >= hurryFrom*int64(w.o.ObjectBytes) {
		return records
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.copies.waiting) > 0 { // other partitions wait for this copier
		return records
	}
	return resting{records, w.o.Rest}
}

type resting struct {
	io.ReaderAt
	rest func()
}

func (r resting) ReadAt(p []byte, at int64) (int, error) {
	if at%burstBytes+int64(len(p)) >= burstBytes {
		r.rest()
	}
	return r.ReaderAt.ReadAt(p, at)
}
