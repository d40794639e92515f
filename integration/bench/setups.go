package main

import (
	"context"
	"os"
	"path/filepath"
	"time"
)

// setup is one of the set-ups that the bench measures: single brokers, secure ones, none, or clusters. The brokers of one set-up do not run while the
// rows of another set-up are measured.
type setup struct {
	cluster, secure, own, distant bool
	// ours and others return brokers that do not run yet.
	ours   func(binary, work string, args ...string) (*broker, error)
	others func(ctx context.Context, work, launcher string) ([]*broker, error)
}

// setups has all set-ups. It is immutable.
var setups = []setup{
	{ours: newBlumfeld, others: kafkaAndBare},
	{secure: true, ours: secureNode, others: secureKafka},
	{own: true, ours: onlyProgram},
	{cluster: true, ours: blumfeldCluster, others: kafkaCluster},
	{cluster: true, distant: true, ours: distantBlumfeld, others: distantKafka},
}

// rows returns the rows that run in this set-up.
func (s setup) rows(all []row) (list []row) {
	for _, r := range all {
		if r.cluster == s.cluster && r.secure == s.secure && r.own == s.own && r.distant == s.distant {
			list = append(list, r)
		}
	}
	return list
}

// brokers returns the sides of the comparison, in the order of their turns.
func (s setup) brokers(ctx context.Context, o options, work string) (list []*broker, err error) {
	ours, err := s.ours(o.binary, work)
	if err != nil {
		return nil, err
	}
	list = append(list, ours)
	if o.older != "" {
		dir := filepath.Join(work, "older")
		if err := os.Mkdir(dir, 0o700); err != nil {
			return nil, err
		}
		older, err := s.ours(o.older, dir)
		if err != nil {
			return nil, err
		}
		older.name = olderBlumfeld
		list = append(list, older)
	}
	if s.others == nil || o.alone {
		return list, nil
	}
	others, err := s.others(ctx, work, o.kafka)
	return append(list, others...), err
}

func kafkaAndBare(ctx context.Context, work, launcher string) ([]*broker, error) {
	theirs, err := newKafka(ctx, work, launcher)
	return []*broker{theirs, newBare(work)}, err
}

// onlyProgram returns a Blumfeld without a process, for rows that start their own.
func onlyProgram(binary, work string, _ ...string) (*broker, error) {
	nothing := func(context.Context) error { return nil }
	return &broker{name: blumfeld, binary: binary, dir: filepath.Join(work, "blumfeld-own"), start: nothing, stop: nothing}, nil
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
