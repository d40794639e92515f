package main

import (
	"math"
	"math/rand/v2"
	"testing"
)

// simulatedNoise is the standard deviation of the logarithm of a result, between processes and within one.
type simulatedNoise struct{ processes, runs float64 }

// verdictsOf simulates rows with the standard rounds, and returns the share of each verdict.
func verdictsOf(ratio float64, pairs int, n simulatedNoise) map[string]float64 {
	const rows = 20_000
	random, verdicts := rand.New(rand.NewPCG(1, 2)), make(map[string]float64)
	simulate := func(mean float64) series {
		s := series{metric{figure: duration}, make(map[int][]measured)}
		for round := range standardRounds {
			process := n.processes * random.NormFloat64()
			for range pairs {
				s.rounds[round] = append(s.rounds[round], duration.is(mean*math.Exp(process+n.runs*random.NormFloat64())))
			}
		}
		return s
	}
	for range rows {
		verdicts[simulate(ratio).relativeTo(simulate(1)).verdict(lowerIsBetter)] += 1.0 / rows
	}
	return verdicts
}

func TestEqualBrokersHaveNoWinner(t *testing.T) {
	for _, c := range []struct {
		name  string
		pairs int
		noise simulatedNoise
		most  float64
	}{
		{"memory", 1, simulatedNoise{0.01, 0.01}, 0},
		{"throughput", 1, simulatedNoise{0.04, 0.04}, 0.001},
		{"tail latency", 2, simulatedNoise{0.1, 0.3}, 0.002},
		{"tail latency in long runs", 1, simulatedNoise{0.2, 0.5}, 0.01},
		// An interval over all pairs would name a winner in most of these rows.
		{"many pairs that agree within each process", 20, simulatedNoise{0.3, 0.01}, 0.01},
	} {
		got := verdictsOf(1, c.pairs, c.noise)
		t.Logf("%s: %v", c.name, got)
		if winners := got[ahead] + got[behind]; winners > c.most {
			t.Errorf("%s: %.4f of the rows have a winner, want at most %v", c.name, winners, c.most)
		}
	}
}

func TestRealDifferences(t *testing.T) {
	for _, c := range []struct {
		ratio float64
		noise simulatedNoise
		want  string
	}{
		{1.05, simulatedNoise{0.005, 0.005}, tie},
		{0.6, simulatedNoise{0.04, 0.04}, ahead},
		{1 / 0.6, simulatedNoise{0.04, 0.04}, behind},
		{0.2, simulatedNoise{0.1, 0.3}, ahead},
		{1, simulatedNoise{0.3, 0.3}, inconclusive},
		{0.7, simulatedNoise{0.1, 0.3}, inconclusive},
	} {
		if got := verdictsOf(c.ratio, 2, c.noise); got[c.want] < 0.85 {
			t.Errorf("the ratio %v with noise %v gets %v, want mostly %s", c.ratio, c.noise, got, c.want)
		}
	}
}

func TestStudentT(t *testing.T) {
	for freedom, want := range map[int]float64{2: 9.925, 10: 3.169, 11: 3.106, 15: 2.947, 20: 2.845, 30: 2.750, 60: 2.660, 120: 2.617} {
		if got := studentT(freedom); got < want || got > want*1.002 {
			t.Errorf("studentT(%d) = %v, want %v", freedom, got, want)
		}
	}
}
