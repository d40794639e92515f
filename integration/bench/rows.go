package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// load holds the settings that all rows share.
type load struct {
	pairs      int
	records    int           // number of records in rows with Kafka's tools; the value of each record has recordBytes
	bytes      int           // bytes of values in the other produce and fetch rows
	balanced   int           // bytes that move to a new broker
	sustained  time.Duration // length of the row with a steady 40 MB/s
	partitions int           // number of idle partitions
	recovered  int           // number of partitions that come back from the bucket
	warmUp     time.Duration // limit of the warm-up of one broker for one row
	kafka      string        // path of the launcher of Kafka's tools
}

// row is one comparison of the brokers. The tables have a row for it. Its work runs on both brokers alternately. One run on each
// broker is a pair. Each run returns some figures.
type row struct {
	set  string // name of a set of rows, for the flag -rows
	name string // unique name in the table
	// run does the work once. It returns soon after ctx ends. It deletes its topics, except broker.keptTopic, which the next run of
	// the row uses again. If `run` returns errUnsupported, the table says that the broker does not support the row.
	run func(ctx context.Context, l load, b *broker) ([]measured, error)
	// noWarmUp: the row has no warm-up. A warm-up would change the measured state, for example the memory, or it would have no effect on the figures.
	noWarmUp bool
	// onBareLoop: the row also runs on the bare loop. This is a minimal server that shows the highest possible speed (bare.go).
	onBareLoop bool
	// once: the row has one pair, because more pairs would give the same figures.
	once bool
	// fills: the row writes about load.bytes, and the machine must have free memory for them.
	fills bool
	// together: the row runs on all brokers at the same time, because it hardly loads the machine.
	together bool
	// cluster: the row runs on clusters of three brokers.
	cluster bool
	// distant: the brokers of these clusters are far from each other.
	distant bool
	// secure: the row runs on brokers with TLS, SASL and an authorizer.
	secure bool
	// own: the row has no Kafka side. It gets only the program and a directory, and starts its own brokers.
	own bool
	// kafkaOnce: Kafka runs only in the first pair. It needs minutes, and its timeouts decide its figures.
	kafkaOnce bool
	// final: the row leaves its brokers dead.
	final bool
	// python: the row needs the Python clients.
	python bool
	// older: the row also runs on the older Blumfeld, if there is one. The command line sets this.
	older bool
	// limit is the maximum time for all pairs of the row. If it is 0, rowLimit of the runner applies.
	limit time.Duration
}

type measured struct {
	figure
	value float64
}

// rows returns all rows in the order in which they run. The order matters: idleRow needs brokers that have just started,
// and a memory row measures the effect of the rows before it.
func rows() []row {
	return slices.Concat(
		[]row{startUpRow(0), idleRow(), startUpRow(1000)},
		produceRows(),
		[]row{memoryRow("produce", "the produce rows")},
		fetchRows(), latencyRows(), clientRows(), codecRows(), flushRows(), toolRows(), connectionRows(), groupRows(), consumerRows(), shareRows(), transactionRows(), topicRows(), []row{commandRow(), searchRow()},
		[]row{memoryRow("memory", "all rows")},
		secureRows(), []row{connectionMemoryRow()}, doctorRows(), resetRows(), tierRows(), joinRows(), registryRows(), mirrorRows(), clusterRows(), []row{distantRow()},
	)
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
