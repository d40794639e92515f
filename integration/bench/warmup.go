package main

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// A JVM is warm during a run if its JIT compilers use at most warmShare of one CPU. The results cannot tell, because
	// one slow run hides a long climb.
	warmShare = 0.08
	notWarm   = "not warm"

	warmUpPeriod = 4 * time.Second
)

// warmUp exercises Kafka until it is warm or the time is over. It gets its planned time, and up to half as much
// again if the run is ahead of schedule.
func (r *runner) warmUp(ctx context.Context, s stage, kafka *broker, left time.Duration) {
	list := slices.DeleteFunc(slices.Clone(s.rows), func(x row) bool { return !x.warmsUp })
	if len(list) == 0 {
		return
	}
	planned := r.warmUpOf(s.setup)
	limit := min(max(left, planned), planned*3/2)
	began := time.Now()
	primers := slices.DeleteFunc(slices.Clone(r.primers), func(x row) bool { return x.setup != s.setup.kind })
	r.rotate(ctx, primers, kafka, began.Add(limit/2))
	cold := r.rotate(ctx, list, kafka, began.Add(limit))
	r.logf("  warm-up took %s, and left %s cold", clock(time.Since(began)), count(cold, "row"))
}

// rotate runs rows in turn and drops the results. Taking turns shows the compilers all code paths early, so that no
// later row invalidates compiled code. A row leaves the rotation after a warm run. rotate returns how many are left.
func (r *runner) rotate(ctx context.Context, cold []row, kafka *broker, end time.Time) int {
	cold = slices.Clone(cold)
	for len(cold) > 0 && time.Now().Before(end) && ctx.Err() == nil {
		x := cold[0]
		cold = cold[1:]
		x.period = warmUpPeriod
		l := r.loadOf(x)
		l.backlog /= 2
		list, err := r.run(ctx, x, l, kafka)
		r.cleanUp(ctx, map[string]*broker{apacheKafka: kafka}, err != nil)
		if err != nil {
			r.logf("  warm-up, %s: %v", x.name, err)
			continue
		}
		r.logf("  warm-up, %s: %s", x.name, summary(list))
		if slices.ContainsFunc(list, func(m measured) bool { return m.figure == compiling && m.value > warmShare }) {
			cold = append(cold, x)
		}
	}
	return len(cold)
}

// primers begin each warm-up. HotSpot optimizes a method after thousands of calls, and the measured rows send too few
// requests for that. Primers send many small ones, with little concurrency, which leaves CPU time to the compilers.
func primers() []row {
	return []row{
		{name: "small requests", setup: onCluster, run: prime},
		{name: "small requests", setup: onOneBroker, run: prime},
		{name: "frequent transactions", setup: onOneBroker, run: primeTransactions},
		{name: "frequent fetches", setup: onOneBroker, run: endToEndAt(3 * endToEndRate)},
	}
}

func prime(ctx context.Context, l load, b *broker) ([]measured, error) {
	const mostRecords = 4
	p, err := topicShape{partitions: fewPartitions}.producer(ctx, b)
	if err != nil {
		return nil, err
	}
	defer p.Close()
	sends := 0
	for end := time.Now().Add(l.period); time.Now().Before(end); sends++ {
		if err := p.produce(ctx, 1+sends%mostRecords); err != nil {
			return nil, err
		}
	}
	return []measured{speed("sends/s").is(float64(sends) / l.period.Seconds())}, nil
}

func primeTransactions(ctx context.Context, l load, b *broker) ([]measured, error) {
	list, err := topicShape{partitions: txnProducers}.startTxnProducers(ctx, b)
	defer closeTxnProducers(list)
	if err != nil {
		return nil, err
	}
	commits := 0
	for end := time.Now().Add(l.period); time.Now().Before(end); commits++ {
		if err := list[commits%len(list)].transact(); err != nil {
			return nil, err
		}
	}
	return []measured{speed("transactions/s").is(float64(commits) / l.period.Seconds())}, nil
}

// compileTime returns the CPU time of a JVM's compilers, or the mean for the JVMs of a cluster.
func compileTime(b *broker) (sum time.Duration) {
	threads, _ := filepath.Glob("/proc/" + strconv.Itoa(b.pid) + "/task/*") // the pattern is valid
	for _, thread := range threads {
		// HotSpot names them "C1 CompilerThread0" and so on. A thread that has just ended is none of them.
		if name, _ := os.ReadFile(thread + "/comm"); strings.Contains(string(name), " Compiler") {
			stat, _ := os.ReadFile(thread + "/schedstat")
			running, _, _ := strings.Cut(string(stat), " ")
			ns, _ := strconv.ParseInt(running, 10, 64)
			sum += time.Duration(ns)
		}
	}
	for _, n := range b.nodes {
		sum += compileTime(n) / time.Duration(len(b.nodes))
	}
	return sum
}
