package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	clusterPartitions = 12
	idlePartitions    = 10_000
	// faultLimit is the time limit of a row on clusters. It is long, because in some of these rows each run has a fault of
	// every broker. After a fault Apache Kafka needs about ten seconds until there is a new leader, and ten more seconds
	// for the restart.
	faultLimit = 12 * time.Minute
)

// clusterRows returns the rows that run on clusters. The topics have three replicas, and two of them must be in sync.
func clusterRows() []row {
	list := []row{
		{name: "three brokers start with empty disks", noWarmUp: true, kafkaOnce: true, run: firstStart},
		{name: "three idle brokers, no topics", together: true, run: idle},
		{name: "memory of three brokers after 3,000 messages", noWarmUp: true, once: true, run: memoryAfterMessages},
		{name: fmt.Sprintf("produce, %d partitions, 3 replicas, 1 KiB records, 16 KiB batches, acks=all", clusterPartitions), fills: true, run: replicate},
		{name: "franz-go with its defaults produces, 12 partitions, 3 replicas, 1 KiB records", fills: true, run: produceWithDefaults},
		{name: "one record at a time to one partition, 3 replicas, acks=all, no other topics", run: oneAtATime},
		{name: "end to end, 3 replicas, 10 producers with 30 messages/s each, 100 B, one per request, acks=all", run: endToEnd(300, 10)},
		{name: "offset commits, each for 12 partitions, 3 replicas, 50 groups with one commit at a time", run: commits(50)},
		{name: "each broker is killed once (SIGKILL) while producers with their defaults write", noWarmUp: true, kafkaOnce: true, python: true, run: underWrites(killEach)},
		{name: "each broker is restarted once while producers with their defaults write", noWarmUp: true, kafkaOnce: true, python: true, run: underWrites(restartEach)},
		{name: "a broker hangs (SIGSTOP)", noWarmUp: true, kafkaOnce: true, run: hang},
		{set: "sustained", name: "a steady 40 MB/s for 100 s, 12 partitions, 3 replicas, 1 KiB records", limit: time.Hour, run: produceSustained},
		{set: "partitions", name: "three brokers with " + show(idlePartitions) + " idle partitions of 3 replicas", noWarmUp: true, once: true, final: true, run: besideIdlePartitions},
	}
	for i := range list {
		list[i].set, list[i].cluster, list[i].limit = cmp.Or(list[i].set, "cluster"), true, cmp.Or(list[i].limit, faultLimit)
	}
	return list
}

// firstStart deletes the data of all brokers and starts them at the same time. The cluster is ready when each broker's
// Metadata response lists all brokers.
func firstStart(ctx context.Context, _ load, b *broker) ([]measured, error) {
	if err := errors.Join(b.kill(ctx), b.reset(ctx)); err != nil {
		return nil, err
	}
	began := time.Now()
	started := make(chan error, 1)
	go func() { started <- b.start(ctx) }()
	errs := make(chan error, len(b.nodes))
	for _, n := range b.nodes {
		go func() { errs <- awaitBrokers(ctx, n.addr, len(b.nodes)) }()
	}
	for range b.nodes {
		if err := <-errs; err != nil {
			return nil, errors.Join(err, <-started)
		}
	}
	took := time.Since(began)
	return []measured{{figure{"ms until each broker knows all brokers", lowerIsBetter}, ms(took)}}, <-started
}

// memoryAfterMessages measures the memory of all brokers together after a light load.
func memoryAfterMessages(ctx context.Context, l load, b *broker) ([]measured, error) {
	if _, err := endToEnd(1000, 10)(ctx, l, b); err != nil {
		return nil, err
	}
	return memory(ctx, l, b)
}

// hang pauses each broker once. It measures the time until Metadata shows other leaders for all partitions that the paused
// broker led.
func hang(ctx context.Context, _ load, b *broker) (list []measured, err error) {
	topic, err := newTopic(ctx, b.addr, clusterPartitions)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, deleteTopic(ctx, b.addr, topic)) }()
	var took []float64
	for victim, n := range b.nodes {
		if err := restored(ctx, b, topic); err != nil {
			return nil, err
		}
		began := time.Now()
		if err := pause(n); err != nil {
			return nil, err
		}
		err := othersLead(ctx, b, topic, victim)
		took = append(took, ms(time.Since(began)))
		if err := errors.Join(err, resume(n)); err != nil {
			return nil, err
		}
	}
	return ofFaults("ms until Metadata shows new leaders", took), nil
}

// awaitBrokers waits until a broker's Metadata response lists n brokers. It also waits until the broker listens.
func awaitBrokers(ctx context.Context, addr string, n int) error {
	for {
		resp, err := askOnce(ctx, addr)
		if err == nil && len(resp.Brokers) == n {
			return nil
		}
		if ended := sleep(ctx, 2*time.Millisecond); ended != nil {
			return errors.Join(ended, err)
		}
	}
}
