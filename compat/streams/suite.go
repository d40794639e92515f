package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"blumfeld/compat/broker"
	"blumfeld/integration/process"
)

// suite holds the things that all cases share.
type suite struct {
	addr   string // the tested broker; cases with their own broker do not use it
	apache bool   // if set, cases with their own broker start an Apache Kafka, not a Blumfeld
	binary string // Blumfeld's binary; empty if `apache` is set
	jars   string
	work   string
	shared *host // runs the applications that no case kills
}

// scenario is the environment of one case: a directory, a broker and application processes. The processes end with the case.
type scenario struct {
	*suite
	name  string // also the application id; unique on the broker
	began time.Time
	dir   string
	own   broker.Broker // nil if the case uses the shared broker
	hosts []*host       // processes that only this case uses
	stop  []func() error
	// streamsGroup is set if the applications use the protocol of KIP-1071.
	streamsGroup bool
	chaotic      *process.Nodes // the brokers of a case with --chaos
}

// testCase is one case. The field `own` has the properties of a broker that only this case uses. If `own` is nil, the case
// uses the shared broker.
type testCase struct {
	own          []string
	cluster      bool // the case has a cluster of three brokers for itself
	streamsGroup bool // see scenario
	run          func(context.Context, *scenario) error
}

func (s *suite) run(ctx context.Context, name string, c testCase) (err error) {
	ctx, cancel := context.WithTimeout(ctx, caseLimit)
	defer cancel()
	unique := strings.ReplaceAll(name, "/", "-") + "-" + strconv.FormatInt(time.Now().UnixMilli()%1e8, 36)
	sc := &scenario{suite: s, name: unique, began: time.Now(), dir: filepath.Join(s.work, unique), streamsGroup: c.streamsGroup}
	if err := os.Mkdir(sc.dir, 0o755); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, sc.lastLogs())
		}
		for i := len(sc.stop) - 1; i >= 0; i-- {
			err = errors.Join(err, sc.stop[i]())
		}
	}()
	if c.own != nil {
		if sc.own, err = s.broker(sc.dir, c); err != nil {
			return err
		}
		if err := sc.own.Start(ctx); err != nil {
			return err
		}
		sc.stop = append(sc.stop, sc.own.Stop)
	}
	return c.run(ctx, sc)
}

// address returns the address of the case's broker.
func (s *scenario) address() string {
	if s.own != nil {
		return s.own.Addr()
	}
	if s.chaotic != nil {
		return strings.Join(s.chaotic.Addrs(), ",")
	}
	return s.addr
}

// process starts an application process for this case. The case can kill the process.
func (s *scenario) process(name string) (*host, error) {
	h, err := s.host(s.dir, name)
	if err == nil {
		s.hosts = append(s.hosts, h)
		s.stop = append(s.stop, func() error { h.kill(); return nil })
	}
	return h, err
}

// lastLogs returns the last events and log lines of the case's applications, as an error.
func (s *scenario) lastLogs() error {
	output := []error{errors.New(s.shared.tail(s.name))}
	for _, h := range s.hosts {
		output = append(output, errors.New(h.tail("")))
	}
	return errors.Join(output...)
}

// broker returns a new broker for a single case. It is not started yet.
func (s *suite) broker(dir string, c testCase) (broker.Broker, error) {
	data := filepath.Join(dir, "data")
	switch {
	case s.apache && c.cluster:
		return broker.KafkaCluster(dir, c.own...)
	case s.apache:
		return broker.Kafka(dir, c.own...)
	case c.cluster:
		return broker.BlumfeldCluster(s.binary, data, c.own...)
	}
	return broker.Blumfeld(s.binary, data, c.own...)
}

// restart kills the case's own broker and starts it again.
func (s *scenario) restart(ctx context.Context) error {
	if err := s.own.Kill(ctx); err != nil {
		return err
	}
	return s.own.Start(ctx)
}
