//go:build long

package logstore

import (
	"bytes"
	"math/rand/v2"

	"blumfeld/logstore/vfs"
)

// windowsHistory has slow readers, whose open files stand in the way of retention, compaction and truncation.
type windowsHistory struct {
	rng   *rand.Rand
	reads []slowRead
}

type slowRead struct {
	Slice
	want []byte
}

func (h *history) filesOf(mem *vfs.Mem) vfs.FS {
	if h.windows == nil {
		return mem
	}
	return mem.LikeWindows()
}

// readSlowly begins a read that lasts for many steps.
func (h *history) readSlowly() {
	w := h.windows
	if w == nil || h.end == h.start || w.rng.IntN(6) > 0 {
		return
	}
	h.endReads(2)
	offset := h.start + w.rng.Int64N(h.end-h.start)
	h.note("begin to read at offset %d", offset)
	s, err := h.log.Read(offset, h.end, 1<<20, true)
	h.fatalIf(err)
	want, err := s.AppendTo(nil)
	h.fatalIf(err)
	w.reads = append(w.reads, slowRead{s, want})
}

func (h *history) endReads(keep int) {
	for w := h.windows; w != nil && len(w.reads) > keep; w.reads = w.reads[1:] {
		r := &w.reads[0]
		if got, err := r.AppendTo(nil); err != nil || !bytes.Equal(got, r.want) {
			h.t.Errorf("the bytes of a slow reader have changed, or cannot be read: error %v", err)
		}
		r.Release()
	}
}
