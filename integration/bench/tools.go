package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// toolLimit is how long one run of a tool may take.
const toolLimit = 90 * time.Second

// recordBytes is the default size of a record's value.
const recordBytes = 1 << 10

// toolRecords is the number of records in a run of a tool.
const toolRecords = 100_000

// toolRows use Kafka's own tools, as a user would run them. Most of the machine's CPU time then goes to the tool's new JVM.
func toolRows() []row {
	return []row{
		{name: "the Java producer, in a new JVM", headline: true, fills: true, run: producerPerf},
		{name: "the Java consumer, in a new JVM", fills: true, run: consumerPerf},
	}
}

// tool runs one of Kafka's tools and returns its output.
func (l load) tool(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, toolLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, l.kafka, append([]string{"tool"}, args...)...)
	cmd.WaitDelay = 5 * time.Second // a process that the tool has started may keep its output open
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return string(out), nil
}

// producerPerf runs kafka-producer-perf-test with acks=all, the producer's default.
func producerPerf(ctx context.Context, l load, b *broker) (list []measured, err error) {
	topic, err := newTopic(ctx, b.addr, 1)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, deleteTopic(ctx, b.addr, topic)) }()
	out, err := l.tool(ctx, "producer-perf-test", "--bootstrap-server", b.addr, "--topic", topic, "--throughput", "-1",
		"--num-records", strconv.Itoa(toolRecords), "--record-size", strconv.Itoa(recordBytes))
	if err != nil {
		return nil, err
	}
	return speedIn(out, producerSummary)
}

// consumerPerf runs kafka-consumer-perf-test. The tool's consumer joins a group, but the speed leaves out this time.
func consumerPerf(ctx context.Context, l load, b *broker) ([]measured, error) {
	topic, err := b.keep(ctx, 1, func(topic string) error {
		return fillLoad.pump(ctx, b.addr, topic, toolRecords/fillLoad.records()/pumps+1)
	})
	if err != nil {
		return nil, err
	}
	out, err := l.tool(ctx, "consumer-perf-test", "--bootstrap-server", b.addr, "--topic", topic, "--num-records", strconv.Itoa(toolRecords),
		"--timeout", "60000", "--hide-header")
	if err != nil {
		return nil, err
	}
	return speedIn(out, consumerSummary)
}

// The summaries have the number of records, and MB/s.
var (
	producerSummary = regexp.MustCompile(`(?m)^([0-9]+) records sent, [0-9.]+ records/sec \(([0-9.]+) MB/sec\).* 99th`)
	// start.time, end.time, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec
	consumerSummary = regexp.MustCompile(`(?m)^(?:[^,\n]+, ){4}([0-9]+), (?:[^,\n]+, ){3}([0-9.]+), [0-9.]+$`)
)

func speedIn(out string, summary *regexp.Regexp) ([]measured, error) {
	var records, rate float64
	if match := summary.FindStringSubmatch(out); match != nil {
		_, _ = fmt.Sscan(match[1]+" "+match[2], &records, &rate) // they stay 0
	}
	if records < toolRecords || rate <= 0 {
		return nil, fmt.Errorf("the tool's output has no summary for %d records:\n%s", toolRecords, out)
	}
	return []measured{{throughput, rate}}, nil
}
