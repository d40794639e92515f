package offsets

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/internal/mirror"
	"blumfeld/protocol"
)

// fetchQueues reads the queue settings of share groups. They only feed warnings, so a failure does not stop the mirror.
func (v *view) fetchQueues(ctx context.Context, names []string) {
	if len(names) == 0 || v.lacksQueues(ctx) {
		return
	}
	for some := range slices.Chunk(names, groupsAtOnce) {
		in := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range some {
			in.Resources = append(in.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: name,
			})
			if _, known := v.queues[name]; !known {
				v.queues[name] = mirror.Queue{Unknown: true}
			}
		}
		out, err := in.RequestWith(ctx, v.Source)
		if err != nil {
			continue
		}
		for _, r := range out.Resources {
			if r.ErrorCode == 0 && slices.Contains(some, r.ResourceName) {
				v.queues[r.ResourceName] = queueOf(r.Configs)
			}
		}
	}
}

// lacksQueues reports whether the source is known not to be Blumfeld. The mirror then needs no permission for the
// configurations of its groups.
func (v *view) lacksQueues(ctx context.Context) bool {
	in := kmsg.NewPtrDescribeClusterRequest()
	protocol.AskRelease(in)
	out, err := in.RequestWith(ctx, v.Source)
	if err != nil {
		return mirror.Refused(err)
	}
	return protocol.ReleaseIn(out) == ""
}

// queueOf returns the queue settings in a group's configuration.
func queueOf(configs []kmsg.DescribeConfigsResponseResourceConfig) (q mirror.Queue) {
	all := make(map[string]string, len(configs))
	for _, c := range configs {
		if c.Value != nil {
			all[c.Name] = *c.Value
		}
	}
	for _, key := range config.QueueKeysIn(all) {
		def, _ := config.GroupDefs().Lookup(key)
		value, err := def.Parse(all[key])
		if err != nil {
			return mirror.Queue{Unknown: true}
		}
		if q.Settings == nil {
			q.Settings = make(map[string]string)
		}
		q.Settings[key] = value
	}
	return q
}
