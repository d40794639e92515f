package backoff

import (
	"context"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestPauses(t *testing.T) {
	const longest = time.Duration(math.MaxInt64)
	for _, c := range []struct {
		b    Backoff
		want []time.Duration
	}{
		{Backoff{Min: 3, Max: 20}, []time.Duration{3, 6, 12, 20, 20}},
		{Backoff{Min: 5}, []time.Duration{5, 5, 5}},
		{Backoff{Min: longest - 1, Max: longest}, []time.Duration{longest - 1, longest, longest}},
	} {
		for range 2 {
			var got []time.Duration
			for range c.want {
				got = append(got, c.b.Next())
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("from %d to %d: the pauses are %d, want %d", c.b.Min, c.b.Max, got, c.want)
			}
			if last := c.b.Last(); last != got[len(got)-1] {
				t.Errorf("after the pauses %d, the last one is %d", got, last)
			}
			c.b.Reset()
		}
	}
}

func TestWaitEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		b, began := Backoff{Min: time.Second, Max: time.Hour}, time.Now()
		if first, second := b.Wait(ctx), b.Wait(ctx); !first || second || time.Since(began) != 2*time.Second {
			t.Errorf("the waits returned %v and %v after %v, want true and false after 2s", first, second, time.Since(began))
		}
	})
}
