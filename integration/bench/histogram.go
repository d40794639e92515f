package main

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// bucketGrowth is the ratio of a bucket's bounds. A quantile is the middle of its bucket, so it is within 1%.
const bucketGrowth = 1.02

// histogram counts latencies. Bucket i starts at bucketGrowth^i microseconds.
type histogram []int64

func (h *histogram) record(d time.Duration) {
	micros := max(1, float64(d)/float64(time.Microsecond))
	h.add(int(math.Log(micros)/math.Log(bucketGrowth)), 1)
}

func (h *histogram) add(bucket int, n int64) {
	if missing := bucket + 1 - len(*h); missing > 0 {
		*h = append(*h, make(histogram, missing)...)
	}
	(*h)[bucket] += n
}

func (h *histogram) merge(other histogram) {
	for bucket, n := range other {
		h.add(bucket, n)
	}
}

func (h histogram) count() (sum int64) {
	for _, n := range h {
		sum += n
	}
	return sum
}

// beyond returns the number of samples above a quantile, which is given in thousandths.
func (h histogram) beyond(permille int) int64 { return h.count() * int64(1000-permille) / 1000 }

// quantile returns milliseconds, or NaN for an empty histogram.
func (h histogram) quantile(permille int) float64 {
	rank := h.count() - h.beyond(permille)
	for bucket, n := range h {
		if rank -= n; n > 0 && rank <= 0 {
			return math.Pow(bucketGrowth, float64(bucket)+0.5) / 1000
		}
	}
	return math.NaN()
}

// String returns the counts, separated by spaces. A count that follows empty buckets has the prefix "bucket:".
func (h histogram) String() string {
	var words []string
	for bucket, n := range h {
		switch {
		case n == 0:
		case bucket > 0 && h[bucket-1] > 0:
			words = append(words, strconv.FormatInt(n, 10))
		default:
			words = append(words, fmt.Sprintf("%d:%d", bucket, n))
		}
	}
	return strings.Join(words, " ")
}

// parseHistogram is the inverse of histogram.String.
func parseHistogram(text string) (h histogram, err error) {
	const bucketBits = 11 // enough for any time.Duration
	for word := range strings.FieldsSeq(text) {
		bucket := uint64(len(h))
		if prefix, rest, found := strings.Cut(word, ":"); found {
			if bucket, err = strconv.ParseUint(prefix, 10, bucketBits); err != nil {
				return nil, err
			}
			word = rest
		}
		n, err := strconv.ParseUint(word, 10, 40)
		if err != nil {
			return nil, err
		}
		h.add(int(bucket), int64(n))
	}
	return h, nil
}
