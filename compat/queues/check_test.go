package main

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func at(ms int64) time.Time { return time.UnixMilli(1_800_000_000_000 + ms) }

// validHistory has a key whose jobs are retried, aborted, rejected and accepted, and a null key with a due time.
func validHistory() history {
	newJob := func(offset int64, key []byte) job {
		return job{record: record{Offset: offset, Timestamp: at(0).UnixMilli(), Key: key, Value: []byte("v")}}
	}
	key := []byte("k")
	jobs := []job{newJob(0, key), newJob(1, key), newJob(2, key), newJob(3, key), newJob(4, nil)}
	jobs[0].failures, jobs[1].aborted, jobs[2].invalid, jobs[4].due = 2, true, true, at(900)
	deliver := func(offset, ms int64, count int, ack ackType) delivery {
		return delivery{
			record: jobs[offset].record, Count: count,
			received: at(ms), decided: at(ms + 10), ack: ack, confirmed: true,
		}
	}
	return history{
		scenario: scenario{
			ordered: true, backoff: 100 * time.Millisecond, maxBackoff: 150 * time.Millisecond,
			delay: 50 * time.Millisecond, timeHeader: true, flaky: true,
		},
		jobs: jobs,
		deliveries: []delivery{
			deliver(0, 50, 1, release), deliver(0, 160, 2, release), deliver(0, 320, 3, accept),
			deliver(2, 400, 1, reject), deliver(3, 500, 1, accept), deliver(4, 900, 1, accept),
		},
		letters: []deadLetter{{offset: 2, deliveries: 1, key: key, value: []byte("v"), written: at(450)}},
	}
}

func TestViolations(t *testing.T) {
	repeat := func(h *history, confirmed bool) {
		d := h.deliveries[2]
		d.received, d.decided, d.confirmed = at(1000), at(1010), confirmed
		h.deliveries = append(h.deliveries, d)
	}
	for name, c := range map[string]struct {
		change func(*history)
		want   string // empty if the history is valid
	}{
		"valid":          {func(*history) {}, ""},
		"stale delivery": {func(h *history) { repeat(h, false) }, ""},
		"release that was lost": {
			func(h *history) { h.deliveries[0].confirmed, h.deliveries[1].received = false, at(70) }, "",
		},
		"after its successor": {
			func(h *history) { h.deliveries[2].confirmed = false; repeat(h, true) }, "after its successor",
		},
		"accepted twice": {
			func(h *history) { h.ordered = false; repeat(h, true) }, "again after a confirmed ACCEPT",
		},
		"predecessor in flight":  {func(h *history) { h.deliveries[2].decided = at(401) }, "before its predecessor 0"},
		"predecessor in backoff": {func(h *history) { h.deliveries[2].ack = release }, "before its predecessor 0"},
		"before the dead letter": {func(h *history) { h.letters[0].written = at(501) }, "before its predecessor 2"},
		"short backoff":          {func(h *history) { h.deliveries[1].received = at(159) }, "backoff of 100ms"},
		"backoff does not grow":  {func(h *history) { h.deliveries[2].received = at(319) }, "backoff of 150ms"},
		"before the delay":       {func(h *history) { h.deliveries[0].received = at(49) }, "1ms before its due time"},
		"before the header time": {func(h *history) { h.deliveries[5].received = at(899) }, "1ms before its due time"},
		"aborted record":         {func(h *history) { h.deliveries[4].Offset = 1 }, "aborted or no record"},
		"transaction marker":     {func(h *history) { h.deliveries[5].Offset = 5 }, "aborted or no record"},
		"null key becomes empty": {func(h *history) { h.deliveries[5].Key = []byte{} }, "was changed"},
		"other value":            {func(h *history) { h.deliveries[5].Value = nil }, "was changed"},
		"other timestamp":        {func(h *history) { h.deliveries[5].Timestamp++ }, "was changed"},
		"other headers": {
			func(h *history) { h.deliveries[5].Headers = []kgo.RecordHeader{{}} }, "was changed",
		},
		"too many deliveries":  {func(h *history) { h.deliveries[5].Count = deliveryLimit + 1 }, "delivery count"},
		"needless dead letter": {func(h *history) { h.letters[0].offset = 3 }, "unexpected dead letter"},
		"changed dead letter":  {func(h *history) { h.letters[0].value = nil }, "another key or value"},
		"dead letter before time": {
			func(h *history) { h.jobs[2].invalid, h.jobs[2].failures = false, deliveryLimit }, "after 1 deliveries",
		},
	} {
		h := validHistory()
		c.change(&h)
		got := ""
		if err := errors.Join(h.violations()...); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: the violations are %q, want %q", name, got, c.want)
		}
	}
}

func TestOutstanding(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*history)
		missing   []int64
		remaining int64
	}{
		"complete":         {func(*history) {}, nil, 0},
		"lost record":      {func(h *history) { h.deliveries = h.deliveries[:5] }, []int64{4}, 0},
		"lost dead letter": {func(h *history) { h.letters = nil }, []int64{2}, 0},
		"stuck key": {
			func(h *history) { h.stuck, h.jobs[0].stuck, h.deliveries = true, true, nil }, []int64{4}, 3,
		},
		"parked record": {func(h *history) { h.jobs[4].parked, h.deliveries = true, h.deliveries[:5] }, nil, 1},
	} {
		h := validHistory()
		c.change(&h)
		if missing, remaining := h.outstanding(); !slices.Equal(missing, c.missing) || remaining != c.remaining {
			t.Errorf("%s: %v are missing and %d remain, want %v and %d",
				name, missing, remaining, c.missing, c.remaining)
		}
	}
}
