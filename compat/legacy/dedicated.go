package main

import (
	"context"
	"os"

	"blumfeld/compat/broker"
	"blumfeld/integration/process"
)

// dedicated creates the brokers for cases that cannot use the shared one. The caller starts and stops them.
type dedicated struct {
	dir    string
	apache bool
	binary string // built on first use
}

func (d *dedicated) single(ctx context.Context, properties ...string) (broker.Broker, error) {
	dir, err := d.prepare(ctx)
	if err != nil {
		return nil, err
	}
	if d.apache {
		return broker.Kafka(dir, properties...)
	}
	return broker.Blumfeld(d.binary, dir, properties...)
}

func (d *dedicated) cluster(ctx context.Context, properties ...string) (broker.Broker, error) {
	dir, err := d.prepare(ctx)
	if err != nil {
		return nil, err
	}
	if d.apache {
		return broker.KafkaCluster(dir, properties...)
	}
	return broker.BlumfeldCluster(d.binary, dir, properties...)
}

// prepare builds Blumfeld if necessary, and returns a new data directory.
func (d *dedicated) prepare(ctx context.Context) (dir string, err error) {
	if !d.apache && d.binary == "" {
		if d.binary, err = process.Build(ctx, d.dir); err != nil {
			return "", err
		}
	}
	return os.MkdirTemp(d.dir, "data-")
}
