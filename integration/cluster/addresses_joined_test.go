//go:build system

package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"blumfeld/integration/process"
)

// withKeptRecord returns a running cluster whose last node has the only replica of a record.
func withKeptRecord(t *testing.T, size int) *joined {
	c := newJoinedHere(t, size)
	c.configure("blumfeld.balance.enable", "false")
	c.writeToken()
	for i := 1; i < size; i++ {
		c.join(i)
	}
	if size >= 3 {
		c.awaitVoters(3)
	}
	c.CreateTopicOn(c.Admin, topic, []int32{int32(size)})
	c.Produce(c.Client(), topic, "kept")
	return c
}

func (c *joined) wantKeptRecord(running ...int) {
	c.T.Helper()
	c.Check(c.run.AwaitReady(c.T.Context(), running...))
	c.Admin = c.Client()
	c.createTopic("afterwards", 1)
	c.CheckValues("kept", 1)
}

func (c *joined) newPort(i int) {
	var err error
	c.options[i].Port, err = process.FreePort()
	c.Check(err)
}

func TestJoinedAddressesChange(t *testing.T) {
	t.Parallel()
	const fresh = -1
	for name, from := range map[string][]int{ // whose address each node gets
		"both": {fresh, fresh}, "two swap": {1, 0}, "most voters": {0, fresh, fresh}, "voters rotate": {1, 2, 0}, "five": {3, fresh, fresh, 0, fresh},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := withKeptRecord(t, len(from))
			c.Check(c.run.Kill(c.run.All()...))
			before := append([]process.Options(nil), c.options...)
			for i, other := range from {
				if c.newPort(i); other != fresh {
					c.options[i].Port = before[other].Port
				}
			}
			for i := range from {
				c.options[i].Join = strings.Join(c.Addrs(), ",")
			}
			c.Start(c.run.All()...)
			if c.wantKeptRecord(c.run.All()...); len(from) >= 3 {
				c.awaitVoters(3)
			}
		})
	}
}

func TestJoinedSurvivorAtNewAddress(t *testing.T) {
	t.Parallel()
	c := withKeptRecord(t, 3)
	c.Check(c.run.Kill(0, 1, 2))
	c.newPort(2)
	c.options[2].Join = ""
	_, err := c.command(append([]string{"recover-quorum", "3"}, c.options[2].Flags()...)...)
	c.Check(err)
	c.Start(2)
	c.wantKeptRecord(2)
}

func TestJoinedVoterLosesItsKeys(t *testing.T) {
	t.Parallel()
	c := withKeptRecord(t, 3)
	c.Stop(2)
	c.Check(os.RemoveAll(filepath.Join(c.options[2].Dir, "cluster")))
	c.Start(2)
	c.wantKeptRecord(2)
	c.awaitVoters(3)
}
