package main

import "math"

// interval is the geometric mean of the ratios of some pairs, with its confidence interval of 99 %.
//
// The runner looks at it after each pair, and each look is a further chance to err. That is why it is not 95 %: over all looks, equal brokers
// are called ahead in fewer than one row of 30.
type interval struct{ mean, low, high float64 }

// leastPairs is the fewest pairs that give an interval.
const leastPairs = 3

// intervalOf applies Student's t to the logarithms of the ratios. Unlike a median, it does not overlook a stall in one run.
func intervalOf(ours, theirs []float64) (_ interval, ok bool) {
	n := min(len(ours), len(theirs))
	if n < leastPairs {
		return interval{}, false
	}
	mean, squares := geometricMean(ours[:n])/geometricMean(theirs[:n]), 0.0
	for i := range n {
		deviation := math.Log(ours[i] / theirs[i] / mean)
		squares += deviation * deviation
	}
	factor := math.Exp(studentT(n-1) * math.Sqrt(squares/float64(n*(n-1))))
	return interval{mean, mean / factor, mean * factor}, !math.IsNaN(factor)
}

func (i interval) excludesOne() bool { return i.low > 1 || i.high < 1 }

// studentT returns the quantile 0.995 for at least 2 degrees of freedom. The formula beyond the table is too large by at most 0.2 %.
func studentT(freedom int) float64 {
	if table := []float64{2: 9.925, 5.841, 4.604, 4.032, 3.707, 3.499, 3.355, 3.250, 3.169}; freedom < len(table) {
		return table[freedom]
	}
	return 2.576 + 5/(float64(freedom)-1.6)
}

// geometricMean returns NaN if there are no values.
func geometricMean(values []float64) float64 {
	sum := 0.0
	for _, v := range values {
		sum += math.Log(v)
	}
	return math.Exp(sum / float64(len(values)))
}
