// Command clusterfile tests `blumfeld cluster export` and `blumfeld cluster apply` between an Apache Kafka with SASL
// and ACLs and a Blumfeld with --secure:
//
//	go run ./compat/clusterfile
//
// It owns the two brokers and the cases. It does not depend on the code under test: franz-go fills and inspects the
// brokers.
package main

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"blumfeld/compat/report"
)

// limit ends a case that hangs.
const limit = 3 * time.Minute

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	results := &report.Report{W: os.Stdout}
	if err := run(ctx, results); err != nil {
		results.Case("clusterfile", err)
	}
	stop()
	os.Exit(results.End())
}

func run(ctx context.Context, results *report.Report) (err error) {
	dir, err := os.MkdirTemp("", "blumfeld-clusterfile-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	s := &site{dir: dir}
	defer func() { err = errors.Join(err, s.stop()) }()
	if err := s.start(ctx); err != nil {
		return err
	}
	if err := fill(ctx, s.kafka.client); err != nil {
		return err
	}

	// Each case continues with the state that the earlier ones have left.
	for _, c := range []struct {
		name string
		run  func(context.Context) error
	}{
		{"kafka-to-blumfeld", s.kafkaToBlumfeld},
		{"export-has-no-drift", s.exportHasNoDrift},
		{"apply-to-kafka", s.applyToKafka},
		{"password-on-kafka", s.passwordOnKafka},
		{"lockout-on-kafka", s.lockoutOnKafka},
		{"partial-view-on-kafka", s.partialViewOnKafka},
		{"mirrored-topic-is-kept", s.mirroredTopicIsKept},
		{"prune-kafka", s.pruneKafka},
	} {
		ctx, cancel := context.WithTimeout(ctx, limit)
		results.Case(c.name, c.run(ctx))
		cancel()
	}
	return nil
}
