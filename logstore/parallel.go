package logstore

import (
	"sync"
	"sync/atomic"
)

// inParallel calls do for each i in [0, n) on up to limit goroutines, one of which is the caller's.
func inParallel(n, limit int, do func(i int)) {
	var next atomic.Int64
	work := func() {
		for i := next.Add(1) - 1; i < int64(n); i = next.Add(1) - 1 {
			do(int(i))
		}
	}
	var running sync.WaitGroup
	for range min(limit, n) - 1 {
		running.Go(work)
	}
	work()
	running.Wait()
}

// inParallel calls do for each i in [0, n) on up to CloseThreads goroutines, and returns the first error. An error does
// not stop the remaining calls.
func (d *Dir) inParallel(n int, do func(i int) error) error {
	var first atomic.Pointer[error]
	inParallel(n, d.opts.CloseThreads, func(i int) {
		if err := do(i); err != nil {
			first.CompareAndSwap(nil, &err)
		}
	})
	if err := first.Load(); err != nil {
		return *err
	}
	return nil
}
