// Package writebehind writes dirty pages to the disk in a steady stream, shortly after they are written. Otherwise the
// kernel and the disk's write cache accumulate gigabytes, and the sync of a rolled segment writes them in one burst.
// Appends wait for that burst whenever the file system must read or discard a block. The package owns only writeback
// timing: it provides no durability and does not depend on file contents.
package writebehind

import (
	"hash/crc32"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/logstore/vfs"
)

const (
	// A file is handed over in whole steps, so no page goes to the disk twice, and files with little data are left to
	// the kernel.
	step = 256 << 10
	// syncedStep replaces step while the disk is synced often, that is, for syncedBytes of writes after each sync.
	// Syncs queue behind any burst of writeback, such as the kernel's periodic one or another program's syncfs. With
	// hundreds of files, the longer step leaves enough dirty pages for a burst of 200 ms.
	syncedStep  = 32 << 10
	syncedBytes = 1 << 20
	// The steps of different files are shifted by multiples of `grain`. Otherwise the partitions of a topic would all
	// be due at once.
	grain = 16 << 10
	// piece is the most that one call hands over.
	piece = 1 << 20
	// lag sets the rate: it is the backlog divided by this time. So the rate follows the writers, and bursts are spread
	// out.
	lag = 100 * time.Millisecond
	// flushBytes is how much is handed over between two flushes of the disk's write cache. Some disks, virtual ones in
	// particular, cache gigabytes and serve no other request during a flush.
	flushBytes = 16 << 20
)

// starter is a file of vfs.OS on Linux. All other files are passed through.
type starter interface {
	vfs.File
	StartWriteback(off, n int64)
}

// Disk is the file system of one log directory. It has a goroutine only while it has a backlog.
type Disk struct {
	vfs.FS
	cleanFile string
	stop      chan struct{}
	done      sync.WaitGroup
	unflushed int64        // bytes handed over since flushCache; only `run` uses it
	untilRare atomic.Int64 // bytes that can be written before syncs count as rare again

	mu               sync.Mutex // never held during I/O
	queue            []*file
	backlog          int64 // bytes in the ranges of the queue
	running, stopped bool
}

// New wraps a file system. cleanFile names a file on the same disk that never has unsynced writes; see flushCache. The
// caller must call Close.
func New(fsys vfs.FS, cleanFile string) *Disk {
	return &Disk{FS: fsys, cleanFile: cleanFile, stop: make(chan struct{})}
}

// Close leaves the backlog and all later writes to the kernel.
func (d *Disk) Close() {
	d.mu.Lock()
	if !d.stopped {
		d.stopped = true
		close(d.stop)
	}
	d.mu.Unlock()
	d.done.Wait()
}

// stepAfter counts a write of n bytes, and returns the step that applies to it.
func (d *Disk) stepAfter(n int64) int64 {
	if d.untilRare.Load() > 0 && d.untilRare.Add(-n) > 0 {
		return syncedStep
	}
	return step
}

// add puts a range into the backlog. It is the new end of the file, also after a truncation.
func (d *Disk) add(f *file, from, to int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stopped {
		return
	}
	if f.from < f.to {
		from = min(from, f.from)
	}
	d.setRange(f, from, to)
	if !d.running {
		d.running = true
		d.done.Go(d.run)
	}
}

// setRange replaces the backlog of a file. The caller holds mu.
func (d *Disk) setRange(f *file, from, to int64) {
	d.backlog += (to - from) - (f.to - f.from)
	if f.from, f.to = from, to; from < to && !f.queued {
		f.queued, d.queue = true, append(d.queue, f)
	}
}

func (d *Disk) forget(f *file) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.setRange(f, 0, 0)
}

// next takes a piece out of the backlog, and returns the pause after it. Without a backlog it returns nil, and `run`
// must end.
func (d *Disk) next() (f *file, off, n int64, pause time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for len(d.queue) > 0 {
		f, d.queue = d.queue[0], d.queue[1:]
		f.queued = false
		if off, n = f.from, min(f.to-f.from, piece); n > 0 {
			pause = lag * time.Duration(n) / time.Duration(d.backlog)
			d.setRange(f, off+n, f.to)
			return f, off, n, pause
		}
	}
	d.queue, d.running = nil, false
	return nil, 0, 0, 0
}

func (d *Disk) run() {
	timer := time.NewTimer(lag)
	defer timer.Stop()
	for due := time.Now().Add(lag); ; timer.Reset(time.Until(due)) {
		select {
		case <-timer.C:
		case <-d.stop:
			return
		}
		f, off, n, pause := d.next()
		if f == nil {
			return
		}
		f.start(off, n)
		d.unflushed += n
		if d.unflushed >= flushBytes {
			d.unflushed = 0
			d.flushCache()
		}
		// Make up for a late timer, but not for the time in which the disk took no more.
		if due = due.Add(pause); time.Since(due) > 5*time.Millisecond {
			due = time.Now()
		}
	}
}

// flushCache flushes the disk's write cache, which ext4 and XFS do for every fdatasync, even of a clean file. It must
// not sync a file with unsynced writes: that would consume their write errors, and the owner's next Sync would wrongly
// succeed. Failures are ignored, because nothing relies on this flush.
func (d *Disk) flushCache() {
	f, err := d.FS.Open(d.cleanFile)
	if err != nil {
		return
	}
	_ = f.Sync()
	_ = f.Close()
}

// Open implements vfs.FS.
func (d *Disk) Open(name string) (vfs.File, error) {
	f, err := d.FS.Open(name)
	return d.wrap(f, name), err
}

// Create implements vfs.FS.
func (d *Disk) Create(name string) (vfs.File, error) {
	f, err := d.FS.Create(name)
	return d.wrap(f, name), err
}

// Readlink implements vfs.LinkReader.
func (d *Disk) Readlink(name string) (string, error) { return vfs.Readlink(d.FS, name) }

// OpenVolume is for vfs.OpenVolume.
func (d *Disk) OpenVolume(dir string) (vfs.Volume, error) { return vfs.OpenVolume(d.FS, dir) }

// Protect is for vfs.Protect.
func (d *Disk) Protect(name string) error { return vfs.Protect(d.FS, name) }

func (d *Disk) wrap(f vfs.File, name string) vfs.File {
	s, ok := f.(starter)
	if !ok {
		return f
	}
	return &file{starter: s, d: d, shift: int64(crc32.ChecksumIEEE([]byte(name))) % (step / grain) * grain}
}

type file struct {
	starter
	d     *Disk
	shift int64

	lastEnd atomic.Int64 // of the last range that was added to the backlog

	// Disk.mu guards these fields.
	from, to int64
	queued   bool

	closing sync.Mutex // held during StartWriteback, which needs the descriptor
	closed  bool
}

// whole returns the end of the last whole step in a file of the given size.
func (f *file) whole(size, step int64) int64 {
	shift := f.shift % step
	if size < step+shift {
		return 0
	}
	return size - (size-shift)%step
}

func (f *file) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.starter.WriteAt(p, off)
	current := f.d.stepAfter(int64(n))
	to := f.whole(off+int64(n), current)
	if to <= f.whole(off, current) {
		return n, err
	}
	// The step may have changed, so continue where the last range ended, unless the file was truncated or reopened.
	from := f.whole(off, step)
	if last := f.lastEnd.Swap(to); last <= off {
		from = max(from, last)
	}
	f.d.add(f, from, to)
	return n, err
}

func (f *file) start(off, n int64) {
	f.closing.Lock()
	defer f.closing.Unlock()
	if !f.closed {
		f.StartWriteback(off, n)
	}
}

func (f *file) Sync() error {
	f.d.forget(f)
	f.d.untilRare.Store(syncedBytes)
	return f.starter.Sync()
}

func (f *file) Close() error {
	f.d.forget(f)
	f.closing.Lock()
	f.closed = true
	f.closing.Unlock()
	return f.starter.Close()
}
