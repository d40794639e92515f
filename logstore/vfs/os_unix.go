//go:build unix

package vfs

import (
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"blumfeld/internal/lib/system"
)

// ignoringEINTR retries a system call while it fails with EINTR, and wraps any other error in a PathError.
func ignoringEINTR(op, name string, call func() error) error {
	for {
		err := call()
		if err == nil {
			return nil
		}
		if err != unix.EINTR {
			return &fs.PathError{Op: op, Path: name, Err: err}
		}
	}
}

func open(name string, flags int) (*osFile, error) {
	var fd int
	err := ignoringEINTR("open", name, func() (err error) {
		fd, err = unix.Open(name, flags|unix.O_CLOEXEC|noAtimeFlag, 0o644)
		if err == unix.EPERM { // O_NOATIME requires ownership of the file
			fd, err = unix.Open(name, flags|unix.O_CLOEXEC, 0o644)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return &osFile{fd: fd, name: name}, nil
}

// Open implements FS.
func (OS) Open(name string) (File, error) { return openFile(name, unix.O_RDWR) }

// Create implements FS.
func (OS) Create(name string) (File, error) { return openFile(name, unix.O_RDWR|unix.O_CREAT) }

// openFile opens a regular file. Its readahead is widened for all readers, whether they use ReadAt or Map. The kernel
// reads ahead only once it has detected sequential reads.
func openFile(name string, flags int) (File, error) {
	f, err := open(name, flags)
	if err != nil {
		return nil, err // not f, which would be a non-nil interface with a nil pointer
	}
	widenReadAhead(f.fd)
	return f, nil
}

// Mkdir implements FS.
func (OS) Mkdir(name string) error { return os.Mkdir(name, 0o755) }

// MkdirAll implements FS.
func (OS) MkdirAll(name string) error { return os.MkdirAll(name, 0o755) }

// Rename implements FS.
func (OS) Rename(oldName, newName string) error { return os.Rename(oldName, newName) }

// Remove implements FS.
func (OS) Remove(name string) error { return os.Remove(name) }

// RemoveAll implements FS.
func (OS) RemoveAll(name string) error { return os.RemoveAll(name) }

// ReadDir implements FS.
func (OS) ReadDir(name string) ([]Entry, error) {
	f, err := open(name, unix.O_RDONLY|unix.O_DIRECTORY) // os.Open would try the poller, with five more system calls
	if err != nil {
		return nil, err
	}
	return readEntries(os.NewFile(uintptr(f.fd), name))
}

// Readlink implements LinkReader.
func (OS) Readlink(name string) (string, error) { return os.Readlink(name) }

// Protect implements [Protect] for OS.
func (OS) Protect(name string) error { return system.Protect(name) }

// Stat implements FS.
func (OS) Stat(name string) (Info, error) {
	var st unix.Stat_t
	if err := ignoringEINTR("stat", name, func() error { return unix.Stat(name, &st) }); err != nil {
		return Info{}, err
	}
	return Info{
		Size:    st.Size,
		ModTime: time.Unix(st.Mtim.Unix()),
		IsDir:   st.Mode&unix.S_IFMT == unix.S_IFDIR,
		Changed: st.Ctim.Nano(),
		Inode:   uint64(st.Ino),
		Device:  uint64(st.Dev),

		Allocated: st.Blocks * 512, // the unit does not depend on the file system
	}, nil
}

// SyncDir implements FS.
func (OS) SyncDir(name string) error { return syncDir(name, syncAll) }

// syncDir opens a directory and calls fsync with its descriptor.
func syncDir(name string, fsync func(fd int) error) error {
	f, err := open(name, unix.O_RDONLY)
	if err != nil {
		return err
	}
	defer f.Close()
	err = ignoringEINTR("fsync", name, func() error { return fsync(f.fd) })
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOTSUP) {
		return nil // some network and FUSE file systems cannot sync a directory
	}
	return err
}

// Lock implements FS with flock.
func (OS) Lock(name string) (io.Closer, error) {
	f, err := open(name, unix.O_RDWR|unix.O_CREAT)
	if err != nil {
		return nil, err
	}
	err = ignoringEINTR("lock", name, func() error { return unix.Flock(f.fd, unix.LOCK_EX|unix.LOCK_NB) })
	if err == nil {
		return f, nil
	}
	f.Close()
	if errors.Is(err, unix.EWOULDBLOCK) {
		err = f.pathError("lock", ErrLocked)
	}
	return nil, err
}

// Space implements FS.
func (OS) Space(name string) (Space, error) {
	var st unix.Statfs_t
	if err := ignoringEINTR("statfs", name, func() error { return unix.Statfs(name, &st) }); err != nil {
		return Space{}, err
	}
	return spaceOf(&st), nil
}

// spaceOf converts blocks to bytes. Some network file systems report 8 EiB or more, which an int64 cannot hold.
func spaceOf(st *unix.Statfs_t) Space {
	block := max(blockSize(st), 1)
	maxBlocks := uint64(math.MaxInt64 / block)
	bytes := func(blocks uint64) int64 { return int64(min(blocks, maxBlocks)) * block }
	return Space{Total: bytes(uint64(st.Blocks)), Available: bytes(uint64(st.Bavail))}
}

// syncFully calls full, which also flushes the drive's write cache, and falls back to plain only if the file system
// does not support full. Any other error is final: the data may be lost, yet a second sync could report success.
func syncFully(full, plain func() error) error {
	err := full()
	if errors.Is(err, errors.ErrUnsupported) || err == unix.ENOTTY || err == unix.EINVAL {
		return plain()
	}
	return err
}

// osFile is a raw file descriptor. Close must not be called concurrently with other methods.
type osFile struct {
	fd   int
	name string
}

func (f *osFile) pathError(op string, err error) error {
	return &fs.PathError{Op: op, Path: f.name, Err: err}
}

func (f *osFile) ReadAt(p []byte, off int64) (int, error) {
	n := 0
	for n < len(p) {
		m, err := unix.Pread(f.fd, p[n:min(len(p), n+maxIO)], off+int64(n))
		switch {
		case err == unix.EINTR:
		case err != nil:
			return n, f.pathError("pread", err)
		case m == 0:
			return n, io.EOF
		default:
			n += m
		}
	}
	return n, nil
}

func (f *osFile) WriteAt(p []byte, off int64) (int, error) {
	n := 0
	for n < len(p) {
		m, err := unix.Pwrite(f.fd, p[n:min(len(p), n+maxIO)], off+int64(n))
		switch {
		case err == unix.EINTR:
		case err != nil:
			return n, f.pathError("pwrite", err)
		case m == 0:
			return n, f.pathError("pwrite", io.ErrShortWrite)
		default:
			n += m
		}
	}
	return n, nil
}

func (f *osFile) Size() (int64, error) {
	var st unix.Stat_t
	err := ignoringEINTR("fstat", f.name, func() error { return unix.Fstat(f.fd, &st) })
	return st.Size, err
}

func (f *osFile) Truncate(size int64) error {
	return ignoringEINTR("ftruncate", f.name, func() error { return unix.Ftruncate(f.fd, size) })
}

func (f *osFile) Sync() error {
	return ignoringEINTR("fdatasync", f.name, func() error { return syncData(f.fd) })
}

func (f *osFile) Preallocate(off, n int64) error {
	err := ignoringEINTR("fallocate", f.name, func() error { return preallocate(f.fd, off, n) })
	switch errors.Unwrap(err) {
	case unix.EOPNOTSUPP, unix.ENOSYS, unix.EINVAL:
		return nil
	}
	return err
}

func (f *osFile) Map(n int64) (Mapping, error) {
	p, err := unix.Mmap(f.fd, 0, int(n), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return nil, f.pathError("mmap", err)
	}
	return &osMapping{p: p}, nil
}

func (f *osFile) Close() error {
	// POSIX leaves the state of the descriptor unspecified after EINTR. Linux and macOS close it.
	if err := unix.Close(f.fd); err != nil && err != unix.EINTR {
		return f.pathError("close", err)
	}
	return nil
}

type osMapping struct {
	p    []byte
	once sync.Once
}

func (m *osMapping) Bytes() []byte { return m.p }

func (m *osMapping) Resident(off, n int64) bool {
	page := int64(os.Getpagesize())
	start := off &^ (page - 1) // round down to a page boundary
	return n > 0 && resident(m.p[start:off+n], page)
}

func (m *osMapping) Unmap() (err error) {
	m.once.Do(func() { err = unix.Munmap(m.p) })
	return err
}

func isLink(_ *os.File, e fs.DirEntry) bool { return e.Type()&fs.ModeSymlink != 0 }
