package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"blumfeld/internal/lib/clocktest"
)

// now returns what time.Now gives on a node: a wall clock that jumps, and a monotonic one that does not. Each deadline from it has passed for
// the real clock, so no handler waits.
func (n *node) now(c *cluster) time.Time {
	return clocktest.Jumped(time.Unix(1_700_000_000, 0).Add(n.clock+time.Duration(n.rate*float64(c.now))), n.jumped+n.skew)
}

// wall returns the time for files, which have no monotonic reading.
func (n *node) wall(c *cluster) time.Time { return n.now(c).Round(0) }

func (p *process) now() time.Time { return p.node.now(p.c) }

// recordTime is the clock of the producers.
func (c *cluster) recordTime() time.Time { return time.Unix(1_700_000_000, 0).Add(c.now) }

// tierTime is the clock of an uploader. Only Skew moves it, or in most runs all records would expire at once.
func (p *process) tierTime() time.Time { return clocktest.Jumped(p.c.recordTime(), p.node.skew) }

func skewed(seed uint64) bool { return seed%2 == 1 }

// skewClocks causes the fault Skew, with half of the seeds. It has its own random numbers, so a run without it makes the same other choices.
func (c *cluster) skewClocks(seed uint64) {
	if !skewed(seed) || slices.Contains(c.without, Skew) {
		return
	}
	rng := rand.New(rand.NewPCG(seed, 0xc10c))
	const most = 6 * time.Hour // together with the fault Clock, less than producer.id.expiration.ms
	for range 1 + rng.IntN(20) {
		c.after(time.Duration(rng.Int64N(int64(c.faultsUntil))), func() {
			n := c.nodes[rng.IntN(len(c.nodes))]
			n.skew = time.Duration(rng.Int64N(int64(2*most))) - most
			c.note("broker %d: %s of %v", n.id, Skew, n.skew)
		})
	}
}
