//go:build synctests

package bubble

import (
	"io"
	"strings"
	"testing"
	"time"

	"blumfeld/broker/health"
	"blumfeld/broker/join"
	"blumfeld/broker/peer"
	"blumfeld/integration/wait"
	"blumfeld/logstore/vfs"
)

func TestFirstNodeWithEmptyDisk(t *testing.T) {
	const override = "blumfeld.new.cluster=true"
	check := func(c *nodes) error {
		return health.Check(c.T.Context(), peer.Dialer{Network: c.client}, c.config(0).Values, c.Addrs()[0], io.Discard)
	}
	// The quorum of these tests has no connections, so this stands in for raft.
	call := func(c *nodes) {
		k, err := join.OpenKeyring(join.Folder{FS: c.node[1].disk, MetadataDir: dataDir}, time.Now)
		c.Check(err)
		join.Upkeep{Keyring: k, Network: c.client}.Refresh(c.T.Context())
		wait.Pass(time.Second)
	}
	paused := func(t *testing.T) *nodes {
		c := joinedNodes(t, 3)
		c.Kill(0)
		c.node[0].disk = vfs.NewMem(nil)
		for range 2 { // a restart changes nothing
			c.launch(0)
			wait.Pass(time.Second)
			call(c)
			if err := check(c); err == nil || !strings.Contains(err.Error(), override) || !strings.Contains(err.Error(), "--join") {
				t.Fatalf("the check of health says %v", err)
			}
			c.Kill(0)
		}
		return c
	}
	for name, test := range map[string]func(*testing.T){
		"joins": func(t *testing.T) {
			c := paused(t)
			c.invite(0, 1, c.token(1))
			c.run(0)
			wait.Until(t, "node 1 is back", func() bool { return c.image().Active(1) })
		},
		"override": func(t *testing.T) {
			c := paused(t)
			c.node[0].set(override)
			c.run(0)
			call(c)
			c.Check(check(c))
		},
		"late call": func(t *testing.T) {
			c := joinedNodes(t, 2)
			c.Kill(0)
			c.Kill(1)
			c.node[0].disk = vfs.NewMem(nil)
			c.run(0)
			wait.Pass(2 * time.Minute)
			call(c)
			c.Check(check(c))
		},
	} {
		t.Run(name, func(t *testing.T) { inBubble(t, test) })
	}
}
