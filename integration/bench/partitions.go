package main

import (
	"context"
	"time"
)

// topicPartitions is the size of the topics that hold many partitions.
const topicPartitions = 1000

var (
	recoveryTime = figure{"startup after kill -9", "s", lowerIsBetter}
	restartTime  = figure{"startup after a clean shutdown", "s", lowerIsBetter}
)

// partitionsRow has no Kafka side, because Kafka needs minutes for each run.
func partitionsRow() row {
	return row{name: "50,000 partitions, one record in each", setup: onProgram, noKafka: true, overhead: time.Minute,
		metrics: metrics(recoveryTime, restartTime, resident, anonymous), run: onNewBroker(restartWith(50_000))}
}

// restartWith kills the broker directly after the writes, so that it must recover each log. A clean restart follows.
func restartWith(partitions int) rowWork {
	return func(ctx context.Context, _ load, b *broker) (list []measured, _ error) {
		var topic string
		for i := range partitions / topicPartitions {
			topic = uniqueName(i)
			if err := createTopic(ctx, b.addr, topic, topicPartitions); err != nil {
				return nil, err
			}
			if err := produceToAll(ctx, b.addr, topic, topicPartitions); err != nil {
				return nil, err
			}
		}
		for _, step := range []struct {
			figure
			stop func(context.Context) error
		}{{recoveryTime, b.kill}, {restartTime, b.stop}} {
			if err := step.stop(ctx); err != nil {
				return nil, err
			}
			if err := b.start(ctx); err != nil {
				return nil, err
			}
			if err := served(ctx, b.addr, topic, topicPartitions); err != nil {
				return nil, err
			}
			list = append(list, step.is(time.Since(b.began).Seconds()))
		}
		memory, err := memoryOf(b)
		return append(list, memory...), err
	}
}
