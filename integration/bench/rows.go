package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// load holds the parameters of one run.
type load struct {
	period  time.Duration // of the measurement
	backlog int           // bytes that a consumer reads
	maximum float64       // the other side's sustained MB/s in this round; 0 if unknown
	round   int           // from 1
	kafka   string        // path of the launcher of Kafka's tools
}

// rowWork is one run on one broker. It returns soon after ctx ends. It deletes its topics, except broker.keptTopic,
// which the next run of the row uses again.
type rowWork = func(context.Context, load, *broker) ([]measured, error)

// row is one workload. It runs on both brokers in turn, and one run on each is a pair.
type row struct {
	set   string // of its chapter
	name  string // unique
	setup setupKind
	run   rowWork

	pairs    int           // in each round
	period   time.Duration // of the measurement in each run
	overhead time.Duration // the rest of a run, estimated as the mean of both brokers

	metrics   []metric
	headlines []metric // also shown in README
	chartOnly bool

	warmsUp  bool // it is part of Kafka's warm-up
	anyJVM   bool // it does not depend on a warm JVM, so a cold one is not flagged
	noKafka  bool
	baseline bool // it also runs on the baseline server
	kills    bool // it leaves a broker dead, so it must be the last of its set-up
}

// tabled returns the metrics that have a line in a table, and so a verdict.
func (x row) tabled() []metric {
	if x.chartOnly {
		return nil
	}
	return x.metrics
}

// chapter is a set of rows, and a section of the page.
type chapter struct {
	set, title string
	rows       []row
}

const chartSet = "chart"

// chapters returns all rows in the order of the page. The rows of one set-up also run in this order.
func chapters() []chapter {
	return []chapter{
		{"start", "Startup and idle", []row{startUpRow(), idleRow()}},
		{"sustained", "Sustained load on one broker", []row{maximumRow(), shareOfMaximumRow(50), shareOfMaximumRow(80)}},
		{"light", "Light load on one broker", []row{cpuRow(), endToEndRow()}},
		// Small transactions precede the rows that write and delete gigabytes, which keep the disk busy afterward.
		{"transactions", "Transactions", []row{
			smallTransactionRow(false), smallTransactionRow(true), bulkTransactionRow(false), bulkTransactionRow(true),
		}},
		{"backlog", "Reading a backlog", []row{consumeRow(), diskBacklogRow()}},
		{"replicated", "Throughput with three replicas", []row{
			replicatedMaximumRow(false), replicatedMaximumRow(true), diskRow(),
		}},
		// The latency rows come late, because they depend most on a warm JVM.
		{chartSet, "Latency by offered load", chartRows()},
		{"durable", "Latency with three replicas", durableRows()},
		{"failover", "Failover", []row{failoverRow()}},
		{"partitions", "Many partitions", []row{partitionsRow()}},
		{"spring", "Spring", []row{springRow()}},
	}
}

func rows() (list []row) {
	for _, c := range chapters() {
		for _, r := range c.rows {
			r.set = c.set
			list = append(list, r)
		}
	}
	return list
}

func syncedName(name string, synced bool) string {
	if synced {
		return name + ", synced"
	}
	return name
}

// choose returns the rows that a comma-separated list selects. Each word in the list is the name of a set or a part of
// row names. An empty list selects all rows.
func choose(all []row, list string) ([]row, error) {
	if list == "" {
		return all, nil
	}
	words := strings.Split(list, ",")
	if slices.ContainsFunc(all, func(r row) bool { return strings.Contains(r.name, list) }) {
		words = []string{list} // names can contain commas, and here the whole list is a part of one name
	}
	taken := make([]bool, len(all))
	for _, word := range words {
		word = strings.TrimSpace(word)
		isSet := slices.Contains(sets(all), word)
		used := false
		for i, r := range all {
			if isSet && r.set == word || !isSet && word != "" && strings.Contains(r.name, word) {
				taken[i], used = true, true
			}
		}
		if !used {
			return nil, fmt.Errorf("no set and no row has the name %q; the sets are %s", word, strings.Join(sets(all), ", "))
		}
	}
	var chosen []row
	for i, r := range all {
		if taken[i] {
			chosen = append(chosen, r)
		}
	}
	return chosen, nil
}

func sets(all []row) (list []string) {
	for _, r := range all {
		if !slices.Contains(list, r.set) {
			list = append(list, r.set)
		}
	}
	return list
}
