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

// toolRows returns the rows that use Kafka's own tools, as a user would run them. Most of the machine's CPU time then
// goes to the tools' JVM.
func toolRows() []row {
	const set = "tools"
	return []row{
		{set: set, fills: true, name: "kafka-producer-perf-test, 1 KiB records, default batches", run: onTopic(false, producerPerf)},
		{set: set, fills: true, name: "kafka-consumer-perf-test, from the beginning", run: onTopic(true, consumerPerf)},
		{set: set, name: "kafka-e2e-latency, one message of 100 B at a time, acks=all", run: onTopic(false, endToEndTool)},
	}
}

var (
	throughput = figure{"MB/s", higherIsBetter}
	p99        = figure{"p99 ms", lowerIsBetter}
	cpuPerGiB  = figure{costPrefix + " s/GiB", lowerIsBetter}
	cpuPerReq  = figure{costPrefix + " s/million requests", lowerIsBetter}

	cpuPerMessage = figure{costPrefix + " s/million messages", lowerIsBetter}
)

// errUnsupported means that a broker does not support a row. The table then says so.
var errUnsupported = errors.New("not supported by this broker")

// result holds the figures that a tool printed. If the tool is slow, these figures are
// bad even for a fast broker.
type result struct {
	figures []measured
	bytes   int64  // bytes of values that were produced or fetched
	asked   int64  // number of requests or messages; 0 if the tool does not print it
	unit    figure // CPU time for a million requests or messages
}

// onTopic returns a function for row.run. That function creates a topic with one partition and runs a tool on it. It adds
// the broker's CPU time to the tool's figures. If `filled` is set, the topic holds l.records records at the start.
func onTopic(filled bool, run func(ctx context.Context, l load, addr, topic string) (result, error)) func(context.Context, load, *broker) ([]measured, error) {
	return func(ctx context.Context, l load, b *broker) (list []measured, err error) {
		topic, err := newTopic(ctx, b.addr, 1)
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, deleteTopic(ctx, b.addr, topic)) }()
		if filled {
			batches := (l.records + fillLoad.records() - 1) / fillLoad.records()
			if _, err := fillLoad.pump(ctx, b.addr, topic, (batches+pumps-1)/pumps); err != nil {
				return nil, err
			}
		}
		var got result
		c, err := b.costOf(func() error {
			got, err = run(ctx, l, b.addr, topic)
			return err
		})
		if err != nil {
			return nil, err
		}
		list = got.figures
		if got.bytes > 0 {
			list = append(list, measured{cpuPerGiB, c.perGiB(float64(got.bytes))})
		}
		if got.asked > 0 {
			list = append(list, measured{got.unit, c.perMillion(float64(got.asked))})
		}
		return list, nil
	}
}

// volume returns the bytes of values that a tool produces or fetches.
func (l load) volume() int64 { return int64(l.records) * recordBytes }

// tool runs one of Kafka's tools and returns its output.
func (l load) tool(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, toolLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, l.kafka, append([]string{"tool"}, args...)...)
	cmd.WaitDelay = 5 * time.Second // a process that the tool has started may keep its output open
	out, err := cmd.CombinedOutput()
	switch {
	case strings.Contains(string(out), "UnsupportedVersionException"):
		return "", errUnsupported
	case err != nil:
		return "", fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return string(out), nil
}

var (
	producerLine = regexp.MustCompile(`records sent, [0-9.]+ records/sec \(([0-9.]+) MB/sec\).* ([0-9]+) ms 99th`)
	requestLine  = regexp.MustCompile(`(?m)^producer-metrics:request-total:.* : ([0-9.]+)$`)
)

// producerPerf runs kafka-producer-perf-test with acks=all, the producer's default.
func producerPerf(ctx context.Context, l load, addr, topic string) (result, error) {
	out, err := l.tool(ctx, "producer-perf-test", "--bootstrap-server", addr, "--topic", topic, "--throughput", "-1",
		"--num-records", strconv.Itoa(l.records), "--record-size", strconv.Itoa(recordBytes), "--print-metrics")
	if err != nil {
		return result{}, err
	}
	// The last matching line is the summary. The lines before it show the progress.
	sums, requests := producerLine.FindAllStringSubmatch(out, -1), requestLine.FindStringSubmatch(out)
	if len(sums) == 0 || requests == nil {
		return result{}, fmt.Errorf("no figures in the tool's output:\n%s", out)
	}
	sum, err := numbers(append(sums[len(sums)-1][1:], requests[1])...)
	if err != nil {
		return result{}, err
	}
	if want := fmt.Sprintf("%d records sent", l.records); !strings.Contains(out, want) {
		return result{}, fmt.Errorf("the tool did not send all records:\n%s", out)
	}
	return result{[]measured{{throughput, sum[0]}, {p99, sum[1]}}, l.volume(), int64(sum[2]), cpuPerReq}, nil
}

// consumerPerf runs kafka-consumer-perf-test. The tool's consumer joins a group.
func consumerPerf(ctx context.Context, l load, addr, topic string) (result, error) {
	out, err := l.tool(ctx, "consumer-perf-test", "--bootstrap-server", addr, "--topic", topic,
		"--num-records", strconv.Itoa(l.records), "--hide-header")
	if err != nil {
		return result{}, err
	}
	// start.time, end.time, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec,
	// rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec
	lines := strings.Split(strings.TrimSpace(out), "\n")
	fields := strings.Split(lines[len(lines)-1], ", ")
	if len(fields) != 10 {
		return result{}, fmt.Errorf("no figures in the tool's output:\n%s", out)
	}
	sum, err := numbers(fields[4], fields[8])
	if err != nil {
		return result{}, err
	}
	if int(sum[0]) < l.records {
		return result{}, fmt.Errorf("consumed %v of %d records", sum[0], l.records)
	}
	return result{figures: []measured{{throughput, sum[1]}}, bytes: l.volume()}, nil
}

var (
	averageLine    = regexp.MustCompile(`(?m)^Avg latency: ([0-9.]+) ms`)
	percentileLine = regexp.MustCompile(`(?m)^Percentiles: .*99th = ([0-9]+),`)
)

// endToEndTool runs kafka-e2e-latency. The tool sends a message only after it has received the previous message.
func endToEndTool(ctx context.Context, l load, addr, topic string) (result, error) {
	const messages, size = 3000, 100
	out, err := l.tool(ctx, "e2e-latency", "--bootstrap-server", addr, "--topic", topic, "--num-records", strconv.Itoa(messages),
		"--producer-acks", "all", "--record-size", strconv.Itoa(size))
	if err != nil {
		return result{}, err
	}
	average, percentiles := averageLine.FindStringSubmatch(out), percentileLine.FindStringSubmatch(out)
	if average == nil || percentiles == nil {
		return result{}, fmt.Errorf("no figures in the tool's output:\n%s", out)
	}
	sum, err := numbers(average[1], percentiles[1])
	if err != nil {
		return result{}, err
	}
	return result{figures: []measured{{figure{"mean ms", lowerIsBetter}, sum[0]}, {figure{"p99 ms, as a whole number", lowerIsBetter}, sum[1]}},
		asked: messages, unit: cpuPerMessage}, nil
}

func numbers(texts ...string) ([]float64, error) {
	values := make([]float64, len(texts))
	for i, text := range texts {
		v, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
		if err != nil {
			return nil, err
		}
		values[i] = v
	}
	return values, nil
}
