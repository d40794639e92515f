package main

import (
	"context"
	"time"
)

var producerStall = figure{"Java producer stall", "ms", lowerIsBetter}

func failoverRow() row {
	return row{name: "one of three brokers is killed (default timeouts)", setup: onCluster, kills: true, anyJVM: true,
		pairs: 1, overhead: 11 * time.Second, metrics: metrics(producerStall), headlines: metrics(producerStall),
		run: killUnderWrites}
}

// killUnderWrites measures the longest time in which a partition acknowledges no record. Each round kills another node.
func killUnderWrites(ctx context.Context, l load, b *broker) ([]measured, error) {
	topic, err := newTopic(ctx, b.addr, writerPartitions)
	if err != nil {
		return nil, err
	}
	if err := restored(ctx, b, topic); err != nil {
		return nil, err
	}
	w, err := startWriter(ctx, l, b, topic)
	if err != nil {
		return nil, err
	}
	defer w.stop()
	if err := w.progress(ctx, 200); err != nil { // the start of the client's JVM must be over
		return nil, err
	}
	w.takeLongest()
	if err := b.nodes[l.round%len(b.nodes)].kill(ctx); err != nil {
		return nil, err
	}
	err = w.progress(ctx, 30)
	return []measured{producerStall.is(ms(w.takeLongest()))}, err
}
