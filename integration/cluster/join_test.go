//go:build system

package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

// TestJoinWithKills takes the steps of TestJoin, and kills a node during each.
func TestJoinWithKills(t *testing.T) {
	t.Parallel()
	for round := range (*rounds + 2) / 3 { // a round has eight kills
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			c := newJoinedHere(t, 5)
			c.Random = rand.New(rand.NewPCG(c.Random.Uint64(), uint64(round)))
			growWithKills(c)
		})
	}
}

func growWithKills(c *joined) {
	cl := c.ImpatientProducer()
	c.createTopic(topic, writtenPartitions)
	w := c.StartWriters(cl, writtenPartitions)
	past := c.makePast()
	c.writeToken()
	// kill lets the cluster work for a while before.
	kill := func(victim int) {
		c.T.Helper()
		w.Progress(1 + c.Random.IntN(100))
		c.T.Logf("killing node %d", victim+1)
		c.Kill(victim)
	}
	restart := func(victim int) {
		c.T.Helper()
		kill(victim)
		c.Start(victim)
	}

	for i, kind := 1, c.Random.IntN(3); i < 5; i, kind = i+1, (kind+1)%3 {
		var starting sync.WaitGroup
		c.T.Cleanup(starting.Wait)
		switch kind {
		case 0:
			c.killStarting(i)
			c.Start(i)
		case 1:
			starting.Go(func() { c.Start(i) })
			restart(0)
		case 2:
			active := c.ActiveController()
			starting.Go(func() { c.Start(i) })
			restart(active)
		}
		if starting.Wait(); c.T.Failed() {
			return
		}
		c.awaitReady(i)
	}
	c.awaitVoters(3)

	wait.Until(c.T, "the last newcomer gets a replica", func() bool { _, replicas := c.share(4); return replicas > 0 })
	restart([]int{0, 4, c.ActiveController()}[c.Random.IntN(3)])
	c.awaitBalance()
	past.commit()

	c.awaitVoters(3)
	c.Kill(0)
	voters := c.awaitRepair(0, func() {
		restart(1 + c.Random.IntN(4))
		wait.Until(c.T, "the repair has begun", func() bool {
			moves, replicas := c.share(0)
			return moves || replicas == 0
		})
		restart(c.livingController(0))
	})

	drained := voters[c.Random.IntN(len(voters))]
	victim := []int{drained, c.livingController(0), 1 + c.Random.IntN(4)}[c.Random.IntN(3)]
	c.awaitReady(drained)
	c.drain(drained)
	if victim != drained {
		restart(victim)
		c.awaitDrained(drained)
	} else {
		kill(victim) // the drain of a dead broker goes on
		c.awaitUnregistered(drained)
		c.wantRefused(drained)
	}
	c.awaitVoters(3, 0, drained)
	c.awaitReplicas(3, 0, drained)
	w.Progress(10)
	w.Finish()
	past.check()
}

// killStarting kills a newcomer at a random moment of its start, or at its end.
func (c *joined) killStarting(i int) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), time.Duration(c.Random.Int64N(int64(300*time.Millisecond))))
	defer cancel()
	if b, err := process.Start(ctx, c.options[i]); err == nil { // otherwise Start has killed it
		c.Check(b.Kill())
	}
	c.T.Logf("killed the newcomer %d", i+1)
}

// share reports whether replicas of the topic `filled` move, and how many a broker has. That is -1 if the cluster does not answer.
func (c *joined) share(i int) (moves bool, replicas int) {
	out, err := c.Metadata(c.Admin, filled)
	if err != nil {
		return false, -1
	}
	for _, p := range out.Topics[0].Partitions {
		if moves = moves || len(p.Replicas) > 3; slices.Contains(p.Replicas, int32(i+1)) {
			replicas++
		}
	}
	return moves, replicas
}

func (c *joined) livingController(dead int) (active int) {
	c.T.Helper()
	wait.Until(c.T, "a living node is the active controller", func() bool { active = c.ActiveController(); return active != dead })
	return active
}

func (c *joined) awaitUnregistered(i int) {
	c.T.Helper()
	in := kmsg.NewPtrDescribeClusterRequest()
	in.IncludeFencedBrokers = true
	wait.Until(c.T, "the cluster has removed the broker", func() bool {
		out, err := c.ask(in)
		return err == nil && !slices.ContainsFunc(out.(*kmsg.DescribeClusterResponse).Brokers, func(b kmsg.DescribeClusterResponseBroker) bool { return int(b.NodeID) == i+1 })
	})
}

// TestJoinedRestart ends all nodes together. They need neither the token nor the first broker to find each other again.
func TestJoinedRestart(t *testing.T) {
	t.Parallel()
	c := newJoinedHere(t, 4)
	w := c.joinAll()
	for i := range c.options {
		c.options[i].Join = ""
	}
	c.Killed(0, 1, 2, 3).End()
	w.Progress(10)
	c.awaitVoters(3)
	c.awaitReplicas(3)

	c.Check(c.run.Stop(c.run.All()...))
	c.Start(1, 2, 3)
	c.createTopic("without-the-first", 1)
	c.Start(0)
	w.Progress(10)
	w.Finish()
}

// TestFirstOfTwoDrained moves a single broker to another machine without a stop.
func TestFirstOfTwoDrained(t *testing.T) {
	t.Parallel()
	c := newJoinedHere(t, 2)
	w := c.joinAll()
	c.drain(0)
	c.awaitDrained(0)
	c.awaitVoters(1, 0)
	c.awaitReplicas(1, 0)
	c.Killed(1).End()
	c.createTopic("afterwards", 1)
	w.Progress(10)
	w.Finish()
}

// TestOnlyVoterMeetsItsCopy starts the old machine of the only voter while the member that knows better does not answer.
func TestOnlyVoterMeetsItsCopy(t *testing.T) {
	t.Parallel()
	c := newJoinedHere(t, 2)
	c.writeToken()
	c.join(1)
	c.Stop(0)
	old := c.options[0]
	old.Dir = t.TempDir()
	c.Check(os.CopyFS(old.Dir, os.DirFS(c.options[0].Dir)))
	var err error
	c.options[0].Port, err = process.FreePort()
	c.Check(err)
	c.Start(0)
	wait.Until(t, "the other broker has saved the new port", func() bool {
		roster, _ := os.ReadFile(filepath.Join(c.options[1].Dir, "cluster", "node.json"))
		return strings.Contains(string(roster), fmt.Sprint(`"port": `, c.options[0].Port))
	})
	c.Stop(1)
	stale, err := process.Launch(old)
	c.Check(err)
	defer stale.Kill()
	wait.Until(t, "the old machine serves", func() bool { return stale.Stdout() != "" })
	c.Start(1)
	wait.Until(t, "it yields", func() bool { return strings.Contains(stale.Stderr(), "was seen running at") })
	<-stale.Exited()
	c.createTopic("afterwards", 1)
}

// TestOnlyVoterMoves restarts the only voter with another port. The other broker must find it without a restart.
func TestOnlyVoterMoves(t *testing.T) {
	t.Parallel()
	c := newJoinedHere(t, 3)
	c.createTopic(topic, 1)
	c.Produce(c.Client(), topic, "kept")
	c.writeToken()
	c.join(1)
	c.Stop(0)
	var err error
	c.options[0].Port, err = process.FreePort()
	c.Check(err)
	c.Start(0)
	other := c.Broker(1)
	wait.Until(t, "the other broker knows the new port", func() bool {
		out, err := c.Metadata(other, topic)
		return err == nil && slices.ContainsFunc(out.Brokers, func(b kmsg.MetadataResponseBroker) bool { return int(b.Port) == c.options[0].Port })
	})
	c.awaitReady(0)
	c.createTopic("afterwards", 1)

	c.options[2].Join = c.options[1].Addr()
	c.join(2)
	c.awaitVoters(3)
	c.CheckValues("kept", 1)
}
