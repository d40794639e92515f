package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
)

// oldConsumerPairs is fixed beforehand, so the interval has its nominal confidence.
const oldConsumerPairs = 20

const oldConsumerWarmUp = 4 * time.Minute

// oldConsumerResult has one value for each pair, for Blumfeld and for Kafka.
type oldConsumerResult struct {
	cpu   [2][]float64 // µs per record
	bytes [2]float64   // of responses per record, which shows whether CPU time was saved by compressing less
	warm  bool
}

// compareOldConsumers measures the broker CPU time of down-conversion, relative to Kafka 3.9. Both brokers run
// throughout and get the same work in short alternating slices, so that changes in the host's speed affect both alike.
func compareOldConsumers(ctx context.Context, o options) error {
	work, err := os.MkdirTemp("", "blumfeld-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	if err := o.prepare(ctx, work); err != nil {
		return err
	}
	ours, err := newBlumfeld(o.binary, work)
	if err != nil {
		return err
	}
	kafka, err := newKafkaRelease(ctx, work, o.kafka, "3.9")
	if err != nil {
		return err
	}
	brokers := [2]*broker{ours, kafka}
	stop, err := startBrokers(ctx, brokers[:])
	if err != nil {
		return err
	}
	defer stop()

	fmt.Printf("%s, %d pairs. CPU time and response size are per record.\n\n", machine(), oldConsumerPairs)
	var head strings.Builder
	writeHead(&head, []string{"Consumer", "Blumfeld CPU", "Kafka 3.9 CPU", "Ratio", "99% interval", "Blumfeld size", "Kafka 3.9 size"})
	fmt.Print(head.String())
	var faults []error
	for _, c := range oldConsumerLoads() {
		result, err := c.measure(ctx, brokers, cmp.Or(o.warmUp, oldConsumerWarmUp))
		if err != nil {
			return fmt.Errorf("%s: %w", c, err)
		}
		ratio, _ := intervalOf(result.cpu[0], result.cpu[1]) // there are more than leastRounds
		fmt.Print(result.line(c, ratio))
		if ratio.verdict(lowerIsBetter) == behind {
			faults = append(faults, fmt.Errorf("behind: %s", c))
		}
	}
	return errors.Join(faults...)
}

func (c oldConsumer) measure(ctx context.Context, brokers [2]*broker, warmUpLimit time.Duration) (r oldConsumerResult, err error) {
	var slices [2]func() error
	for i, b := range brokers {
		topic, err := c.fill(ctx, b.addr)
		if err != nil {
			return r, err
		}
		w, err := dial(ctx, b.addr)
		if err != nil {
			return r, err
		}
		defer w.Close()
		slices[i] = func() (err error) {
			r.bytes[i], err = c.consume(w, topic)
			return err
		}
	}
	if r.warm, err = warmUpJVM(brokers[1], warmUpLimit, slices[1]); err != nil {
		return r, err
	}
	if err := slices[0](); err != nil {
		return r, err
	}
	for pair := range oldConsumerPairs {
		for _, i := range []int{pair % 2, 1 - pair%2} {
			cost, err := brokers[i].costOf(slices[i])
			if err != nil {
				return r, fmt.Errorf("%s: %w", brokers[i].name, err)
			}
			r.cpu[i] = append(r.cpu[i], cost.cpu*1e6/float64(c.passes*oldConsumerRecords))
		}
	}
	return r, nil
}

// warmUpJVM repeats `work` until the broker's JIT compilers are idle, and reports whether that happened within the limit.
func warmUpJVM(b *broker, limit time.Duration, work func() error) (bool, error) {
	for end := time.Now().Add(limit); time.Now().Before(end); {
		began, before := time.Now(), compileTime(b)
		for time.Since(began) < warmUpPeriod {
			if err := work(); err != nil {
				return false, err
			}
		}
		if float64(compileTime(b)-before) <= warmShare*float64(time.Since(began)) {
			return true, nil
		}
	}
	return false, nil
}

func (r oldConsumerResult) line(c oldConsumer, ratio interval) string {
	name := c.String()
	if !r.warm {
		name += " (" + notWarm + ")"
	}
	var b strings.Builder
	writeRow(&b, []string{
		name, show(geometricMean(r.cpu[0])) + " µs", show(geometricMean(r.cpu[1])) + " µs",
		show(ratio.mean), show(ratio.low) + " to " + show(ratio.high), show(r.bytes[0]) + " B", show(r.bytes[1]) + " B",
	})
	return b.String()
}
