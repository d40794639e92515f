package main

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	"blumfeld/integration/process"
)

// start starts the brokers. The parameter `number` is their number, as in the environment variable BROKERS; an empty
// value means one broker. It adds them to `nodes`, which the caller must stop even after an error.
func start(ctx context.Context, nodes *process.Nodes, binary, work, number string) error {
	// franz-go's TestShareGroupETL releases some records up to five times and expects them again. Kafka's default, also 5, would drop them.
	args := []string{"--override", "group.share.delivery.count.limit=10"}
	options := make([]process.Options, 1)
	switch number {
	case "", "1":
		port, err := process.FreePort()
		if err != nil {
			return err
		}
		options[0] = process.Options{Binary: binary, Dir: filepath.Join(work, "data"), Port: port, Args: args}
	default:
		n, err := strconv.Atoi(number)
		if err != nil || n < 1 {
			return fmt.Errorf("BROKERS=%s is not a number of brokers", number)
		}
		if options, err = process.Cluster(binary, work, n, append(args, "--override", "default.replication.factor="+strconv.Itoa(min(n, 3)))...); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	nodes.Add(options...)
	if err := nodes.Form(ctx); err != nil {
		return err
	}
	return awaitCoordinators(ctx, nodes.Processes)
}
