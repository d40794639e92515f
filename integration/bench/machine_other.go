//go:build !linux

package main

import (
	"errors"
	"os"
	"time"
)

// allocate sets the size of a file. The system allocates its blocks when they are written.
func allocate(f *os.File, from, n int64) error { return f.Truncate(from + n) }

// evict returns errors.ErrUnsupported: this system has no call that drops a file from the page cache.
func evict(string) error { return errors.ErrUnsupported }

// evictFile does nothing. It matters only for RSS, which is measured only on Linux.
func evictFile(string) error { return nil }

// makeRoom does nothing. On Linux it prevents that a broker waits for memory from the host of a virtual machine. Other systems did not show such a wait.
func makeRoom(int) error { return nil }

// cpuTimeOf returns errors.ErrUnsupported: only Linux shows the resources of another process.
func cpuTimeOf(int) (time.Duration, error) { return 0, errors.ErrUnsupported }

// diskReadsOf returns errors.ErrUnsupported, like cpuTimeOf.
func diskReadsOf(int) (int64, error) { return 0, errors.ErrUnsupported }

// alarm lets one goroutine sleep.
type alarm struct{}

func newAlarm() (alarm, error) { return alarm{}, nil }

func (alarm) sleep(d time.Duration) error {
	time.Sleep(d)
	return nil
}

func (alarm) close() {}
