package copier

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/mirror"
)

const policyLasts = 10 * time.Second

// policy is how the source cleans a topic.
type policy struct {
	compacts, deletes                              bool
	deleteRetentionMs, retentionMs, retentionBytes int64
	asked                                          time.Time
	err                                            error
}

// policyOf asks the source itself, because the configuration here can be older or changed. It stands in for what the source does not show.
func (n *lane) policyOf(ctx context.Context, c *cursor) policy {
	topic := c.p.Topic()
	if p := n.policies[topic]; time.Since(p.asked) < policyLasts {
		return p
	}
	r := kmsg.NewPtrDescribeConfigsRequest()
	r.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
		ConfigNames: []string{"cleanup.policy", "delete.retention.ms", "retention.ms", "retention.bytes"},
	}}
	out, err := n.ask(ctx, r)
	if mirror.Refused(err) {
		out = new(kmsg.DescribeConfigsResponse)
	} else if err != nil {
		return policy{err: fmt.Errorf("the source's configuration is unknown: %w", err)}
	}
	own := c.p.Log().Config()
	p := policy{own.Compact, own.Delete, own.DeleteRetentionMs, own.RetentionMs, own.RetentionBytes, time.Now(), nil}
	numbers := map[string]*int64{"delete.retention.ms": &p.deleteRetentionMs, "retention.ms": &p.retentionMs, "retention.bytes": &p.retentionBytes}
	for _, resource := range out.(*kmsg.DescribeConfigsResponse).Resources {
		if err := refusal(resource.ErrorCode); err != nil && !mirror.Refused(err) {
			return policy{err: err}
		}
		for _, config := range resource.Configs {
			switch {
			case config.Value == nil:
			case config.Name == "cleanup.policy":
				p.compacts, p.deletes = strings.Contains(*config.Value, "compact"), strings.Contains(*config.Value, "delete")
			case numbers[config.Name] != nil:
				if v, err := strconv.ParseInt(strings.TrimSpace(*config.Value), 10, 64); err == nil {
					*numbers[config.Name] = v
				}
			}
		}
	}
	n.policies[topic] = p
	return p
}
