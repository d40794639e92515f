package main

import (
	"context"
	"time"
)

// idlePeriod is how long the brokers get no requests.
const idlePeriod = 5 * time.Second

var (
	anonymousMemory = figure{"RssAnon MiB", lowerIsBetter}
	idleCores       = figure{costPrefix + " cores", lowerIsBetter}
)

// idleRow returns the row for idle brokers. It needs brokers that have just started, so it must follow a row that
// restarts them. It measures all brokers at the same time, because idle brokers do not disturb each other.
func idleRow() row {
	return row{set: "idle", name: "idle after start-up, no topics", run: idle, together: true}
}

// idle measures the CPU time and memory of a broker that gets no requests.
func idle(ctx context.Context, l load, b *broker) ([]measured, error) {
	before, err := b.usage()
	if err != nil {
		return nil, err
	}
	began := time.Now()
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(idlePeriod):
	}
	after, err := b.usage()
	if err != nil {
		return nil, err
	}
	list, err := memory(ctx, l, b)
	return append([]measured{{idleCores, (after.CPU - before.CPU).Seconds() / time.Since(began).Seconds()}}, list...), err
}

// memoryRow returns a row that measures the brokers' memory after all earlier rows. The
// parameter `after` describes these rows in the name of the new row.
func memoryRow(set, after string) row {
	return row{set: set, name: "memory after " + after, noWarmUp: true, once: true, run: memory}
}

func memory(_ context.Context, _ load, b *broker) ([]measured, error) {
	u, err := b.usage()
	if err != nil {
		return nil, err
	}
	return []measured{
		{anonymousMemory, float64(u.RSSAnon) / (1 << 20)},
		{figure{"peak RSS MiB", lowerIsBetter}, float64(u.PeakRSS) / (1 << 20)},
	}, nil
}
