package survey

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/internal/kafka/rpc"
)

// Tier returns what the bucket has of each partition of a topic. It is nil if the topic is not tiered, or if no leader tells it.
func Tier(ctx context.Context, a *admin.Client, t *admin.Topic) *rpc.TierOfTopic {
	i := slices.IndexFunc(t.Partitions, func(p *admin.Partition) bool { return p.Leader >= 0 && p.End >= 0 }) // it has just answered
	if i < 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var out rpc.TierOfTopic
	send := func(in kmsg.Request) (kmsg.Response, error) {
		return admin.Ask[kmsg.Response](ctx, a, t.Partitions[i].Leader, in)
	}
	if _, err := rpc.New(rpc.DescribeTier, 0, nil, []byte(t.Name)).Do(send, &out); err != nil || len(out.Partitions) != len(t.Partitions) {
		return nil
	}
	return &out
}
