package admin

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Subscriptions returns the names of the subscriptions to client metrics, sorted.
func (c *Client) Subscriptions(ctx context.Context) (names []string, err error) {
	in := kmsg.NewPtrListConfigResourcesRequest()
	in.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeClientMetrics)}
	out, err := in.RequestWith(ctx, c.kafka)
	if err != nil {
		return nil, err
	}
	for _, r := range out.ConfigResources {
		names = append(names, r.Name)
	}
	slices.Sort(names)
	return names, refused(out.ErrorCode, nil)
}
