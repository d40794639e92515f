package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// syncCost compares Blumfeld in a synced row with a broker in another row.
type syncCost struct {
	synced row
	metric metric
	base   row
	broker string  // of the base
	label  string  // of the base
	target float64 // the worst acceptable ratio, or 0
}

func syncCosts() (list []syncCost) {
	const ours, kafka = "Blumfeld, unsynced", "Kafka, unsynced"
	for _, partitions := range []int32{fewPartitions, manyPartitions} {
		synced := replicatedLatencyRow(lightLoad, topicShape{partitions, true})
		unsynced := replicatedLatencyRow(lightLoad, topicShape{partitions, false})
		list = append(list,
			syncCost{synced, p99, unsynced, blumfeld, ours, 2},
			syncCost{synced, p99, unsynced, apacheKafka, kafka, 1})
	}
	rate := metric{figure: throughput}
	return append(list,
		syncCost{replicatedMaximumRow(true), rate, replicatedMaximumRow(false), blumfeld, ours, 0.4},
		syncCost{replicatedMaximumRow(true), rate, diskRow(), blumfeld, "the disk's limit", 0},
		syncCost{bulkTransactionRow(true), rate, bulkTransactionRow(false), blumfeld, ours, 0},
		syncCost{smallTransactionRow(true), p50, smallTransactionRow(false), blumfeld, ours, 0},
		syncCost{smallTransactionRow(true), p99, smallTransactionRow(false), blumfeld, ours, 0})
}

// syncCostTable omits the comparisons that lack a side.
func (r results) syncCostTable() string {
	lines := [][]string{{"Workload", "Metric", blumfeld, "Relative to", "Which is", "Ratio (interval)", "Target"}}
	for _, c := range syncCosts() {
		ours, base := r.series(c.synced.name, blumfeld, c.metric), r.series(c.base.name, c.broker, c.metric)
		ratio := ours.relativeTo(base)
		if math.IsNaN(ratio.mean) {
			continue
		}
		notes := slices.Concat([]string{c.judge(ratio), r.defect(c.synced), r.defect(c.base)}, r.caveats(c.base, c.broker))
		lines = append(lines, []string{
			c.synced.name, c.metric.String(), ours.String(), c.label, base.String(), ratio.String(), joinNotes(notes),
		})
	}
	return table(lines)
}

func (c syncCost) judge(ratio interval) string {
	if c.target == 0 {
		return ""
	}
	bound, meets := "at most", func(v float64) bool { return v <= c.target }
	if c.metric.direction == higherIsBetter {
		bound, meets = "at least", func(v float64) bool { return v >= c.target }
	}
	result := "missed"
	if meets(ratio.mean) {
		result = "met"
	}
	if math.IsNaN(ratio.low) || meets(ratio.low) != meets(ratio.high) {
		result += ", but not by the whole interval"
	}
	return fmt.Sprintf("%s %v: %s", bound, c.target, result)
}

func joinNotes(notes []string) string {
	notes = slices.DeleteFunc(notes, func(note string) bool { return note == "" })
	return strings.Join(slices.Compact(notes), "; ")
}
