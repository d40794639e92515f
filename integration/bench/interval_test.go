package main

import (
	"math"
	"math/rand/v2"
	"testing"
)

// verdictsOf simulates rows with the runner's rule: at least 5 pairs, and here at most 25. Single runs differ by about a fifth.
func verdictsOf(rows int, ratio float64) map[string]int {
	random, verdicts := rand.New(rand.NewPCG(1, 2)), make(map[string]int)
	for range rows {
		var o outcome
		for ; o.pairs < 5 || o.pairs < 25 && !o.decided(); o.pairs++ {
			o.add(blumfeld, measured{duration, ratio * math.Exp(0.2*random.NormFloat64())})
			o.add(apacheKafka, measured{duration, math.Exp(0.2 * random.NormFloat64())})
		}
		verdicts[o.entries()[0].verdict]++
	}
	return verdicts
}

func TestVerdicts(t *testing.T) {
	const rows = 4000
	if got := verdictsOf(rows, 1); got[ahead] >= rows/30 || got[behind] >= rows/30 {
		t.Errorf("equal brokers get %v, want each wrong verdict in fewer than one row of 30", got)
	}
	if got := verdictsOf(rows, 0.75); got[ahead] < rows*9/10 || got[behind] > 0 {
		t.Errorf("a quarter less time gets %v, want nearly always ahead", got)
	}
	if got := verdictsOf(rows, 1/0.75); got[behind] < rows*9/10 || got[ahead] > 0 {
		t.Errorf("a third more time gets %v, want nearly always behind", got)
	}
}

func TestStudentT(t *testing.T) {
	for freedom, want := range map[int]float64{2: 9.925, 10: 3.169, 11: 3.106, 15: 2.947, 20: 2.845, 30: 2.750, 60: 2.660, 120: 2.617} {
		if got := studentT(freedom); got < want || got > want*1.002 {
			t.Errorf("studentT(%d) = %v, want %v", freedom, got, want)
		}
	}
}
