package main

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/process"
)

// steady writes records at a steady rate with acks=all. It is a whole client, because the leaders change.
type steady struct {
	began time.Time
	stop  func() error // waits for the last responses

	mu   sync.Mutex
	done [][]timing // in blocks, because the growth of one slice would delay the client
	err  error
}

// timing says when a record was due, since steady.began, and how long it took from then.
type timing struct{ due, took time.Duration }

func startSteady(ctx context.Context, addr, topic string, rate int, linger time.Duration) (*steady, error) {
	cl, err := kgo.NewClient(append(process.ClientOptions(addr), kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(linger),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	if err != nil {
		return nil, err
	}
	s, value := &steady{began: time.Now()}, noise.values(1, recordBytes)[0]
	running, end := context.WithCancel(ctx)
	var sending sync.WaitGroup
	sending.Go(func() {
		for next := time.Now(); running.Err() == nil; next = next.Add(time.Second / time.Duration(rate)) {
			time.Sleep(time.Until(next))
			due := next
			cl.Produce(ctx, &kgo.Record{Value: value}, func(_ *kgo.Record, err error) {
				s.mu.Lock()
				defer s.mu.Unlock()
				if n := len(s.done); n == 0 || len(s.done[n-1]) == rate {
					s.done = append(s.done, make([]timing, 0, rate))
				}
				last := &s.done[len(s.done)-1]
				if *last = append(*last, timing{due.Sub(s.began), time.Since(due)}); err != nil {
					s.err = err
				}
			})
		}
	})
	s.stop = sync.OnceValue(func() error {
		defer cl.Close()
		end()
		sending.Wait()
		err := cl.Flush(ctx)
		s.mu.Lock()
		defer s.mu.Unlock()
		return errors.Join(err, s.err)
	})
	return s, nil
}

// between returns the sorted times of the records that were due in a period. Call it after stop.
func (s *steady) between(from, until time.Time) (took []time.Duration) {
	for _, t := range slices.Concat(s.done...) {
		if due := s.began.Add(t.due); due.After(from) && due.Before(until) {
			took = append(took, t.took)
		}
	}
	slices.Sort(took)
	return took
}

func (s *steady) p99(from, until time.Time) float64 {
	took := s.between(from, until)
	return ms(took[len(took)*99/100])
}
