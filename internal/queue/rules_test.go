package queue

import (
	"math"
	"testing"
	"time"

	"blumfeld/protocol/batch"
)

func TestBackoffAfter(t *testing.T) {
	for _, c := range []struct {
		backoff, maximum time.Duration
		deliveries       int
		want             time.Duration
	}{
		{0, time.Hour, 3, 0},
		{time.Second, time.Hour, 0, 0},
		{time.Second, time.Hour, 1, time.Second},
		{time.Second, time.Hour, 4, 8 * time.Second},
		{time.Second, 5 * time.Second, 4, 5 * time.Second},
		{time.Second, 0, 4, time.Second},
		{MaxDelay, MaxDelay, 25, MaxDelay},
		{time.Millisecond, MaxDelay, math.MaxInt16, MaxDelay},
		{math.MaxInt64 / 2, math.MaxInt64, 3, math.MaxInt64},
	} {
		if got := (Rules{Backoff: c.backoff, MaxBackoff: c.maximum}).BackoffAfter(c.deliveries); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestDueTime(t *testing.T) {
	const now = 1_800_000_000_000
	horizon := Horizon.Milliseconds()
	for _, c := range []struct {
		name      string
		delay     time.Duration
		timestamp int64
		headers   []string
		due       int64
		valid     bool
	}{
		{"nothing", 0, now, nil, 0, true},
		{"delay", time.Second, now - 300, nil, now + 700, true},
		{"header", 0, now, []string{"1800000005000"}, now + 5000, true},
		{"header in the past", 0, now, []string{"1700000000000"}, 1_700_000_000_000, true},
		{"header after the delay", time.Second, now, []string{"1800000005000"}, now + 5000, true},
		{"header before the delay", time.Minute, now, []string{"1800000005000"}, now + 60_000, true},
		{"the last header counts", 0, now, []string{"1800000009000", "1800000005000"}, now + 5000, true},
		{"seconds", 0, now, []string{"1800000005"}, 0, false},
		{"nanoseconds", 0, now, []string{"1800000005000000000"}, 0, false},
		{"text", 0, now, []string{"next thursday"}, 0, false},
		{"sign", 0, now, []string{"+180000000500"}, 0, false},
		{"binary", 0, now, []string{"\x00\x00\x01\xa3\x18\x5c\x63\x88"}, 0, false},
		{"empty", 0, now, []string{""}, 0, false},
		{"an invalid header keeps the delay", time.Second, now, []string{"soon"}, now + 1000, false},
		{"header at the horizon", 0, now, []string{"1800691200000"}, now + horizon, true},
		{"header beyond the horizon", 0, now, []string{"1800691200001"}, 0, false},
		{"no timestamp", time.Second, -1, nil, 0, false},
		{"a header needs no timestamp", 0, -1, []string{"1800000005000"}, now + 5000, true},
		{"the largest delay with a fast producer clock", MaxDelay, now + 5000, nil, now + 5000 + MaxDelay.Milliseconds(), true},
		{"timestamp beyond the horizon", time.Second, math.MaxInt64, nil, 0, false},
	} {
		headers := []batch.Header{{Key: "other", Value: []byte("x")}}
		for _, value := range c.headers {
			headers = append(headers, batch.Header{Key: "due", Value: []byte(value)})
		}
		record := batch.Record{Timestamp: c.timestamp, Headers: batch.NewHeaders(headers...)}
		due, valid := Rules{Delay: c.delay, TimeHeader: "due"}.DueTime(record, time.UnixMilli(now))
		if due != c.due || valid != c.valid {
			t.Errorf("%s: due %d, valid %v; want %d, %v", c.name, due, valid, c.due, c.valid)
		}
	}
}
