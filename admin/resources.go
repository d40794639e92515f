package admin

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file reads and changes the configuration of any kind of resource. kadm knows only topics and brokers.

// Resource is something with a configuration. A broker without a name stands for the defaults of all brokers.
type Resource struct {
	Type kmsg.ConfigResourceType
	Name string
}

// Property is a key of a resource with its value and its source.
type Property = kmsg.DescribeConfigsResponseResourceConfig

// Operation sets, deletes or extends the value of a key.
type Operation = kmsg.IncrementalAlterConfigsRequestResourceConfig

// The keys of the moves that a cluster of Blumfeld makes by itself.
const (
	balanceKey = "blumfeld.balance.enable"
	drainKey   = "blumfeld.drain.brokers"
)

// IsUnlisted reports whether a key of brokers is valid although Properties has it only while it is set.
func IsUnlisted(key string) bool {
	return key == leaderRate || key == followerRate || key == dirRate || strings.HasPrefix(key, "listener.name.") ||
		slices.Contains([]string{balanceKey, drainKey, "blumfeld.balance.bytes.per.second", "blumfeld.repair.after.ms"}, key)
}

// Properties returns the configuration of a resource, sorted.
func (c *Client) Properties(ctx context.Context, r Resource) ([]Property, error) {
	out, err := describeRequest([]Resource{r}, nil).RequestWith(ctx, c.kafka)
	if err != nil {
		return nil, err
	}
	var found []Property
	for _, r := range out.Resources {
		found, err = r.Configs, refused(r.ErrorCode, r.ErrorMessage)
	}
	slices.SortFunc(found, func(a, b Property) int { return cmp.Compare(a.Name, b.Name) })
	return found, err
}

// describeRequest asks for some keys; nil means all.
func describeRequest(resources []Resource, keys []string) *kmsg.DescribeConfigsRequest {
	in := kmsg.NewPtrDescribeConfigsRequest()
	for _, r := range resources {
		in.Resources = append(in.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: r.Type, ResourceName: r.Name, ConfigNames: keys})
	}
	return in
}

// topicValues returns the values of some keys, by topic and key. A topic that was deleted meanwhile has none.
func (c *Client) topicValues(ctx context.Context, topics []string, keys ...string) (map[string]map[string]string, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	var resources []Resource
	for _, name := range topics {
		resources = append(resources, Resource{kmsg.ConfigResourceTypeTopic, name})
	}
	out, err := c.askHome(ctx, describeRequest(resources, keys))
	if err != nil {
		return nil, err
	}
	values := make(map[string]map[string]string)
	for _, r := range out.(*kmsg.DescribeConfigsResponse).Resources {
		if r.ErrorCode != 0 && r.ErrorCode != kerr.UnknownTopicOrPartition.Code {
			return nil, refused(r.ErrorCode, r.ErrorMessage)
		}
		values[r.ResourceName] = make(map[string]string)
		for _, p := range r.Configs {
			values[r.ResourceName][p.Name] = text(p.Value)
		}
	}
	return values, nil
}

// Configure changes resources, each with all of its operations or none. It returns the first refusal.
func (c *Client) Configure(ctx context.Context, edits map[Resource][]Operation) error {
	if len(edits) == 0 {
		return nil
	}
	in := kmsg.NewPtrIncrementalAlterConfigsRequest()
	for r, list := range edits {
		in.Resources = append(in.Resources, kmsg.IncrementalAlterConfigsRequestResource{ResourceType: r.Type, ResourceName: r.Name, Configs: list})
	}
	out, err := in.RequestWith(ctx, c.kafka)
	if err != nil {
		return err
	}
	for _, r := range out.Resources {
		err = cmp.Or(err, refused(r.ErrorCode, r.ErrorMessage))
	}
	return err
}
