package copier

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/mirror"
	"blumfeld/protocol/batch"
)

// A source removes tombstones and markers after delete.retention.ms, and tells no consumer. If the copy has the older records, it would keep a
// deleted key, or commit an aborted record with the producer's next transaction. So a copy that has been behind for so long takes only batches of
// which nothing is missing.

const policyLasts = 10 * time.Second

// policy is how the source cleans a topic.
type policy struct {
	compacts    bool
	retentionMs int64
	asked       time.Time
	err         error
}

func isWhole(b batch.Batch) bool { return int64(b.Count()) == int64(b.LastOffsetDelta())+1 }

// hasHoles reports whether an offset from `next` on has no record.
func hasHoles(run []byte, next int64) bool {
	for len(run) > 0 {
		b, rest, err := batch.Next(run)
		if err != nil || b.BaseOffset() > next || !isWhole(b) {
			return true
		}
		run, next = rest, b.LastOffset()+1
	}
	return false
}

// checkPurges returns an error if the holes in an answer can be purges.
func (n *lane) checkPurges(ctx context.Context, c *cursor) error {
	behind := time.Now().UnixMilli() - c.known().fresh.at
	p := n.policyOf(ctx, c)
	c.learn(func(k *knowledge) { k.compacts = p.compacts })
	if p.err == nil && p.compacts && behind > p.retentionMs {
		return stop(mirror.Purged, "the copy was behind for longer than the source's delete.retention.ms, %d, and records after offset %d are gone", p.retentionMs, c.next-1)
	}
	return p.err
}

// policyOf asks the source itself, because the configuration here can be older or changed.
func (n *lane) policyOf(ctx context.Context, c *cursor) policy {
	topic := c.p.Topic()
	if p := n.policies[topic]; time.Since(p.asked) < policyLasts {
		return p
	}
	r := kmsg.NewPtrDescribeConfigsRequest()
	r.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{"cleanup.policy", "delete.retention.ms"}},
	}
	out, err := n.ask(ctx, r)
	if err != nil {
		return policy{err: fmt.Errorf("the source's configuration is unknown: %w", err)}
	}
	own := c.p.Log().Config()
	p := policy{compacts: own.Compact, retentionMs: own.DeleteRetentionMs, asked: time.Now()}
	for _, resource := range out.(*kmsg.DescribeConfigsResponse).Resources {
		if resource.ErrorCode != 0 && resource.ErrorCode != kerr.TopicAuthorizationFailed.Code {
			return policy{err: refusal(resource.ErrorCode)}
		}
		for _, config := range resource.Configs {
			switch {
			case config.Value == nil:
			case config.Name == "cleanup.policy":
				p.compacts = strings.Contains(*config.Value, "compact")
			case config.Name == "delete.retention.ms":
				p.retentionMs, _ = strconv.ParseInt(strings.TrimSpace(*config.Value), 10, 64)
			}
		}
	}
	n.policies[topic] = p
	return p
}
