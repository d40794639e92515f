package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/integration/members"
	"blumfeld/integration/txncheck"
	"blumfeld/integration/workload"
	"blumfeld/internal/lib/backoff"
)

const rounds = 12

// soak is one run.
type soak struct {
	*cluster
	length time.Duration
	random *rand.Rand

	fail         context.CancelCauseFunc // ends the run with its first error
	gauge        *gauge
	round        atomic.Int32 // from 1 to rounds
	transactions [3]int       // by txncheck.Outcome
}

func (s *soak) errorf(format string, args ...any) { s.fail(fmt.Errorf(format, args...)) }

// load is a client that lasts for the whole run. It works until `ending` ends, checks its records, and says what it has done.
type load func(ctx, ending context.Context) (summary string, err error)

func (s *soak) run(ctx context.Context) (err error) {
	ctx, s.fail = context.WithCancelCause(ctx)
	var running sync.WaitGroup
	defer func() {
		s.fail(err)
		running.Wait()
		if err != nil {
			err = context.Cause(ctx)
		}
	}()
	if s.gauge, err = newGauge(s.cluster); err != nil {
		return err
	}
	if err := s.gauge.awaitVoters(ctx); err != nil {
		return err
	}
	groups, err := members.Start(ctx, members.Options{Brokers: s.Addrs(), Login: s.login, Replicas: nodes, MinInsyncReplicas: 2, Slowdown: 20,
		Seed: s.random.Uint64(), Errorf: s.errorf})
	if err != nil {
		return err
	}
	defer groups.Close()
	if err := s.rollSharesBySize(ctx); err != nil {
		return err
	}

	s.round.Store(1)
	began := time.Now()
	ending, end := context.WithCancel(ctx)
	defer end()
	loads := []load{s.tiered, s.compacted, s.queue, s.visitors, s.watch}
	summaries := make([]string, len(loads))
	for i, work := range loads {
		running.Go(func() {
			var err error
			if summaries[i], err = work(ctx, ending); err != nil {
				s.fail(err)
			}
		})
	}
	for n := 1; n <= rounds; n++ {
		s.round.Store(int32(n))
		if err := s.runRound(ctx, n, began.Add(s.length/rounds*time.Duration(n))); err != nil {
			return fmt.Errorf("round %d: %w", n, err)
		}
	}
	end()
	running.Wait()
	verdict := judge(s.gauge.samples)
	verdict.print(os.Stdout)
	if err := errors.Join(context.Cause(ctx), s.running()); err != nil {
		return err
	}
	result, err := groups.Finish()
	if err != nil {
		return err
	}
	if n := len(result.Anomalies); n > 0 {
		return fmt.Errorf("the groups have %d anomalies, such as %q", n, result.Anomalies[:min(n, 10)])
	}
	fmt.Printf("transactions: %d committed, %d aborted, %d with an unknown outcome\n",
		s.transactions[txncheck.Committed], s.transactions[txncheck.Aborted], s.transactions[txncheck.Unknown])
	fmt.Printf("groups: %s; %s; %s\nshare group: %s\n", result.Members, result.Changes, result.Commits, result.Records)
	for _, summary := range summaries {
		fmt.Println(summary)
	}
	return errors.Join(verdict.err(), s.gauge.unused(ctx))
}

// runRound runs transactions on new topics while a node is killed, and checks their history.
func (s *soak) runRound(ctx context.Context, n int, end time.Time) error {
	length := s.length / rounds
	until := func(percent time.Duration) { backoff.Sleep(ctx, time.Until(end)-length*(100-percent)/100) }
	clients, err := workload.Start(ctx, workload.Options{
		Brokers: s.Addrs(), Login: s.login, Replicas: nodes, MinInsyncReplicas: 2, Slowdown: 140,
		Configs: map[string]string{"remote.storage.enable": "true", "retention.ms": "-1", "local.retention.ms": "10000"},
		Seed:    s.random.Uint64(), Count: func(string) {}, Errorf: s.errorf,
		// At this rate, the decisions of one ID would need more than the whole run to reach their limit in etcd.
		TransactionalIDPrefix: fmt.Sprintf("round-%02d-", n),
	})
	if err != nil {
		return err
	}
	defer clients.Close()
	until(20)
	if err := s.restart(ctx, 1+n%2, length/20); err != nil {
		return err
	}
	for percent := time.Duration(30); percent < 90; percent += 20 {
		until(percent)
		clients.KillClient()
		until(percent + 10)
		clients.ReplaceClient()
	}
	until(90)
	result, err := clients.Finish()
	if err != nil {
		return err
	}
	result.Check(func(format string, args ...any) { err = errors.Join(err, fmt.Errorf(format, args...)) })
	for outcome, count := range result.Outcomes {
		s.transactions[outcome] += count
	}
	until(100)
	return errors.Join(err, s.gauge.saveProfiles(ctx, n))
}

// watch takes ten samples in each sixtieth of the run, and prints a line about them.
func (s *soak) watch(ctx, ending context.Context) (string, error) {
	const lines, perLine = 60, 10
	began := time.Now()
	tick := time.NewTicker(s.length / lines / perLine)
	defer tick.Stop()
	printHead(os.Stdout)
	for next(ending, tick) {
		if err := s.gauge.sample(ctx, int(s.round.Load())); err != nil {
			return "", err
		}
		if all := s.gauge.samples; len(all)%perLine == 0 {
			printLine(os.Stdout, time.Since(began), all[len(all)-perLine:])
		}
	}
	return fmt.Sprintf("node %d: %d samples", survivorID, len(s.gauge.samples)), nil
}

// next waits for a tick. It returns false if ctx ends first.
func next(ctx context.Context, tick *time.Ticker) bool {
	select {
	case <-tick.C:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
