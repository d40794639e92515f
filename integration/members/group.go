package members

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/integration/groupcheck"
)

// group is a consumer group, a streams group or a classic group. In these groups, each partition has at most one owner at a time.
type group struct {
	run       *Run
	name      string
	topic     *topic
	protocols []func() protocol // if there are several, the members change between them
	chosen    atomic.Int32      // the index of the protocol for new members
	assigned  atomic.Int32      // how many partitions the last leader with the classic protocol has assigned

	mu      sync.Mutex
	history groupcheck.Owners
	epochs  map[string]int32   // the epoch of each member that has joined
	held    map[string][]int32 // the partitions that each member has now
	last    map[int32]string   // by partition: the member that committed last. forgetCommits clears this map
}

// Owner is the owner of a partition.
type Owner struct {
	Member string
	Epoch  int32 // member epoch or generation
}

// setEpoch notes the epoch of a member. The epoch 0 means that the member is not in the group.
func (g *group) setEpoch(member string, epoch int32) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.epochs[member] = epoch; epoch == 0 {
		delete(g.epochs, member)
		delete(g.held, member)
	}
}

func (g *group) forgetCommits() {
	g.mu.Lock()
	defer g.mu.Unlock()
	clear(g.last)
}

func (g *group) owners() map[int32]Owner {
	g.mu.Lock()
	defer g.mu.Unlock()
	owners := make(map[int32]Owner)
	for p, member := range g.last {
		owners[p] = Owner{member, g.epochs[member]}
	}
	return owners
}

// unsettled returns an error if the members are not all in the same epoch, if a partition does not have exactly one owner, or if its owner has not
// committed an offset since the last call of forgetCommits.
func (g *group) unsettled() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.epochs) != slots || len(slices.Compact(slices.Sorted(maps.Values(g.epochs)))) > 1 {
		return fmt.Errorf("the %d members have the epochs %v", slots, g.epochs)
	}
	for p := range int32(partitions) {
		var owners []string
		for member, list := range g.held {
			if slices.Contains(list, p) {
				owners = append(owners, member)
			}
		}
		if len(owners) != 1 || g.last[p] != owners[0] {
			return fmt.Errorf("partition %d has the owners %q, and the last commit comes from %q", p, owners, g.last[p])
		}
	}
	return nil
}

// fetchFinal adds the committed offsets at the end of the run to the history.
func (g *group) fetchFinal() error {
	c := g.run.coordinator(g.run.cl, g.name, nil) // no response gets lost any more
	g.history.Final = make(map[int32]int64)
	for p := range int32(partitions) {
		for began := time.Now(); ; sleep(g.run.ctx, 20*time.Millisecond) {
			offset, err := c.fetchOffset(g.run.ctx, g.topic, p, "", -1)
			if err == nil {
				g.history.Final[p] = offset
				break
			}
			if time.Since(began) > settleLimit || g.run.ctx.Err() != nil {
				return err
			}
		}
	}
	return nil
}

// changeProtocol chooses another protocol for the members again and again, until ctx ends. The members with the old protocol leave one by one, and
// members with the new protocol take their places. This is like a rolling update of an application.
func (g *group) changeProtocol(ctx context.Context, random *rand.Rand) {
	for len(g.protocols) > 1 && ctx.Err() == nil {
		g.run.rest(ctx, time.Duration(2+random.IntN(6))*time.Second)
		if g.run.calm.Load() {
			continue
		}
		g.chosen.Store((g.chosen.Load() + 1) % int32(len(g.protocols)))
		select {
		case g.run.changing <- g.name:
		default:
		}
	}
}

// protocolOf returns the index of the protocol for the members in a slot. For reliable members, it depends only on the slot. So these members never
// change their protocol, and a group with two protocols always has members with both.
func (g *group) protocolOf(slot int) int32 {
	if g.run.opts.Reliable {
		return int32(slot % len(g.protocols))
	}
	return g.chosen.Load()
}
