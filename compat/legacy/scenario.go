package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/process"
	"blumfeld/internal/lib/backoff"
)

// target is a broker or a cluster under test.
type target struct {
	addrs   string    // separated by commas
	options []kgo.Opt // for the current client
}

func (t target) connect(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat(process.ClientOptions(strings.Split(t.addrs, ",")...), t.options, options)...)
}

// scenario is the state of one case. No other case uses its topic or its group.
type scenario struct {
	ctx          context.Context
	target       target
	client       client
	topic, group string
	current      *kgo.Client
	admin        *kadm.Client
	drivers      []*driver
	notes        []string // one per client restart, which is reported as a retry
}

func newScenario(ctx context.Context, t target, c testCase) (*scenario, error) {
	current, err := t.connect()
	if err != nil {
		return nil, err
	}
	name := fmt.Sprintf("%s-%s-%x", c.client.name, c.name, time.Now().UnixMicro())
	return &scenario{
		ctx: ctx, target: t, client: c.client,
		topic: name, group: name + "-group",
		current: current, admin: kadm.NewClient(current),
	}, nil
}

// close waits for the drivers to exit, and returns their logs.
func (s *scenario) close() string {
	s.current.Close()
	var logs []string
	for _, d := range s.drivers {
		logs = append(logs, d.finalLog())
	}
	return strings.Join(logs, "\n")
}

func (s *scenario) start(env []string, command string, args ...string) (*driver, error) {
	d, err := startDriver(s.ctx, env, append([]string{s.client.name, command, s.target.addrs, s.topic}, args...)...)
	if err != nil {
		return nil, err
	}
	s.drivers = append(s.drivers, d)
	return d, nil
}

func (s *scenario) startProducer(codec string, env ...string) (*driver, error) {
	return s.start(env, "produce", codec)
}

func (s *scenario) startConsumer(reset string, env ...string) (*driver, error) {
	return s.start(env, "consume", s.group, reset)
}

// consumeExactly runs an old consumer until it has read `want` and committed the offset after it.
func (s *scenario) consumeExactly(want []record, env ...string) error {
	consumer, err := s.startConsumer("earliest", env...)
	if err != nil {
		return err
	}
	if err := consumer.expect(s.client.view(want)); err != nil {
		return err
	}
	if err := s.awaitCommit(want[len(want)-1]); err != nil {
		return err
	}
	return consumer.stop()
}

// await calls check until it succeeds, or reports that a client exited or reached its restart limit. When the case's
// time is up, it returns the last error.
func (s *scenario) await(check func() error) error {
	pause := backoff.Backoff{Min: 20 * time.Millisecond, Max: 200 * time.Millisecond}
	var last error
	for {
		err := check()
		if err == nil || errors.Is(err, errExited) || errors.Is(err, errRestartLimit) {
			return err
		}
		if s.ctx.Err() == nil {
			last = err
		}
		if !pause.Wait(s.ctx) {
			return errors.Join(last, s.ctx.Err())
		}
	}
}
