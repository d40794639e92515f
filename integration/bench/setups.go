package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// setupKind says on which brokers a row runs. The brokers of one set-up do not run while the rows of another are measured.
type setupKind int

const (
	onOneBroker setupKind = iota
	onSecureBroker
	onCluster
	// onProgram rows have no Kafka side. They get only the program and a directory, and start their own brokers.
	onProgram
	// onSpring rows start a JVM, which starts the broker.
	onSpring
)

// setup has the functions that return the brokers of a kind. They do not run yet.
type setup struct {
	kind  setupKind
	ours  func(binary, work string, args ...string) (*broker, error)
	kafka func(ctx context.Context, work, launcher string) (*broker, error)
	bare  func(work string) *broker
}

func setups() []setup {
	return []setup{
		{onOneBroker, newBlumfeld, newKafka, newBare},
		{onSecureBroker, secureNode, secureKafka, nil},
		{onCluster, blumfeldCluster, kafkaCluster, bareCluster},
		{onProgram, onlyProgram, nil, nil},
		{onSpring, onlyProgram, embeddedKafka, nil},
	}
}

// rows returns the rows that run in this set-up.
func (s setup) rows(all []row) []row {
	return slices.DeleteFunc(slices.Clone(all), func(r row) bool { return r.setup != s.kind })
}

// brokers returns the sides of the comparison, in the order of their first turns.
func (s setup) brokers(ctx context.Context, o options, work string) ([]*broker, error) {
	ours, err := s.ours(o.binary, work)
	if err != nil {
		return nil, err
	}
	list := []*broker{ours}
	switch {
	case s.kind == onSpring && (o.against != "" || o.alone):
		return nil, errors.New("the jars for Spring are built from this tree, and compared with Apache Kafka")
	case o.against != "":
		dir := filepath.Join(work, "other")
		if err := os.Mkdir(dir, 0o700); err != nil {
			return nil, err
		}
		other, err := s.ours(o.against, dir)
		if err != nil {
			return nil, err
		}
		other.name = otherBlumfeld
		list = append(list, other)
	case s.kafka != nil && !o.alone:
		kafka, err := s.kafka(ctx, work, o.kafka)
		if err != nil {
			return nil, err
		}
		list = append(list, kafka)
	}
	if s.bare != nil {
		list = append(list, s.bare(work))
	}
	return list, nil
}

// onlyProgram returns a Blumfeld without a process, for rows that start their own.
func onlyProgram(binary, work string, _ ...string) (*broker, error) {
	nothing := func(context.Context) error { return nil }
	return &broker{name: blumfeld, binary: binary, dir: filepath.Join(work, "blumfeld-own"), start: nothing, stop: nothing}, nil
}

// onNewBroker gives the work of an onProgram row a broker for one run.
func onNewBroker(work rowWork) rowWork {
	return func(ctx context.Context, l load, program *broker) (list []measured, err error) {
		b, err := newBlumfeld(program.binary, program.dir)
		if err == nil {
			err = b.start(ctx)
		}
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, b.kill(ctx), os.RemoveAll(program.dir)) }()
		return work(ctx, l, b)
	}
}

// startBrokers starts brokers one after the other. The function `stop` ends them. After an error, no broker runs.
func startBrokers(ctx context.Context, brokers []*broker) (stop func(), err error) {
	for i, b := range brokers {
		if err := b.start(ctx); err != nil {
			discard(brokers[:i+1]...) // some nodes of a cluster can run
			return nil, err
		}
	}
	return func() { discard(brokers...) }, nil
}

// discard ends brokers in the quickest way. It also works after an interrupt.
func discard(brokers ...*broker) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, b := range brokers {
		discard(b.companions...)
		b.site, b.companions = nil, nil
		if b.kill != nil {
			_ = b.kill(ctx)
		} else if b.pid != 0 {
			_ = b.stop(ctx)
		}
	}
}
