package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"
)

const (
	minWindow, defaultWindow = 100, 2000 // of share.partition.max.record.locks
	// lastStretch is the number of cycles, and so of window slots, that count as the last before workers starve.
	lastStretch = 30

	queueRounds = 6

	smallBacklog, largeBacklog = 100_000, 1_000_000
	blockedPeriod              = 5 * time.Second // one heartbeat of each member
)

// queueTrial is a workload that runs on a new broker.
type queueTrial struct {
	name    string
	backlog int
	load    queueLoad
	observe observer
}

var (
	queueSpeed  = speed("records/s")
	queueMemory = figure{"memory", "MiB", lowerIsBetter}

	untilStarving  = figure{"throughput until 64 slots are free", "records/s", higherIsBetter}
	beforeStarving = figure{"throughput from 94 to 64 free slots", "records/s", higherIsBetter}
	untilFull      = figure{"throughput until no slot is free", "records/s", higherIsBetter}
)

const (
	sequentialTrial  = "one sequential consumer"
	unorderedTrial   = "unordered share group"
	orderedTrial     = "key order"
	untunedTrial     = "key order, default client settings"
	stuckTrial       = "one key stuck"
	orderedLongTrial = "key order, tenfold backlog"
	stuckLongTrial   = "one key stuck, tenfold backlog"
	emptyTrial       = "unordered share group, empty topic"
	blockedTrial     = "all keys stuck"
)

// queueRound returns the trials that are repeated. Those that are compared with each other are close together.
func queueRound() []queueTrial {
	ordered, stuck := queueLoad{ordered: true}, queueLoad{ordered: true, stuckKeys: 1}
	return []queueTrial{
		{sequentialTrial, smallBacklog, queueLoad{sequential: true}, steadyWork(20, 200)},
		{untunedTrial, smallBacklog, queueLoad{ordered: true, untuned: true}, steadyWork(5000, 10_000)},
		{unorderedTrial, smallBacklog, queueLoad{}, steadyWork(5000, 25_000)},
		{orderedTrial, smallBacklog, ordered, steadyWork(5000, 25_000)},
		{stuckTrial, smallBacklog, stuck, steadyWork(5000, 25_000)},
		{orderedLongTrial, largeBacklog, ordered, steadyWork(5000, 25_000)},
		{stuckLongTrial, largeBacklog, stuck, steadyWork(5000, 25_000)},
		{emptyTrial, 0, queueLoad{}, idleAfter(0)},
		{blockedTrial, smallBacklog, queueLoad{ordered: true, stuckKeys: queueKeys}, idleAfter(queueKeys)},
	}
}

func queueMemoryOf(b *broker) (measured, error) {
	u, err := b.usage()
	return queueMemory.is(float64(u.RSSAnon) / megabyte), err
}

// steadyWork measures the throughput for some records after a warm-up, and then the broker's memory.
func steadyWork(warmUp, records int) observer {
	return func(ctx context.Context, b *broker, p *workerPool) ([]measured, error) {
		reached, err := p.reach(ctx, warmUp, warmUp+records)
		if err != nil {
			return nil, err
		}
		memory, err := queueMemoryOf(b)
		return []measured{queueSpeed.is(reached[1].rateSince(reached[0])), memory}, err
	}
}

// idleAfter measures the broker's CPU time while the workers poll in vain, after they have handled some records.
func idleAfter(records int) observer {
	return func(ctx context.Context, b *broker, p *workerPool) ([]measured, error) {
		if _, err := p.reach(ctx, records); err != nil {
			return nil, err
		}
		if err := sleep(ctx, 2*time.Second); err != nil { // for the last acknowledgements
			return nil, err
		}
		c, err := b.costOf(func() error { return sleep(ctx, blockedPeriod) })
		if err != nil {
			return nil, err
		}
		if extra := p.handled.Load() - int64(records); extra > 0 {
			return nil, fmt.Errorf("%d records were delivered while all keys were blocked", extra)
		}
		return []measured{idleCPU.is(1000 * c.perSecond(c.cpu))}, nil
	}
}

// fillingTrial runs until a stuck key has filled the window. Each cycle takes one more slot, and workers starve once
// there are fewer free slots than workers.
func fillingTrial(window int) queueTrial {
	leaving := func(slots int) int { return (window - 1 - slots) * (queueKeys - 1) }
	observe := func(ctx context.Context, b *broker, p *workerPool) ([]measured, error) {
		reached, err := p.reach(ctx, 0, leaving(queueWorkers+lastStretch), leaving(queueWorkers), leaving(0))
		if err != nil {
			return nil, err
		}
		start, stretch, starving, full := reached[0], reached[1], reached[2], reached[3]
		memory, err := queueMemoryOf(b)
		return []measured{
			untilStarving.is(starving.rateSince(start)), beforeStarving.is(starving.rateSince(stretch)),
			untilFull.is(full.rateSince(start)), memory,
		}, err
	}
	name := fmt.Sprintf("one key stuck, filling a window of %s", show(float64(window)))
	return queueTrial{name, (window + 1) * queueKeys, queueLoad{ordered: true, stuckKeys: 1, window: window}, observe}
}

// queueSchedule reverses every other round, so that a drift in the host's speed affects all trials alike. The long
// trial runs once, in the middle.
func queueSchedule(o options) (trials []queueTrial) {
	for i := range o.rounds {
		if i == o.rounds/2 {
			trials = append(trials, fillingTrial(o.window))
		}
		round := queueRound()
		if i%2 == 1 {
			slices.Reverse(round)
		}
		trials = append(trials, round...)
	}
	return trials
}

// measureQueues compares key order with other ways to consume a partition. Apache Kafka has no such setting.
func measureQueues(ctx context.Context, o options) error {
	o.rounds = cmp.Or(o.rounds, queueRounds)
	if o.window < minWindow {
		return fmt.Errorf("-window must be at least %d", minWindow)
	}
	if o.report != "" {
		if o.binary != "" || o.rounds < leastRounds {
			return fmt.Errorf("the page needs a build of this tree, and at least %d rounds", leastRounds)
		}
		if _, err := queueSection.Read(o.report); err != nil {
			return err
		}
	}
	origin := origin{machine: machine(), commit: productCommit(ctx)}
	work, err := os.MkdirTemp("", "blumfeld-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	if err := o.prepare(ctx, work); err != nil {
		return err
	}
	program, err := onlyProgram(o.binary, work)
	if err != nil {
		return err
	}
	samples := make(queueSamples)
	for _, t := range queueSchedule(o) {
		list, err := onNewBroker(t.run)(ctx, load{}, program)
		if err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
		for _, m := range list {
			fmt.Fprintf(os.Stderr, "%s: %s %s %s\n", t.name, m.name, show(m.value), m.unit)
		}
		samples.add(t.name, list...)
	}
	table, missed := queueTable(samples, queueLines(o.window))
	text := origin.where() + "\n\n" + table
	fmt.Print(text)
	if o.report == "" {
		return missed
	}
	return errors.Join(missed, queueSection.Write(o.report, text))
}

func (t queueTrial) run(ctx context.Context, _ load, b *broker) ([]measured, error) {
	topic, err := newTopic(ctx, b.addr, 1)
	if err != nil {
		return nil, err
	}
	if err := fillQueue(ctx, b.addr, topic, t.backlog); err != nil {
		return nil, err
	}
	if err := b.restart(ctx); err != nil { // the memory that the producer caused must not count
		return nil, err
	}
	return t.load.withWorkers(ctx, b, topic, t.observe)
}
