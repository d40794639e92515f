package survey

import (
	"context"
	"fmt"
	"slices"

	"blumfeld/admin"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/queue/queuestatus"
)

// Queue asks the leaders of a group's partitions for the status of its queue. The result is nil, and costs no request,
// unless the group is a share group with queue settings. Each error leaves some partitions unknown.
func Queue(ctx context.Context, a *admin.Client, g *admin.Group, c queuestatus.Config) (*queuestatus.Queue, []error) {
	if g.Type != admin.ShareGroup || !c.Enabled {
		return nil, nil
	}
	var gaps []error
	partitions, err := partitionsOf(ctx, a, g)
	if err != nil {
		gaps = append(gaps, fmt.Errorf("cannot find the leaders of the queue's partitions: %w", err))
	}
	var leaders []int32
	for _, p := range partitions {
		if p.Leader >= 0 && !slices.Contains(leaders, p.Leader) {
			leaders = append(leaders, p.Leader)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	responses, errs := callEach[queuestatus.Report](ctx, a, leaders, rpc.New(rpc.DescribeQueue, 0, nil, []byte(g.Name)))
	reports := make(map[int32]*queuestatus.Report)
	for i, leader := range leaders {
		if errs[i] != nil {
			gaps = append(gaps, fmt.Errorf("cannot fetch the queue status from broker %d: %w", leader, errs[i]))
			continue
		}
		reports[leader] = &responses[i]
	}

	q := queuestatus.NewQueue(c)
	for _, p := range partitions {
		q.Add(p.Topic, p.ID, reports[p.Leader])
	}
	return q, gaps
}

// partitionsOf returns all partitions of a group's topics. The group's offsets are not enough, because they omit the
// partitions whose leaders are down. After an error, it returns those with offsets, without leaders.
func partitionsOf(ctx context.Context, a *admin.Client, g *admin.Group) (partitions []*admin.Partition, err error) {
	if len(g.Commits) == 0 {
		return nil, nil
	}
	m, err := a.Metadata(ctx, g.Topics())
	if err != nil {
		for _, c := range g.Commits {
			partitions = append(partitions, &admin.Partition{Topic: c.Topic, ID: c.Partition, Leader: -1})
		}
		return partitions, err
	}
	for _, t := range m.Topics {
		partitions = append(partitions, t.Partitions...)
	}
	return partitions, nil
}
