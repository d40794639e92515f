package metrics

import (
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"blumfeld/internal/lib/histogram"
)

const prefix = "blumfeld_"

// family declares a metric. `read` adds a series for each combination of labels. docs/reference/metrics.md is generated from the families.
type family struct {
	kind       kind
	name, help string
	labels     []string
	read       func(*snapshot, series)
}

type kind string

const (
	isGauge     kind = "gauge"
	isCounter   kind = "counter"
	isHistogram kind = "histogram"
)

// nodeFamilies returns the metrics of every node, and brokerFamilies the further ones of a broker.
func nodeFamilies() []family { return slices.Concat(clientFamilies(), clusterFamilies()) }
func brokerFamilies() []family {
	return slices.Concat(partitionFamilies(), dirFamilies(), tierFamilies(), mirrorFamilies(), groupFamilies(),
		queueFamilies(), pushedFamilies())
}

func gauge(name, help string, value func(*snapshot) int) family {
	return family{isGauge, name, help, nil, func(s *snapshot, out series) { out.add(int64(value(s))) }}
}

func counter(name, help string, value func(*snapshot) int64) family {
	return family{isCounter, name, help, nil, func(s *snapshot, out series) { out.add(value(s)) }}
}

// series takes the values of one family. A label must be valid UTF-8.
type series struct {
	to   chan<- prometheus.Metric
	desc *prometheus.Desc
	kind kind

	hideZero bool
}

func (s series) add(value int64, labels ...string) { s.addFloat(float64(value), labels...) }

func (s series) addFloat(value float64, labels ...string) {
	if s.hideZero && value == 0 {
		return
	}
	t := prometheus.GaugeValue
	if s.kind == isCounter {
		t = prometheus.CounterValue
	}
	s.to <- prometheus.MustNewConstMetric(s.desc, t, value, labels...)
}

func (s series) addHistogram(h *histogram.Durations, labels ...string) {
	now := h.Snapshot()
	s.to <- prometheus.MustNewConstHistogram(s.desc, now.Count, now.Seconds, now.AtMost, labels...)
}

func number(id int32) string { return strconv.Itoa(int(id)) }

func oneIf(b bool) int64 {
	if b {
		return 1
	}
	return 0
}
