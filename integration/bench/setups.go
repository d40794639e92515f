package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"
)

// setupKind says on which brokers a row runs. Only the brokers of one set-up run at a time.
type setupKind int

const (
	onIdleBroker setupKind = iota // has no TLS listener and has served no load
	onOneBroker
	onCluster
	// onProgram rows get only the program and a directory, and start their own brokers. They run once.
	onProgram
	// onSpring rows start a JVM, which starts the broker.
	onSpring
)

// setup has the functions that return the brokers of a kind. They do not run yet.
type setup struct {
	kind    setupKind
	name    string
	ours    func(binary, work string, args ...string) (*broker, error)
	kafka   func(ctx context.Context, work, launcher string) (*broker, error)
	install func(context.Context) error // before the first round; may be nil
	startUp time.Duration               // estimated, with Kafka
	warmUp  time.Duration               // planned for Kafka in each round
}

func setups() []setup {
	return []setup{
		{kind: onIdleBroker, name: "an idle broker", ours: newBlumfeld, kafka: newKafka, startUp: 9 * time.Second},
		{kind: onOneBroker, name: "one broker", ours: blumfeldWithTLS, kafka: kafkaWithTLS,
			startUp: 9 * time.Second, warmUp: 135 * time.Second},
		{kind: onCluster, name: "three brokers", ours: blumfeldCluster, kafka: kafkaCluster,
			startUp: 18 * time.Second, warmUp: 162 * time.Second},
		{kind: onProgram, name: "Blumfeld alone", ours: onlyProgram},
		{kind: onSpring, name: "Spring", ours: onlyProgram, kafka: embeddedKafka, install: installSpring,
			startUp: 6 * time.Second},
	}
}

// sides says which programs a run compares.
type sides struct {
	binary  string // Blumfeld
	against string // another build, which takes Kafka's place
	alone   bool
	kafka   string // the launcher
}

func (s sides) withKafka() bool { return s.against == "" && !s.alone }

// of returns the names of the brokers that run a row.
func (s sides) of(x row) []string {
	names := []string{blumfeld}
	switch {
	case s.against != "":
		return append(names, otherBlumfeld)
	case s.withKafka() && !x.noKafka:
		names = append(names, apacheKafka)
	}
	if x.baseline {
		names = append(names, baseline)
	}
	return names
}

// broker returns one side of a set-up, with its files in a new directory below work.
func (s sides) broker(ctx context.Context, setup setup, name, work string) (b *broker, err error) {
	dir, err := os.MkdirTemp(work, "")
	if err != nil {
		return nil, err
	}
	switch name {
	case blumfeld:
		b, err = setup.ours(s.binary, dir)
	case otherBlumfeld:
		b, err = setup.ours(s.against, dir)
	case apacheKafka:
		b, err = setup.kafka(ctx, dir, s.kafka)
	case baseline:
		b = newBare(dir)
	}
	if err != nil {
		return nil, err
	}
	b.name = name
	return b, nil
}

// start starts new processes for all sides of a stage. The function `stop` ends them and deletes their files.
func (s sides) start(ctx context.Context, st stage, work string) (_ map[string]*broker, stop func(), err error) {
	if st.round == 1 && st.setup.install != nil {
		if err := st.setup.install(ctx); err != nil {
			return nil, nil, err
		}
	}
	dir, err := os.MkdirTemp(work, "")
	if err != nil {
		return nil, nil, err
	}
	brokers := make(map[string]*broker)
	stop = func() {
		for _, b := range brokers {
			discard(b)
		}
		os.RemoveAll(dir)
	}
	for _, x := range st.rows {
		for _, name := range s.of(x) {
			if brokers[name] != nil {
				continue
			}
			b, err := s.broker(ctx, st.setup, name, dir)
			if err == nil {
				brokers[name] = b // even a failed start can leave some nodes of a cluster running
				err = b.start(ctx)
			}
			if err != nil {
				stop()
				return nil, nil, err
			}
		}
	}
	return brokers, stop, nil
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
		if b.kill != nil {
			_ = b.kill(ctx) // it may be dead already
		}
	}
}
