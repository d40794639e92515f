package members

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Owners returns the owner of each partition in each group, except the share group. Call Settle first.
func (r *Run) Owners() map[string]map[int32]Owner {
	owners := make(map[string]map[int32]Owner)
	for _, g := range r.groups {
		owners[g.name] = g.owners()
	}
	return owners
}

// Settle waits until the groups have settled: each group is stable, and each of its partitions has an owner that can commit offsets. Settle first
// tells the members to work without faults: from then on, they no longer leave, pause or crash. The caller must cause no faults during the call.
func (r *Run) Settle() error {
	r.calm.Store(true)
	for _, g := range r.groups {
		g.forgetCommits()
	}
	began := time.Now()
	for {
		err := r.unsettled()
		if err == nil {
			return nil
		}
		if time.Since(began) > settleLimit || r.ctx.Err() != nil {
			return fmt.Errorf("%v after the last fault: %w", time.Since(began).Round(time.Second), err)
		}
		sleep(r.ctx, 20*time.Millisecond)
	}
}

// unsettled returns nil if all groups have settled. Otherwise the error names a group that has not settled, and the reason.
func (r *Run) unsettled() error {
	for _, g := range r.groups {
		if err := g.unsettled(); err != nil {
			return fmt.Errorf("group %s: %w", g.name, err)
		}
	}
	listed, err := r.list(r.ctx)
	if err != nil {
		return err
	}
	for _, g := range r.groups {
		if state := listed[g.name].GroupState; state != "Stable" {
			return fmt.Errorf("group %s has the state %q", g.name, state)
		}
	}
	return nil
}

// list returns the groups in the response to ListGroups, by name.
func (r *Run) list(ctx context.Context) (map[string]kmsg.ListGroupsResponseGroup, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, r.cl)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	groups := make(map[string]kmsg.ListGroupsResponseGroup)
	for _, g := range resp.Groups {
		groups[g.Group] = g
	}
	return groups, nil
}

// countChanges counts how often groups change between the classic and the consumer protocol, until ctx ends. It asks the broker every 100 ms. So it
// misses a change if the group changes back before the next question.
func (r *Run) countChanges(ctx context.Context) {
	consumer := make(map[string]bool)
	for ; ctx.Err() == nil; r.rest(ctx, 100*time.Millisecond) {
		listed, err := r.list(ctx)
		if err != nil {
			continue
		}
		for name, g := range listed {
			before, known := consumer[name]
			switch now := g.GroupType == "consumer"; {
			case known && now && !before:
				r.upgrades.Add(1)
			case known && !now && before:
				r.downgrades.Add(1)
			}
			consumer[name] = g.GroupType == "consumer"
		}
	}
}
