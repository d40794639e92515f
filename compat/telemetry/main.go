// Command telemetry lets the Java client, librdkafka and franz-go push their metrics (KIP-714), and looks for them where users do. The cases
// follow each other on one cluster, because subscriptions are for all clients.
//
// The command owns the cases. It must not know how the broker collects the metrics.
package main

import (
	"context"
	"errors"
	"flag"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"blumfeld/compat/broker"
	"blumfeld/compat/report"
	"blumfeld/integration/process"
)

func main() {
	binary := flag.String("binary", "", "test this build of Blumfeld; by default the suite builds it")
	flag.Parse()
	r := report.Report{W: os.Stdout}
	if err := run(&r, *binary); err != nil {
		r.Case("suite", err)
	}
	os.Exit(r.End())
}

func run(r *report.Report, binary string) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	work, err := os.MkdirTemp("", "blumfeld-telemetry-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	if binary == "" {
		if binary, err = process.Build(ctx, work); err != nil {
			return err
		}
	}
	newBroker := broker.Blumfeld
	if os.Getenv("BROKERS") == "3" {
		newBroker = broker.BlumfeldCluster
	}
	b, err := newBroker(binary, filepath.Join(work, "data"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.Stop()) }()
	if err := b.Start(ctx); err != nil {
		return err
	}
	s := &site{ctx: ctx, binary: binary, addr: b.Addr(), report: r}
	if s.apps, err = startApps(s.addr); err != nil {
		return err
	}
	defer s.apps.close()
	return s.cases()
}
