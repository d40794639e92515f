package main

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

// schedule is a load that does not depend on the broker: requests are due at a fixed rate, and go to the workers in turn.
type schedule struct {
	rate, workers int // the rate is per second, for all workers together
	period        time.Duration
}

func (s schedule) requests() int { return int(time.Duration(s.rate) * s.period / time.Second) }

// run returns the time from when each request was due until `do` returned. So a pause of the broker also counts for the requests that wait
// behind it in the client.
func (s schedule) run(ctx context.Context, do func(worker int, due time.Time) error) ([]time.Duration, error) {
	clock, err := newAlarm()
	if err != nil {
		return nil, err
	}
	defer clock.close()
	running, ctx := errgroup.WithContext(ctx)
	queues, took := make([]chan time.Time, s.workers), make([][]time.Duration, s.workers)
	for i := range queues {
		each := s.requests()/s.workers + 1
		queues[i], took[i] = make(chan time.Time, each), make([]time.Duration, 0, each)
		running.Go(func() error {
			for due := range queues[i] {
				if err := do(i, due); err != nil {
					return err
				}
				took[i] = append(took[i], time.Since(due))
			}
			return nil
		})
	}
	running.Go(func() (err error) {
		began := time.Now().Add(10 * time.Millisecond) // when the workers wait
		for i := 0; i < s.requests() && err == nil; i++ {
			due := began.Add(time.Duration(i) * time.Second / time.Duration(s.rate))
			if err = clock.sleep(time.Until(due)); err == nil {
				err = context.Cause(ctx)
			}
			queues[i%s.workers] <- due
		}
		for _, q := range queues {
			close(q)
		}
		return err
	})
	err = running.Wait()
	return slices.Concat(took...), err
}
