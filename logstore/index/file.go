// Package index owns the three indexes of a segment, in Kafka's formats: [Offsets] (.index), [Times] (.timeindex) and
// [Txns] (.txnindex). It must not know segments, logs or the .log file. Integers are big-endian.
//
// An index has no lock: its caller runs one method at a time. A view is the state of an index at one moment, and can be
// searched while the index changes. An index opens its file only when it needs the file. So every method that may need
// it takes an [Opener].
package index

import (
	"bytes"
	"fmt"
	"io"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
)

// tailEntries is a minimum: of the entries that were added since the last Shrink, at least the last tailEntries stay
// in memory. With the default of index.interval.bytes they cover the last 2 MiB of a segment. Nearly all look-ups need
// only these entries. Older entries are read with pread. A mapping would be slower in the worst case: a page fault in
// Go code blocks a whole thread.
const tailEntries = 512

// flushEntries is the number of new entries that are written together. It is smaller than tailEntries.
const flushEntries = 64

// File is the part that all three indexes share: entries that have a fixed width and ascend. New entries are appended,
// and a truncation removes the last entries.
type File struct {
	Path     string // the owner of the index changes it when it renames the file
	base     int64  // base offset of the segment
	width    int
	exists   bool    // the file exists
	loaded   bool    // n is valid; n is computed from the length of the file at the first use
	file     *Handle // nil while closed
	n        int     // number of entries
	written  int     // number of entries in the file; the later entries are in `tail`
	scratch  [timeWidth]byte
	tail     []byte // entries [tailFrom, n); existing bytes are never overwritten
	tailFrom int
	unsynced bool // entries were written or removed since the last sync
}

// Found tells a new index that its file exists already.
func (x *File) Found() { x.exists, x.loaded = true, false }

// Exists reports whether the file exists.
func (x *File) Exists() bool { return x.exists }

// Size returns the bytes of all entries. The index must be loaded.
func (x *File) Size() int64 { return int64(x.n) * int64(x.width) }

// Load finds the number of entries.
func (x *File) Load(o Opener) error {
	if x.loaded {
		return nil
	}
	if err := x.open(o); err != nil {
		return err
	}
	size, err := x.file.Size()
	if err != nil {
		return err
	}
	x.n = int(size / int64(x.width)) // an incomplete last entry will be overwritten
	x.written, x.tailFrom, x.loaded = x.n, x.n, true
	return nil
}

// view returns the current entries for a search without the lock. The caller must release the view.
func (x *File) view(o Opener) (view, error) {
	if err := x.Load(o); err != nil {
		return view{}, err
	}
	v := view{path: x.Path, base: x.base, width: x.width, n: x.n, tail: x.tail, tailFrom: x.tailFrom}
	if x.tailFrom > 0 {
		if err := x.open(o); err != nil {
			return v, err
		}
		v.file = x.file
		v.file.refs.Add(1)
	}
	return v, nil
}

// Create creates an empty file if the index has no file.
func (x *File) Create(o Opener) error {
	if x.exists {
		return nil
	}
	return x.open(o)
}

func (x *File) open(o Opener) error {
	if x.file != nil {
		return nil
	}
	h, err := o.OpenIndex(x.Path, !x.exists)
	if err != nil {
		return err
	}
	x.file, x.exists = h, true
	return nil
}

// append adds an entry. Entries are written to the file together, when there are flushEntries of them or when Flush
// is called. A crash loses nothing, because recovery rebuilds the entries above the recovery point. If the write
// fails, the entry stays in memory and is written with the next entries.
func (x *File) append(o Opener, entry []byte) error {
	if err := x.Load(o); err != nil {
		return err
	}
	x.add(entry)
	if x.pending() < flushEntries {
		return nil
	}
	return x.Flush(o)
}

// pending returns the number of entries that are not in the file.
func (x *File) pending() int { return x.n - x.written }

// add adds an entry in memory. The index must be loaded.
func (x *File) add(entry []byte) {
	if len(x.tail)+x.width > cap(x.tail) {
		// Use a new array, because views may use the old one. Start small, because most logs never have many entries.
		keep := x.tail[min(max(0, len(x.tail)-tailEntries*x.width), (x.written-x.tailFrom)*x.width):]
		grown := make([]byte, len(keep), max(16*x.width, 2*len(keep)))
		copy(grown, keep)
		x.tailFrom += (len(x.tail) - len(keep)) / x.width
		x.tail = grown
	}
	x.tail = append(x.tail, entry...)
	x.n++
	x.unsynced = true
}

// Flush writes the entries that are not in the file yet.
func (x *File) Flush(o Opener) error {
	if x.written == x.n {
		return nil
	}
	if err := x.open(o); err != nil {
		return err
	}
	if _, err := x.file.WriteAt(x.tail[(x.written-x.tailFrom)*x.width:], int64(x.written)*int64(x.width)); err != nil {
		return err // a partial write will be overwritten
	}
	x.written = x.n
	return nil
}

// PrepareSync opens the file and writes the missing entries, if the index has changed since its last sync.
func (x *File) PrepareSync(o Opener) error {
	if !x.unsynced {
		return nil
	}
	if err := x.open(o); err != nil {
		return err
	}
	return x.Flush(o)
}

// BeginSync follows PrepareSync. It returns the file, or nil if the file needs no sync. The caller syncs and releases
// the file, and meanwhile the index may change.
func (x *File) BeginSync() *Handle {
	if !x.unsynced {
		return nil
	}
	x.unsynced = false // before the sync, because a concurrent write sets it again
	x.file.refs.Add(1)
	return x.file
}

// SetUnsynced says whether the file needs a sync: it does after a failed sync, and it does not if it will be deleted.
func (x *File) SetUnsynced(unsynced bool) { x.unsynced = unsynced }

// Truncate keeps only the first n entries.
func (x *File) Truncate(o Opener, n int) error {
	if err := x.open(o); err != nil {
		return err
	}
	if x.loaded && n > x.written {
		if err := x.Flush(o); err != nil {
			return err
		}
	}
	if err := x.file.Truncate(int64(n) * int64(x.width)); err != nil {
		return err
	}
	x.n, x.written, x.loaded, x.tail, x.tailFrom, x.unsynced = n, n, true, nil, n, true
	return nil
}

// Close closes the file as soon as no view uses it. The next use of the index opens it again.
func (x *File) Close() {
	if x.file != nil {
		x.file.Release()
		x.file = nil
	}
}

// Shrink frees the memory of the entries that are in the file.
func (x *File) Shrink() {
	if x.written == x.n {
		x.tail = nil
	} else {
		x.tail = bytes.Clone(x.tail[(x.written-x.tailFrom)*x.width:])
	}
	x.tailFrom = x.written
}

// Discard frees the memory of all entries. The entries that are not in the file are lost.
func (x *File) Discard() { x.tail, x.tailFrom = nil, x.n }

// last returns the newest entry, or nil if there is none. The caller may use the entry until the next call of `last`.
func (x *File) last(o Opener) ([]byte, error) {
	if err := x.Load(o); err != nil || x.n == 0 {
		return nil, err
	}
	if x.tailFrom < x.n {
		return x.tail[len(x.tail)-x.width:], nil
	}
	v, err := x.view(o)
	if err != nil {
		return nil, err
	}
	defer v.Release()
	return x.scratch[:x.width], v.read(x.n-1, x.scratch[:x.width])
}

// view is the state of an index at one moment.
type view struct {
	path     string
	base     int64
	width    int
	n        int
	tail     []byte
	tailFrom int
	file     *Handle // nil if all entries are in `tail`
}

// Release ends the use of the view.
func (v *view) Release() {
	if v.file != nil {
		v.file.Release()
		v.file = nil
	}
}

// read reads entries from the file into p, beginning with entry i.
func (v *view) read(i int, p []byte) error {
	n, err := v.file.ReadAt(p, int64(i)*int64(v.width))
	if n < len(p) && err == io.EOF {
		// The file was truncated after the view was taken, or another process has changed it.
		return fmt.Errorf("%s: file ends at byte %d, before entry %d of %d: %w",
			v.path, int64(i)*int64(v.width)+int64(n), i, v.n, kerr.CorruptMessage)
	}
	if n < len(p) {
		return err
	}
	return nil
}

// blockBytes is the maximum size of one pread in a search.
const blockBytes = 4096

var blocks = sync.Pool{New: func() any { return new([blockBytes]byte) }}

// floor finds the last entry for which atMost returns true. It copies the entry to p and returns its number, or -1 if
// there is none. atMost must be true for the first entries and false for all later entries.
func (v *view) floor(p []byte, atMost func(entry []byte) bool) (int, error) {
	// The result is in [lo-1, hi-1].
	lo, hi := 0, v.n
	if v.tailFrom < v.n {
		if atMost(v.tail[:v.width]) {
			lo = v.tailFrom + 1
			for lo < hi {
				mid := int(uint(lo+hi) / 2)
				if atMost(v.tail[(mid-v.tailFrom)*v.width:][:v.width]) {
					lo = mid + 1
				} else {
					hi = mid
				}
			}
			copy(p, v.tail[(lo-1-v.tailFrom)*v.width:][:v.width])
			return lo - 1, nil
		}
		hi = v.tailFrom
	}
	if hi == 0 {
		return -1, nil
	}
	block := blocks.Get().(*[blockBytes]byte)
	defer blocks.Put(block)
	perBlock := blockBytes / v.width
	for hi-lo > perBlock-1 {
		mid := int(uint(lo+hi) / 2)
		if err := v.read(mid, block[:v.width]); err != nil {
			return -1, err
		}
		if atMost(block[:v.width]) {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	// If there is an entry lo-1, atMost returns true for this entry. Read the entry too, because it may be the result.
	from := max(0, lo-1)
	entries := block[:(hi-from)*v.width]
	if len(entries) == 0 {
		return -1, nil
	}
	if err := v.read(from, entries); err != nil {
		return -1, err
	}
	found := -1
	for i := from; i < hi && atMost(entries[(i-from)*v.width:][:v.width]); i++ {
		found = i
	}
	if found >= 0 {
		copy(p, entries[(found-from)*v.width:][:v.width])
	}
	return found, nil
}

// each calls `visit` for the entries from number i on, until `visit` returns false. An entry is valid until `visit`
// returns.
func (v *view) each(i int, visit func(entry []byte) bool) error {
	block := blocks.Get().(*[blockBytes]byte)
	defer blocks.Put(block)
	for i < v.tailFrom {
		n := min(blockBytes/v.width, v.tailFrom-i)
		p := block[:n*v.width]
		if err := v.read(i, p); err != nil {
			return err
		}
		for ; len(p) > 0; p = p[v.width:] {
			if !visit(p[:v.width]) {
				return nil
			}
		}
		i += n
	}
	for ; i < v.n; i++ {
		if !visit(v.tail[(i-v.tailFrom)*v.width:][:v.width]) {
			return nil
		}
	}
	return nil
}

// all returns the bytes of all entries.
func (x *File) all(o Opener) ([]byte, error) {
	v, err := x.view(o)
	if err != nil {
		return nil, err
	}
	defer v.Release()
	if v.n == 0 {
		return nil, nil
	}
	p := make([]byte, v.n*v.width)
	if v.tailFrom > 0 {
		if err := v.read(0, p[:v.tailFrom*v.width]); err != nil {
			return nil, err
		}
	}
	copy(p[v.tailFrom*v.width:], v.tail)
	return p, nil
}

// count returns the number of entries for which atMost returns true, and copies the last of them to p; see floor.
func (x *File) count(o Opener, p []byte, atMost func(entry []byte) bool) (int, error) {
	v, err := x.view(o)
	if err != nil {
		return 0, err
	}
	defer v.Release()
	i, err := v.floor(p, atMost)
	return i + 1, err
}
