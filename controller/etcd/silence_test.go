//go:build system

package etcd

import (
	"testing"
	"time"
)

// TestOnlySilenceCostsTheTimeout has three elections: in a new cluster, after a restart of all voters, and after a kill.
func TestOnlySilenceCostsTheTimeout(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	for _, n := range c.nodes {
		n.opts.Silence = maxSilence
	}
	began := time.Now()
	c.begin(1, 2, 3)()
	for id := range c.nodes {
		c.kill(id)
	}
	c.begin(1, 2, 3)()
	c.kill(c.leader())
	putOnce(t, c.store(c.leader()), "k", nil)
	if took := time.Since(began); took >= maxSilence {
		t.Errorf("the elections took %v", took)
	}
}
