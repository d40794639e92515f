package sim

import (
	"context"
	"fmt"
	"iter"
	"runtime/debug"
	"slices"
	"time"

	"blumfeld/internal/bucket/buckettest"
)

// A task runs code of the broker that has to wait: for an answer of the metadata store, for newer metadata, or for time to pass.
// It is a coroutine: the simulation stands still while a task runs, until this task waits or ends. So all steps have a fixed
// order.
type task struct {
	p        *process
	run      func() (struct{}, bool)
	stop     func()
	yield    func(struct{}) bool
	deadline time.Duration // 0: none
	waits    int           // number of waits; a wake-up for an earlier wait has no effect
	ended    bool
	avoids   buckettest.Op // it must not depend on these requests to the store
	forces   bool          // see cluster.forced
}

type taskKey struct{}

// start runs a task until it waits for the first time. Its calls to the metadata store and its waits for metadata fail after the
// timeout. If the timeout is 0, there is no limit. The task also ends with its process.
func (p *process) start(timeout time.Duration, do func(ctx context.Context)) {
	t := &task{p: p}
	if timeout > 0 {
		t.deadline = p.c.now + timeout
	}
	ctx, cancel := context.WithCancel(context.WithValue(context.Background(), taskKey{}, t))
	t.run, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if r := recover(); r != nil {
				panic(fmt.Sprintf("%v\n%s", r, debug.Stack())) // iter.Pull raises the panic again in the goroutine that called t.run, without this stack
			}
		}()
		t.yield = yield
		do(ctx)
	})
	stop := t.stop
	t.stop = func() {
		t.ended = true
		cancel()
		defer t.enter()()
		stop()
	}
	p.tasks = append(p.tasks, t)
	t.resume()
}

// enter makes t the running task until the result is called.
func (t *task) enter() (leave func()) {
	c, outer := t.p.c, t.p.c.running
	c.running = t
	return func() { c.running = outer }
}

func (t *task) resume() {
	defer t.enter()()
	if _, waits := t.run(); !waits && !t.ended {
		t.stop()
		t.p.tasks = slices.DeleteFunc(t.p.tasks, func(o *task) bool { return o == t })
	}
}

// wait interrupts the task, and the simulation continues. The task continues when the function `wake` is called, or at the
// task's deadline. The function `arm` gets `wake` and must arrange this call. `wake` can be called at any later time, and
// several times. wait returns an error if the process has ended. It also returns an error if the deadline had passed before
// wait was called.
func (t *task) wait(arm func(wake func())) error {
	if t.ended {
		return context.Canceled
	}
	if t.deadline > 0 && t.deadline <= t.p.c.now {
		return context.DeadlineExceeded
	}
	t.waits++
	number := t.waits
	wake := func() {
		if !t.ended && t.waits == number {
			t.waits++
			t.resume()
		}
	}
	arm(wake)
	if t.deadline > 0 {
		t.p.after(t.deadline-t.p.c.now, wake)
	}
	if !t.yield(struct{}{}) {
		return context.Canceled
	}
	return nil
}

// taskOf returns the task that runs the caller.
func taskOf(ctx context.Context) *task { return ctx.Value(taskKey{}).(*task) }

// sleep interrupts the task of ctx for the duration d. It returns false if the process has ended, or if the task's deadline had
// passed before the call. If the deadline comes during the sleep, sleep ends early and returns true.
func sleep(ctx context.Context, d time.Duration) bool {
	t := taskOf(ctx)
	return t.wait(func(wake func()) { t.p.after(d, wake) }) == nil
}
