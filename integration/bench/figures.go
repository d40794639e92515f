package main

import (
	"fmt"
	"time"
)

type direction string

const (
	lowerIsBetter  direction = "less"
	higherIsBetter direction = "more"
)

// figure is a measured quantity. One without a direction describes a run, and is not compared.
type figure struct {
	name, unit string
	direction
}

var (
	throughput = speed("MB/s")
	cpuPerGiB  = figure{"CPU", "s/GiB", lowerIsBetter}
	idleCPU    = figure{"CPU", "ms/s", lowerIsBetter}
	duration   = figure{"time", "ms", lowerIsBetter}
	latency    = figure{"latency", "ms", lowerIsBetter}
	resident   = figure{"RSS", "MiB", lowerIsBetter}
	anonymous  = figure{"anonymous memory", "MiB", lowerIsBetter}

	// compiling is the share of one CPU that each JVM's JIT compilers used during a run.
	compiling = figure{name: "JIT compilation", unit: "CPUs"}
	// The figures below are only present or absent.
	overloaded = figure{name: "overloaded"}
	cached     = figure{name: "partly cached"}
	uncached   = figure{name: "partly read from the disk"}
	failure    = figure{name: "failed"}
)

func speed(unit string) figure { return figure{"throughput", unit, higherIsBetter} }

// measured is a figure from one run. A latency has a histogram instead of a value.
type measured struct {
	figure
	value     float64
	histogram histogram
}

func (f figure) is(value float64) measured { return measured{figure: f, value: value} }

func (f figure) from(h histogram) measured { return measured{figure: f, histogram: h} }

func (f figure) of(times []time.Duration) measured {
	var h histogram
	for _, d := range times {
		h.record(d)
	}
	return f.from(h)
}

// metric is a line of a table: a figure, or one percentile of it.
type metric struct {
	figure
	permille int // 0 unless the figure has histograms
}

var p50, p99, p999 = metric{latency, 500}, metric{latency, 990}, metric{latency, 999}

func metrics(figures ...figure) (list []metric) {
	for _, f := range figures {
		list = append(list, metric{figure: f})
	}
	return list
}

func (m metric) String() string {
	if m.permille == 0 {
		return m.name
	}
	return fmt.Sprintf("p%v %s", float64(m.permille)/10, m.name)
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
