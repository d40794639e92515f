package vfs

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// OpenVolume is for the function OpenVolume. It uses syncfs, which reports failed writes since Linux 5.8, and failures of the journal since
// 5.17. On FUSE and network file systems it can promise less than fsync.
func (OS) OpenVolume(dir string) (Volume, error) {
	var name unix.Utsname
	var space unix.Statfs_t
	var st unix.Stat_t
	f, err := open(dir, unix.O_RDONLY) // syncfs reports the errors since its descriptor was opened
	if err != nil {
		return nil, err
	}
	err = unix.Uname(&name)
	err = errors.Join(err, unix.Fstatfs(f.fd, &space))
	err = errors.Join(err, unix.Fstat(f.fd, &st))
	if err == nil {
		if trustsSyncfs(unix.ByteSliceToString(name.Release[:]), uint32(space.Type)) {
			return osVolume{f, uint64(st.Dev)}, nil
		}
		err = errors.ErrUnsupported
	}
	f.Close()
	return nil, pathError("syncfs", dir, err)
}

func trustsSyncfs(kernel string, fileSystem uint32) bool {
	var major, minor int
	if _, err := fmt.Sscanf(kernel, "%d.%d", &major, &minor); err != nil || major < 5 || major == 5 && minor < 17 {
		return false
	}
	return fileSystem == unix.EXT4_SUPER_MAGIC || fileSystem == unix.XFS_SUPER_MAGIC || fileSystem == unix.BTRFS_SUPER_MAGIC
}

type osVolume struct {
	*osFile
	device uint64
}

func (v osVolume) Holds(info Info) bool { return info.Device == v.device }

func (v osVolume) Sync() error {
	if err := unix.Syncfs(v.fd); err != nil {
		return v.pathError("syncfs", err)
	}
	return v.osFile.Sync() // ext4 without a journal writes some blocks after syncfs has emptied the cache of the drive
}
