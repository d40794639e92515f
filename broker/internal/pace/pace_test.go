package pace

import (
	"testing"
	"time"

	"blumfeld/broker/throttle"
)

const ms = time.Millisecond

// leader has 200 produce requests in a second, and a network for 400 MiB.
type leader struct {
	*Pacer
	now  time.Time
	rate int // MiB that moved in the last second
}

// tail returns the time of the slowest twentieth of the requests, or 0 if there are none.
type tail func(second, rate int) time.Duration

func always(d time.Duration) tail { return func(int, int) time.Duration { return d } }

func above(most int) tail {
	return func(_, rate int) time.Duration {
		if rate > most {
			return 100 * ms
		}
		return 10 * ms
	}
}

// run returns the mean rate in MiB per second.
func (l *leader) run(seconds int, moves bool, slowest tail) (mean int) {
	for second := range seconds {
		took := slowest(second, l.rate)
		l.rate = 0
		for i := range 400 {
			if moves && l.Wait(l.now) == 0 {
				l.Moved(l.now, 1<<20)
				l.rate++
			}
			if took > 0 && i%40 == 0 {
				l.Produced(l.now, took)
			} else if took > 0 && i%2 == 0 {
				l.Produced(l.now, ms)
			}
			l.now = l.now.Add(time.Second / 400)
		}
		mean += l.rate
	}
	return mean / seconds
}

func newLeader() *leader {
	now := time.Unix(1e9, 0)
	return &leader{Pacer: New(now), now: now}
}

func TestRateOfALongMove(t *testing.T) {
	uneven := func(second, _ int) time.Duration { return []time.Duration{5 * ms, 5 * ms, 80 * ms}[second%3] }
	for _, tc := range []struct {
		name           string
		before, during tail
		balanceRate    int64
		least, most    int
	}{
		{"no producers", always(0), always(0), 1, 400, 400},
		{"no harm", always(100 * ms), always(120 * ms), 1, 400, 400},
		{"harm that nobody feels", always(ms), always(5 * ms), 1, 400, 400},
		{"the usual outliers", uneven, uneven, 1, 400, 400},
		{"another cause", always(10 * ms), always(time.Second), 1, 400, 400},
		{"harm above 60 MiB/s", above(60), above(60), 1, 25, 60},
		{"the producers come later", always(0), above(60), 1, 25, 60},
		{"the user is in a hurry", above(60), above(60), 800 << 20, 200, 400},
		{"the highest balance rate", above(60), above(60), throttle.Unlimited, 400, 400},
	} {
		l := newLeader()
		l.SetBalanceRate(tc.balanceRate)
		l.run(30, false, tc.before)
		l.run(60, true, tc.during)
		if got := l.run(600, true, tc.during); got < tc.least || got > tc.most {
			t.Errorf("%s: %d MiB/s, want %d to %d", tc.name, got, tc.least, tc.most)
		}
	}
}

func TestFloorAndRest(t *testing.T) {
	l := newLeader()
	l.SetBalanceRate(1)
	l.run(30, false, always(ms))
	if l.run(20, true, func(second, _ int) time.Duration { return 10 * ms << second }); l.rate < 5 || l.rate > 6 {
		t.Errorf("%d MiB/s while the producers suffer more and more, want 5", l.rate)
	}
	l.now = l.now.Add(time.Minute)
	if got := l.run(1, true, always(ms)); got != 400 {
		t.Errorf("the next move begins with %d MiB/s", got)
	}
}

func TestProducedAllocatesNothing(t *testing.T) {
	l := newLeader()
	if n := testing.AllocsPerRun(100, func() { l.Produced(l.now, -ms); l.Produced(l.now, 1<<62) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
