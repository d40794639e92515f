package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	fewPartitions, manyPartitions = 12, 100

	sustainedPeriod = 30 * time.Second
	// checkpointedPeriod is long enough that a synced run at lightLoad includes a checkpoint of the journal.
	checkpointedPeriod = 15 * time.Second
	// leadIn precedes the measurement in an open-loop run, so that queues and batches have their steady sizes.
	leadIn = 500 * time.Millisecond
	// lightLoad is in MB/s.
	lightLoad = 5
)

func maximumRow() row {
	return row{name: "one broker, sustained maximum", setup: onOneBroker, warmsUp: true,
		pairs: 1, period: sustainedPeriod, overhead: 3 * time.Second,
		metrics: metrics(throughput, cpuPerGiB, anonymous), headlines: metrics(throughput, cpuPerGiB),
		run: topicShape{partitions: fewPartitions}.saturate}
}

// sustainedMaximum returns the throughput of the other side in maximumRow, or Blumfeld's if it runs alone.
func sustainedMaximum(samples []sample) (rate float64) {
	for _, s := range samples {
		if s.row == maximumRow().name && s.figure == throughput && (rate == 0 || s.broker != blumfeld) {
			rate = s.value
		}
	}
	return rate
}

func shareOfMaximumRow(percent int) row {
	x := row{name: fmt.Sprintf("one broker at %d%% of Kafka's maximum", percent), setup: onOneBroker,
		pairs: 1, period: 15 * time.Second, overhead: 2 * time.Second, metrics: []metric{p99, p999}}
	if percent > 50 {
		x.headlines = []metric{p99}
	}
	x.run = func(ctx context.Context, l load, b *broker) ([]measured, error) {
		if l.maximum == 0 {
			return nil, fmt.Errorf("this row needs -maximum, or a result of the row %q", maximumRow().name)
		}
		list, err := topicShape{partitions: fewPartitions}.pace(ctx, b, l.maximum*float64(percent)/100, l.period)
		return list, errors.Join(err, b.deleteKeptTopic(ctx))
	}
	return x
}

// cpuRow has small, compressed batches, in which a broker must decompress and check each record.
func cpuRow() row {
	const rate = 30
	run := func(ctx context.Context, l load, b *broker) ([]measured, error) {
		shape := topicShape{partitions: fewPartitions}
		p, err := shape.producer(ctx, b, kgo.ProducerBatchCompression(kgo.SnappyCompression()))
		if err != nil {
			return nil, err
		}
		defer p.Close()
		if err := makeRoom(128 * megabyte); err != nil {
			return nil, err
		}
		if _, _, err := p.pace(ctx, rate, 2*leadIn, 0); err != nil { // until Blumfeld hands its first pages to the disk
			return nil, err
		}
		c, bytes, err := p.costOf(b, func() error {
			_, _, err := p.pace(ctx, rate, 0, l.period)
			return err
		})
		return []measured{c.cpuOf(bytes)}, err
	}
	return row{name: fmt.Sprintf("%d MB/s with snappy", rate), setup: onOneBroker, warmsUp: true, baseline: true,
		pairs: 1, period: 3 * time.Second, overhead: 1500 * time.Millisecond, metrics: metrics(cpuPerGiB), run: run}
}

func durableRows() (list []row) {
	for _, s := range []topicShape{
		{fewPartitions, false}, {fewPartitions, true}, {manyPartitions, false}, {manyPartitions, true},
	} {
		x := replicatedLatencyRow(lightLoad, s)
		x.period, x.warmsUp = checkpointedPeriod, true
		if s.partitions == manyPartitions {
			x.headlines = x.metrics
		}
		list = append(list, x)
	}
	return list
}

// chartLoads are in MB/s. The first is measured by durableRows.
func chartLoads() []int { return []int{lightLoad, 20, 50, 100} }

func chartRows() (list []row) {
	for _, rate := range slices.Backward(chartLoads()[1:]) {
		for _, synced := range []bool{false, true} {
			x := replicatedLatencyRow(rate, topicShape{fewPartitions, synced})
			x.chartOnly, x.warmsUp = true, rate == chartLoads()[1] && !synced
			list = append(list, x)
		}
	}
	return list
}

func replicatedLatencyRow(rate int, s topicShape) row {
	name := syncedName(fmt.Sprintf("three replicas, %d MB/s, %d partitions", rate, s.partitions), s.synced)
	return row{name: name, setup: onCluster, metrics: []metric{p99},
		pairs: 1, period: 3 * time.Second, overhead: 1700 * time.Millisecond,
		run: func(ctx context.Context, l load, b *broker) ([]measured, error) {
			return s.pace(ctx, b, float64(rate), l.period)
		}}
}

func replicatedMaximumRow(synced bool) row {
	x := row{name: syncedName("three replicas, sustained maximum", synced), setup: onCluster,
		pairs: 1, period: sustainedPeriod, overhead: 3 * time.Second, noKafka: synced, warmsUp: !synced,
		metrics: metrics(throughput, cpuPerGiB), run: topicShape{fewPartitions, synced}.saturate}
	if !synced {
		x.headlines = metrics(throughput)
	}
	return x
}

// saturate measures a closed-loop producer on a new topic.
func (s topicShape) saturate(ctx context.Context, l load, b *broker) (_ []measured, err error) {
	defer func() { err = errors.Join(err, b.deleteKeptTopic(ctx)) }()
	p, err := s.producer(ctx, b)
	if err != nil {
		return nil, err
	}
	defer p.Close()
	c, bytes, err := p.costOf(b, func() error { return p.saturate(ctx, l.period) })
	if err != nil {
		return nil, err
	}
	memory, err := memoryOf(b)
	return append(memory, c.speedOf(bytes), c.cpuOf(bytes)), err
}

// pace measures an open-loop producer on the row's kept topic.
func (s topicShape) pace(ctx context.Context, b *broker, rate float64, period time.Duration) ([]measured, error) {
	p, err := s.producer(ctx, b)
	if err != nil {
		return nil, err
	}
	defer p.Close()
	h, keptUp, err := p.pace(ctx, rate, leadIn, period)
	if keptUp {
		return []measured{latency.from(h)}, err
	}
	return []measured{latency.from(h), overloaded.is(0)}, err
}
