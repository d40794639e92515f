package sim

import (
	"context"
	"math/rand/v2"
	"time"

	"blumfeld/controller/metadata"
)

// planUpdate lets each fourth cluster begin with format 5, in which followers compare leader epochs. In most of them the format rises
// during the faults. A restore can lower it again.
func (c *cluster) planUpdate(seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 6))
	if rng.IntN(4) > 0 {
		return
	}
	_, ops := metadata.InitialKeys(clusterID)
	c.write(c.store, ops...)
	c.setFormat(metadata.Format5)
	c.after(time.Duration(rng.Int64N(int64(c.faultsUntil*3/2))), func() { c.setFormat(metadata.Format6) })
}

func (c *cluster) setFormat(level int16) {
	c.note("the format is %d", level)
	_, op := c.image().SetFormat(level)
	c.write(c.store, op)
	_, rev, err := c.store.Range(context.Background(), metadata.Prefix)
	c.must(err)
	c.committed(rev)
}
