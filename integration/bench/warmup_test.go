package main

import (
	"math"
	"testing"
	"time"
)

func TestLevel(t *testing.T) {
	steady := func(float64) float64 { return 100 }
	climb := func(s float64) float64 { return min(10+s, 90) } // Kafka with three replicas
	for _, c := range []struct {
		name      string
		rate, cpu func(seconds float64) float64
		megabytes float64 // of one run
		from, to  float64 // the warm-up must end in this period, in seconds; beyond the limit: it must not end
	}{
		{"level at once", steady, steady, 100, 8, 8},
		{"level at once, short runs", steady, steady, 10, 8, 8.2},
		{"noise", func(s float64) float64 { return 100 + 20*math.Sin(7*s) }, steady, 100, 8, 15},
		{"slow climb", climb, steady, 170, 80, 120},
		{"slow climb, short runs", climb, steady, 10, 80, 120},
		{"slow climb with dips", func(s float64) float64 { return climb(s) * (1 - 0.1*float64(int(s)%4/3)) }, steady, 100, 80, 120},
		{"only the CPU time falls", steady, func(s float64) float64 { return 1000 / climb(s) }, 200, 80, 120},
		{"endless climb", func(s float64) float64 { return 10 + s }, steady, 170, 121, 200},
	} {
		var runs []warmUpRun
		now := 0.0
		for !level(runs) && now < 130 {
			first, cpu := measured{throughput, c.rate(now)}, time.Duration(c.cpu(now)*1e6)
			now += c.megabytes / c.rate(now)
			runs = append(runs, warmUpRun{time.Duration(now * float64(time.Second)), first, cpu})
		}
		if now < c.from || now > c.to {
			t.Errorf("%s: the warm-up ends after %.1f s, want %v to %v s", c.name, now, c.from, c.to)
		}
	}
}
