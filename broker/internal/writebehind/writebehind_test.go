package writebehind

import (
	"fmt"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/integration/wait"
	"blumfeld/logstore/vfs"
)

// kernel is a file system that only counts.
type kernel struct {
	vfs.FS
	t    *testing.T
	hang chan struct{} // if not nil, StartWriteback waits for it

	mu           sync.Mutex
	calls, bytes int64
	cached       int64 // bytes in the disk's write cache
	flushes      int
	openErr      error
	syncErr      error
	open         int // descriptors of the clean file
}

const cleanName = "/data/meta.properties"

func (k *kernel) Open(name string) (vfs.File, error) {
	if name != cleanName {
		k.t.Errorf("opened %s", name)
	}
	if k.openErr != nil {
		return nil, k.openErr
	}
	k.open++
	return clean{k: k}, nil
}

// clean is a file without dirty pages, whose sync only flushes the disk's write cache.
type clean struct {
	vfs.File
	k *kernel
}

func (f clean) Sync() error {
	f.k.mu.Lock()
	defer f.k.mu.Unlock()
	f.k.cached = 0
	f.k.flushes++
	return f.k.syncErr
}

func (f clean) Close() error {
	f.k.open--
	return nil
}

func (k *kernel) Create(string) (vfs.File, error) { return &pages{k: k}, nil }

// take returns what was handed over since the last call.
func (k *kernel) take() (calls, bytes int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	calls, bytes, k.calls, k.bytes = k.calls, k.bytes, 0, 0
	return calls, bytes
}

type pages struct {
	vfs.File
	k             *kernel
	size, started int64
	syncs         int
}

func (f *pages) Sync() error {
	f.syncs++
	return nil
}

func (*pages) Close() error { return nil }

func (f *pages) WriteAt(p []byte, off int64) (int, error) {
	f.k.mu.Lock()
	defer f.k.mu.Unlock()
	f.size, f.started = off+int64(len(p)), min(f.started, off)
	return len(p), nil
}

func (f *pages) StartWriteback(off, n int64) {
	if f.k.hang != nil {
		<-f.k.hang
	}
	f.k.mu.Lock()
	defer f.k.mu.Unlock()
	if off != f.started || off+n > f.size || n <= 0 || n > 1<<20 || n%4096 != 0 {
		f.k.t.Errorf("%d bytes at %d of a file with %d bytes, of which the disk has %d", n, off, f.size, f.started)
	}
	f.started, f.k.calls, f.k.bytes = off+n, f.k.calls+1, f.k.bytes+n
	f.k.cached += n
}

func withFiles(t *testing.T, n int, test func(*testing.T, *kernel, *Disk, []vfs.File)) {
	synctest.Test(t, func(t *testing.T) {
		k := &kernel{t: t}
		d, files := New(k, cleanName), make([]vfs.File, n)
		defer d.Close()
		for i := range files {
			files[i], _ = d.Create(fmt.Sprintf("/data/orders-%d/00000000000000000000.log", i))
		}
		test(t, k, d, files)
	})
}

func TestSteadyWritesReachTheDiskEvenly(t *testing.T) {
	const tick, perTick = lag / 4, 10_000_000
	for n, fewestPerCall := range map[int]int64{1: 1e6, 12: 1e6, 1000: 250e3} {
		withFiles(t, n, func(t *testing.T, k *kernel, d *Disk, files []vfs.File) {
			p, unwritten := make([]byte, perTick/n), int64(0)
			for i := range 200 {
				for _, f := range files {
					f.WriteAt(p, int64(i*len(p)))
				}
				wait.Pass(tick)
				calls, bytes := k.take()
				unwritten += perTick - bytes
				if bytes > 3*perTick || i > 100 && (bytes < calls*fewestPerCall || unwritten > 5*perTick+int64(n)*150e3) {
					t.Fatalf("%d files, tick %d: %d bytes in %d calls, and %d are unwritten", n, i, bytes, calls, unwritten)
				}
			}
			d.done.Wait() // an idle disk has no goroutine
			if _, bytes := k.take(); unwritten-bytes > int64(n)*step {
				t.Errorf("%d files: %d bytes stay unwritten", n, unwritten-bytes)
			}
		})
	}
}

func TestWhatIsHandedOver(t *testing.T) {
	large := make([]byte, 8<<20)
	for name, tc := range map[string]struct {
		do   func(*Disk, vfs.File)
		want int64 // up to a step less
	}{
		"a large file": {func(_ *Disk, f vfs.File) { f.WriteAt(large, 0) }, 8 << 20},
		"a small file": {func(_ *Disk, f vfs.File) { f.WriteAt(large[:step-1], 0) }, 0},
		"synced":       {func(_ *Disk, f vfs.File) { f.WriteAt(large, 0); f.Sync() }, 0},
		"closed":       {func(_ *Disk, f vfs.File) { f.WriteAt(large, 0); f.Close() }, 0},
		"stopped":      {func(d *Disk, f vfs.File) { f.WriteAt(large, 0); d.Close(); f.WriteAt(large, 8<<20) }, 0},
		"cut":          {func(_ *Disk, f vfs.File) { f.WriteAt(large, 0); f.WriteAt(large[:1<<20], 1<<20) }, 2 << 20},
		"after a rest": {func(d *Disk, f vfs.File) { f.WriteAt(large, 0); d.done.Wait(); f.WriteAt(large, 8<<20) }, 16 << 20},
	} {
		withFiles(t, 1, func(t *testing.T, k *kernel, d *Disk, files []vfs.File) {
			tc.do(d, files[0])
			d.done.Wait()
			if _, got := k.take(); got > tc.want || got <= tc.want-step {
				t.Errorf("%s: %d bytes, want %d", name, got, tc.want)
			}
		})
	}
}

// Frequent syncs of one file, such as the journal, keep the dirty pages of all other files low.
func TestSyncedDiskKeepsFewDirtyPages(t *testing.T) {
	const segments, perWrite, writes = 100, 5000, 200
	for name, tc := range map[string]struct {
		syncs                 func(write int) bool
		leastDirty, mostDirty int64 // per segment, at the end
	}{
		"never synced":    {func(int) bool { return false }, syncedStep, step},
		"always synced":   {func(int) bool { return true }, 0, syncedStep},
		"synced at first": {func(write int) bool { return write < writes/2 }, syncedStep, step},
		"synced at last":  {func(write int) bool { return write > writes-20 }, 0, syncedStep},
	} {
		withFiles(t, 1+segments, func(t *testing.T, k *kernel, d *Disk, files []vfs.File) {
			p := make([]byte, perWrite)
			for write := range writes {
				for _, f := range files[1:] {
					f.WriteAt(p, int64(write*perWrite))
				}
				if tc.syncs(write) {
					files[0].Sync()
				}
				wait.Pass(lag)
			}
			d.done.Wait()
			_, written := k.take()
			if dirty := perWrite*writes - written/segments; dirty < tc.leastDirty || dirty > tc.mostDirty {
				t.Errorf("%s: %d dirty bytes per segment, want %d to %d", name, dirty, tc.leastDirty, tc.mostDirty)
			}
		})
	}
}

func TestBusyDiskBlocksNoWriter(t *testing.T) {
	withFiles(t, 2, func(t *testing.T, k *kernel, d *Disk, files []vfs.File) {
		k.hang = make(chan struct{})
		p := make([]byte, 1<<20)
		for i := range int64(100) {
			files[0].WriteAt(p, i<<20)
			files[1].WriteAt(p, i<<20)
			wait.Pass(time.Second)
		}
		files[1].Close()
		close(k.hang)
		wait.Pass(lag / 10)
		if _, bytes := k.take(); bytes < 5<<20 || bytes > 15<<20 {
			t.Errorf("%d bytes in a tenth of the lag, want a tenth of the backlog", bytes)
		}
	})
}

// However fast the writers are, a sync finds little to write, both in the page cache and in the disk's write cache.
func TestFastWritersLeaveLittleForASync(t *testing.T) {
	withFiles(t, 1, func(t *testing.T, k *kernel, d *Disk, files []vfs.File) {
		p := make([]byte, 1<<20)
		var dirty int64
		for i := range int64(3000) {
			files[0].WriteAt(p, i<<20)
			wait.Pass(time.Millisecond)
			_, bytes := k.take()
			dirty += int64(len(p)) - bytes
			k.mu.Lock()
			cached := k.cached
			k.mu.Unlock()
			if dirty > 150<<20 || cached > flushBytes+piece {
				t.Fatalf("after %d MiB: %d MiB are dirty, and %d MiB are in the write cache", i, dirty>>20, cached>>20)
			}
		}
	})
}

func TestFlushOfTheWriteCache(t *testing.T) {
	for name, tc := range map[string]struct {
		openErr, syncErr error
		flushes          int
	}{
		"healthy":        {flushes: 3},
		"the sync fails": {syncErr: syscall.EIO, flushes: 3},
		"the open fails": {openErr: syscall.EMFILE},
	} {
		withFiles(t, 1, func(t *testing.T, k *kernel, d *Disk, files []vfs.File) {
			k.openErr, k.syncErr = tc.openErr, tc.syncErr
			const size = 3*flushBytes + flushBytes/2
			p := make([]byte, 1<<20)
			for off := int64(0); off < size; off += 1 << 20 {
				files[0].WriteAt(p, off)
				d.done.Wait() // the count must survive idle periods
			}
			if _, bytes := k.take(); bytes <= size-step || k.flushes != tc.flushes || k.open != 0 {
				t.Errorf("%s: %d bytes, %d flushes, %d open descriptors; want %d, %d, 0",
					name, bytes, k.flushes, k.open, size, tc.flushes)
			}
			if files[0].(*file).starter.(*pages).syncs > 0 {
				t.Errorf("%s: the segment was synced, which hides its write errors from the log", name)
			}
		})
	}
}

func TestFileSystems(t *testing.T) {
	for fsys, want := range map[vfs.FS]bool{vfs.OS{}: runtime.GOOS == "linux", vfs.NoSync{}: false, vfs.NewMem(nil): false} {
		synctest.Test(t, func(t *testing.T) {
			d, name := New(fsys, cleanName), filepath.Join(t.TempDir(), "0.log")
			defer d.Close()
			if f, err := d.Open(name); f != nil || err == nil {
				t.Errorf("%T: a missing file gives %v, %v", fsys, f, err)
			}
			d.MkdirAll(filepath.Dir(name))
			f, err := d.Create(name)
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			began := time.Now()
			_, err = f.WriteAt(make([]byte, 1<<20), 0)
			d.done.Wait()
			if got := time.Since(began) > 0; got != want || err != nil {
				t.Errorf("%T: writes behind: %v, want %v; error: %v", fsys, got, want, err)
			}
		})
	}
}
