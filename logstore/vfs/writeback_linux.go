package vfs

import "golang.org/x/sys/unix"

// StartWriteback hands a range to the disk, as the kernel would do later by itself. It makes nothing durable, and leaves failures to Sync.
// It must never get one of the WAIT flags: they consume the error of a failed write, and the next Sync would succeed.
func (f *osFile) StartWriteback(off, n int64) {
	_ = unix.SyncFileRange(f.fd, off, n, unix.SYNC_FILE_RANGE_WRITE)
}
