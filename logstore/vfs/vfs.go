// Package vfs is the interface between the log store and the file system.
//
// It owns the access to files: reads and writes at a position, syncs, preallocation, read-only mappings, locks and free
// space. It must not know what a segment or an index is.
//
// There are four implementations:
//
//   - [OS] is the operating system. It uses file descriptors directly, without the Go runtime's poller, and on Unix each
//     method makes one system call. On Windows a layer in between lets open files be renamed, replaced and removed.
//   - [NoSync] is OS without syncs, for brokers whose data is deleted after a test.
//   - [Mem] keeps everything in memory, for tests. It knows which bytes and names are durable. [Mem.CrashClone] returns
//     a possible state after a power failure, and [Mem.LikeWindows] has the rules of Windows.
//   - [Inject] wraps another FS. A test can watch each operation, make it fail, or shorten a write.
//
// # Durability
//
// All implementations give these guarantees:
//
//   - Writes and truncations survive a kill of the process. They survive a crash of the machine only after Sync of the
//     file.
//   - New, renamed and removed names survive a crash of the machine only after SyncDir of their folder. Sync of a new
//     file does not make its name durable.
//   - Sync of a [Volume] stands for all these syncs. Not every file system has one.
//   - A rename within one folder is atomic. After a crash either both names are in the old state, or both are in
//     the new state.
//   - Unsynced writes can survive in part and in any order.
package vfs

import (
	"errors"
	"io"
	"io/fs"
	"time"

	"blumfeld/internal/lib/atomicfile"
)

// FS is a file system. Paths are separated by slashes and passed to the implementation unchanged. All methods are safe
// for concurrent use. errors.Is works for fs.ErrNotExist, fs.ErrExist and the errno of the system call, such as ENOSPC.
type FS interface {
	// Open opens an existing file for reading and writing.
	Open(name string) (File, error)
	// Create opens a file for reading and writing. If the file does not exist, Create creates an empty file. Existing
	// contents stay.
	Create(name string) (File, error)
	// Mkdir creates a folder. It returns fs.ErrExist if the name exists.
	Mkdir(name string) error
	// MkdirAll creates a folder and its missing parents.
	MkdirAll(name string) error
	// Rename renames a file or folder. It replaces an existing file.
	Rename(oldName, newName string) error
	// Remove removes a file or an empty folder. Open files and mappings can still be used.
	Remove(name string) error
	// RemoveAll removes a folder with its contents. It returns nil if the folder does not exist.
	RemoveAll(name string) error
	// ReadDir returns the entries of a folder, sorted by name.
	ReadDir(name string) ([]Entry, error)
	// Stat returns information about a file or folder without opening it.
	Stat(name string) (Info, error)
	// SyncDir makes the names in a folder durable.
	SyncDir(name string) error
	// Lock takes an exclusive advisory lock on a file, and creates the file if necessary. Close releases the lock. Lock
	// does not wait: it returns ErrLocked if another process holds the lock.
	Lock(name string) (io.Closer, error)
	// Space returns the size and the free space of the file system that contains the path `name`.
	Space(name string) (Space, error)
}

// File is an open file. A read can run at the same time as other reads. It can also run at the same time as a write to
// another range.
type File interface {
	// ReadAt and WriteAt are pread and pwrite. ReadAt returns io.EOF at the end of the file. If WriteAt writes less
	// than len(p), it returns the number of written bytes and an error.
	io.ReaderAt
	io.WriterAt
	// Size returns the length in bytes.
	Size() (int64, error)
	// Truncate sets the length in bytes. If the length stays the same, Truncate still frees the blocks that were
	// preallocated after the end.
	Truncate(size int64) error
	// Sync makes contents and length durable (fdatasync; F_FULLFSYNC on darwin).
	Sync() error
	// Preallocate allocates blocks for [off, off+n) and does not change the length. Preallocation is only an
	// optimization. So Preallocate does nothing if the file system does not support preallocation. It returns ENOSPC if
	// the disk is full.
	Preallocate(off, n int64) error
	// Map maps the first n bytes. The mapping is read-only and shared, so it shows later writes. n may be larger than
	// the file. But access to a page after the end of the file is a fault (SIGBUS). This also applies if the file was
	// truncated after the call of Map. On Windows the error is errors.ErrUnsupported.
	Map(n int64) (Mapping, error)
	// Close closes the file. Mappings stay valid.
	Close() error
}

// Mapping is a read-only mapping of a file.
type Mapping interface {
	// Bytes returns the mapped bytes. The caller must not write to these bytes, and must not use them after Unmap.
	Bytes() []byte
	// Resident reports whether n bytes of the file, from the position `off` on, are in memory. Then reading them from
	// the mapping does not wait for the disk. Resident also returns false if the system cannot report whether they are
	// in memory. The range must be inside the mapping and the file.
	Resident(off, n int64) bool
	Unmap() error
}

// Entry is a file, a folder or a symbolic link inside a folder.
type Entry struct {
	Name  string
	IsDir bool // false for a link, also if it leads to a folder
	// IsLink is true for a symbolic link. Stat describes its target, and returns fs.ErrNotExist if the link dangles.
	// Rename, Remove and RemoveAll change the link itself. All other methods follow it.
	IsLink bool
}

// LinkReader is an FS that has symbolic links.
type LinkReader interface {
	// Readlink returns the target of a symbolic link as it is stored. A relative target starts at the link's folder.
	Readlink(name string) (string, error)
}

// Readlink returns the target of a symbolic link. It returns errors.ErrUnsupported if fsys is not a LinkReader.
func Readlink(fsys FS, name string) (string, error) {
	if r, ok := fsys.(LinkReader); ok {
		return r.Readlink(name)
	}
	return "", pathError("readlink", name, errors.ErrUnsupported)
}

// Protect lets only the owner use a file or folder, if fsys has permissions.
func Protect(fsys FS, name string) error {
	if p, ok := fsys.(interface{ Protect(string) error }); ok {
		return p.Protect(name)
	}
	return nil
}

// Info describes a file or folder.
type Info struct {
	Size    int64 // bytes
	ModTime time.Time
	IsDir   bool
	// Changed gets a new value when the contents, the names in a folder or the permissions change. No program can set it (ctime).
	Changed       int64
	Inode, Device uint64
	Allocated     int64 // bytes of the file's blocks, with preallocated ones; 0 if unknown
}

// Space is the size and the free space of a file system, in bytes.
type Space struct {
	Total     int64
	Available int64 // for this process, without the blocks that are reserved for root
}

// Known reports whether the file system has reported a size. ramfs and some FUSE file systems report 0 for both
// fields, although they accept writes.
func (s Space) Known() bool { return s.Total > 0 }

// lockedError is the type of ErrLocked.
type lockedError struct{}

func (lockedError) Error() string { return "locked by another process" }

// ErrLocked is returned by FS.Lock if another process, or another call in this process, holds the lock.
var ErrLocked error = lockedError{}

// ErrHeld means that a call has waited in vain for another program to close a file. Only Windows has this error.
var ErrHeld = errors.New("another program has it open, or forbids the change")

// ReadFile reads a whole file. If the file is larger than `limit` bytes, the error wraps fs.ErrInvalid, and nothing is
// allocated for it.
func ReadFile(fsys FS, name string, limit int64) ([]byte, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if size > limit {
		return nil, &fs.PathError{Op: "read", Path: name, Err: fs.ErrInvalid}
	}
	p := make([]byte, size)
	n, err := f.ReadAt(p, 0)
	if err == io.EOF {
		err = nil
	}
	return p[:n], err
}

// WriteFileAtomic replaces a file. After a crash the file has either the old or the new contents. WriteFileAtomic
// writes and syncs the file name+".tmp", renames it to `name`, and syncs `dir`, the folder of both files.
func WriteFileAtomic(fsys FS, dir, name string, contents []byte) error {
	if err := ReplaceFile(fsys, name, contents); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

// ReplaceFile is WriteFileAtomic without the sync of the folder. Until the folder is synced, a crash can bring back the
// old file.
func ReplaceFile(fsys FS, name string, contents []byte) error {
	return atomicfile.Replace(fsys, name, contents)
}
