package main

import "math"

// interval is a ratio with its 99% confidence interval.
type interval struct{ mean, low, high float64 }

// leastRounds is the fewest rounds that give an interval.
const leastRounds = 3

// intervalOfRounds takes the ratios of the pairs of each round, and returns their geometric mean.
//
// Pairs of one round share their processes, so they are not independent. The unit of Student's t is therefore the
// round: the mean of its pairs' logarithms. A few rounds can agree by chance, so their variance is never taken to be
// less than what the differences within the rounds imply.
func intervalOfRounds(rounds [][]float64) (_ interval, ok bool) {
	if len(rounds) < leastRounds {
		return interval{}, false
	}
	n := float64(len(rounds))
	var means []float64
	var implied float64
	for _, ratios := range rounds {
		var logs []float64
		for _, ratio := range ratios {
			logs = append(logs, math.Log(ratio))
		}
		mean, variance := meanAndVariance(logs)
		means = append(means, mean)
		implied += variance / float64(len(logs)) / n
	}
	mean, between := meanAndVariance(means)
	margin := studentT(len(rounds)-1) * math.Sqrt(max(between, implied)/n)
	return interval{math.Exp(mean), math.Exp(mean - margin), math.Exp(mean + margin)}, !math.IsNaN(margin)
}

// intervalOf treats each pair as a round of its own.
func intervalOf(ours, theirs []float64) (_ interval, ok bool) {
	var rounds [][]float64
	for i := range min(len(ours), len(theirs)) {
		rounds = append(rounds, []float64{ours[i] / theirs[i]})
	}
	return intervalOfRounds(rounds)
}

const (
	ahead, behind, tie, inconclusive = "ahead", "behind", "tie", "inconclusive"

	// tieFactor is the smallest difference that matters, in either direction.
	tieFactor = 1.1
	// tieIntervalFactor bounds the interval of a tie. A wider one is no evidence that the brokers are alike.
	tieIntervalFactor = 1.5
)

// verdict names a winner only if the whole interval lies beyond a tie.
func (i interval) verdict(better direction) string {
	above, below := ahead, behind
	if better == lowerIsBetter {
		above, below = behind, ahead
	}
	switch {
	case i.low > tieFactor:
		return above
	case i.high < 1/tieFactor:
		return below
	case isWithin(i.mean, tieFactor) && isWithin(i.low, tieIntervalFactor) && isWithin(i.high, tieIntervalFactor):
		return tie
	}
	return inconclusive
}

func isWithin(ratio, factor float64) bool { return ratio < factor && ratio > 1/factor }

// studentT returns the quantile 0.995 for at least 2 degrees of freedom. The formula beyond the table is too large by
// at most 0.2%.
func studentT(freedom int) float64 {
	if table := []float64{2: 9.925, 5.841, 4.604, 4.032, 3.707, 3.499, 3.355, 3.250, 3.169}; freedom < len(table) {
		return table[freedom]
	}
	return 2.576 + 5/(float64(freedom)-1.6)
}

// meanAndVariance returns the sample variance, or 0 for a single value.
func meanAndVariance(values []float64) (mean, variance float64) {
	for _, v := range values {
		mean += v / float64(len(values))
	}
	for _, v := range values {
		variance += (v - mean) * (v - mean) / float64(max(1, len(values)-1))
	}
	return mean, variance
}

// geometricMean returns NaN if there are no values.
func geometricMean(values []float64) float64 {
	sum := 0.0
	for _, v := range values {
		sum += math.Log(v)
	}
	return math.Exp(sum / float64(len(values)))
}
