package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// allocate reserves disk blocks for n bytes at the end of a file.
func allocate(f *os.File, from, n int64) error { return unix.Fallocate(int(f.Fd()), 0, from, n) }

// evict writes all logs below dir to the disk and drops them from the page cache.
func evict(dir string) error {
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || !strings.HasSuffix(path, ".log") {
			if errors.Is(err, fs.ErrNotExist) {
				return nil // the broker has deleted the file since WalkDir found it
			}
			return err
		}
		if err := evictFile(path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	})
}

// evictFile writes a file to the disk and drops it from the page cache.
func evictFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
}

// makeRoom makes the machine provide n bytes of free memory: it allocates them, writes to every page and frees them. A
// virtual machine may have returned free memory to its host. The next process that needs a page then waits for the host,
// which costs several times as much as the write itself. Without makeRoom, this wait would happen to one of the two
// brokers, at random.
func makeRoom(n int) error {
	p, err := unix.Mmap(-1, 0, n, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return err
	}
	for at := 0; at < n; at += unix.Getpagesize() {
		p[at] = 1
	}
	return unix.Munmap(p)
}

// cpuTimeOf reads the CPU clock of a process. /proc has only hundredths of a second, which is too coarse for an idle broker.
func cpuTimeOf(pid int) (time.Duration, error) {
	const scheduled = 2 // the kind of the clock; the encoding is that of clock_getcpuclockid
	var t unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|scheduled), &t)
	return time.Duration(t.Nano()), err
}

// diskReadsOf returns the bytes that a process has caused to be read from storage.
func diskReadsOf(pid int) (bytes int64, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), "\nread_bytes:")
	_, err = fmt.Sscan(rest, &bytes)
	return bytes, err
}

// alarm lets one goroutine sleep. Go's timers wake an idle process up to 1 ms late, which is more than most latencies.
type alarm struct {
	fd   int
	file *os.File
}

func newAlarm() (alarm, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	return alarm{fd, os.NewFile(uintptr(fd), "alarm")}, err
}

func (a alarm) sleep(d time.Duration) error {
	if d <= 0 {
		return nil
	}
	err := unix.TimerfdSettime(a.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}, nil)
	if err == nil {
		_, err = a.file.Read(make([]byte, 8))
	}
	return err
}

func (a alarm) close() { a.file.Close() }
