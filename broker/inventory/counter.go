package inventory

import (
	"errors"
	"strconv"
	"sync"

	"blumfeld/logstore/vfs"
)

const counterFile = "broker.mark"

// seenCounter is the highest number in the counterFile of any directory. It has its own lock, so that new logs do not wait for its fsync.
type seenCounter struct {
	mu     sync.Mutex
	number int64
}

// Mark returns the highest number that RaiseMark has got, in this run or an earlier one.
func (v *Inventory) Mark() int64 {
	v.seen.mu.Lock()
	defer v.seen.mu.Unlock()
	return v.seen.number
}

// RaiseMark writes a number to the directories, unless they have a higher one. It can run at any time.
func (v *Inventory) RaiseMark(number int64) (err error) {
	v.seen.mu.Lock()
	defer v.seen.mu.Unlock()
	if number <= v.seen.number {
		return nil
	}
	v.seen.number = number
	for _, d := range v.dirs {
		if !d.offline() {
			err = errors.Join(err, vfs.WriteFileAtomic(d.fs, d.Path(), d.file(counterFile), strconv.AppendInt(nil, number, 10)))
		}
	}
	return err
}
