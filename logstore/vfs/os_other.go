//go:build unix && !linux

package vfs

import (
	"runtime"

	"golang.org/x/sys/unix"
)

const keepAccessTime = 0

// syncData uses F_FULLFSYNC on darwin, because fsync on darwin leaves data in the cache of the drive.
func syncData(fd int) error {
	if runtime.GOOS != "darwin" {
		return unix.Fsync(fd)
	}
	return syncFully(func() error {
		const fullFsync = 51 // F_FULLFSYNC
		_, err := unix.FcntlInt(uintptr(fd), fullFsync, 0)
		return err
	}, func() error { return unix.Fsync(fd) })
}

// blockSize returns the unit of the block counts. On darwin and the BSDs this is f_bsize, and f_iosize is the preferred
// size of a transfer.
func blockSize(st *unix.Statfs_t) int64 { return int64(st.Bsize) }

// preallocate does nothing, because no portable call allocates blocks without a change of the file length.
func preallocate(int, int64, int64) error { return nil }

// widenReadAhead does nothing, because not all systems have posix_fadvise.
func widenReadAhead(int) {}

// resident returns false, because not all systems have mincore.
func resident([]byte, int64) bool { return false }
