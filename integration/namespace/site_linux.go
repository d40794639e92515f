package namespace

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// Site is a private network with private disks. When its process ends, in whatever way, the disks thaw and vanish, and all processes that
// it has started are killed.
//
// It has no process namespace. The end of one would kill the guard that thaws a disk, and then wait for ever for the writers of this disk.
type Site struct {
	*Network
	disks []string
	end   func() error // never called: it keeps the guard's pipe from the garbage collector
}

// ForSite returns the attributes of a process that calls NewSite. The process dies with its parent.
func ForSite() *syscall.SysProcAttr {
	attr := clone(syscall.CLONE_NEWNS | syscall.CLONE_NEWNET)
	attr.Setsid, attr.Pdeathsig = true, syscall.SIGKILL
	return attr
}

// NewSite returns a site without hosts, and mounts memory at `dir`. The caller must keep the site until the process ends.
func NewSite(dir string) (*Site, error) {
	for _, kind := range []string{"mnt", "net"} {
		own, err := os.Readlink("/proc/self/ns/" + kind)
		parents, _ := os.Readlink(fmt.Sprintf("/proc/%d/ns/%s", os.Getppid(), kind)) // a user namespace hides it
		if err != nil || own == parents || syscall.Getpgrp() != os.Getpid() {
			return nil, errors.New("the process was not started with ForSite")
		}
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return nil, fmt.Errorf("private mounts: %w", err)
	}
	if err := unix.Mount("tmpfs", dir, "tmpfs", unix.MS_NOATIME, "size=8g"); err != nil {
		return nil, fmt.Errorf("mount %s: %w", dir, err)
	}
	end, err := guard(false, "kill -9 0") // the process group, which ForSite has begun
	if err != nil {
		return nil, err
	}
	network, err := NewNetwork(0)
	return &Site{Network: network, end: end}, err
}

// AddDisk mounts a file system that can hang at an empty folder. Its image is a file beside the folder.
func (s *Site) AddDisk(dir string) error {
	err := run("mkfs.ext4", "-q", "-O", "^has_journal,^resize_inode", "-N", "8192", dir+".img", "4G")
	if err == nil {
		err = run("mount", "-n", "-o", "loop,noatime,noinit_itable", dir+".img", dir)
	}
	if err == nil {
		s.disks = append(s.disks, dir)
	}
	return err
}

// MountReadOnly shows a folder at an empty one too, where it refuses each change.
func (s *Site) MountReadOnly(dir, at string) error {
	if err := unix.Mount(dir, at, "", unix.MS_BIND, ""); err != nil {
		return err
	}
	return unix.Mount("", at, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY, "")
}

// Freeze blocks all writes to a disk of AddDisk. Not even SIGKILL ends a blocked writer, so the calling process must not write there.
func (s *Site) Freeze(dir string) (thaw func() error, err error) {
	if !slices.Contains(s.disks, dir) {
		return nil, fmt.Errorf("%s is no disk of this site", dir)
	}
	if _, err := exec.LookPath("fsfreeze"); err != nil {
		return nil, err
	}
	if thaw, err = guard(true, `fsfreeze -u "$0"`, dir); err != nil {
		return nil, err
	}
	// A child process could still freeze the disk after the guard has ended.
	const freeze = 0xc0045877 // FIFREEZE
	disk, err := os.Open(dir)
	if err == nil {
		defer disk.Close()
		err = unix.IoctlSetInt(int(disk.Fd()), freeze, 0)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("freeze %s: %w", dir, err), thaw())
	}
	return thaw, nil
}

// guard starts a shell that runs a command when `now` is called or this process ends.
func guard(ownSession bool, command string, args ...string) (now func() error, err error) {
	cmd := exec.Command("sh", append([]string{"-c", "read _; " + command}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: ownSession}
	pipe, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	return func() error { return errors.Join(pipe.Close(), cmd.Wait()) }, cmd.Start()
}

func run(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", name, err, out)
	}
	return nil
}
