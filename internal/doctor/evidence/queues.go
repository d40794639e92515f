package evidence

import (
	"slices"

	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
	"blumfeld/internal/doctor"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/queue"
	"blumfeld/internal/queue/queuestatus"
	"blumfeld/security/acl"
)

// maxQueues bounds the queue partitions in a report.
const maxQueues = 2000

// Queues is a Reporter's access to the share groups with queue settings.
type Queues struct {
	Statuses func() []queue.Status // of the partitions that this broker leads
	Settings func(group string) (rules queue.Rules, maxDeliveries int)
	// RetentionMs returns a negative value for a topic whose records do not expire.
	RetentionMs func(*metadata.Topic) int64
}

func (p Reporter) addQueues(r *doctor.Report, rights rpc.Rights) {
	if p.Queues == nil {
		return
	}
	all := slices.DeleteFunc(p.Queues.Statuses(), func(s queue.Status) bool {
		return !rights.May(acl.Describe, acl.Group(s.Group)) || !rights.May(acl.Describe, acl.Topic(s.Topic))
	})
	for _, s := range all[:min(len(all), maxQueues)] {
		rules, _ := p.Queues.Settings(s.Group)
		r.Queues = append(r.Queues, queuestatus.Assess(s, rules))
	}
	r.SkippedQueues = len(all) - len(r.Queues)
	r.LeaseExpired = !p.Set.Current()
}

// queueSettings returns nil for a group without queue settings.
func (p Reporter) queueSettings(g group.Summary, rights rpc.Rights) *doctor.QueueSettings {
	if p.Queues == nil {
		return nil
	}
	rules, maxDeliveries := p.Queues.Settings(g.Group)
	if !rules.Enabled() {
		return nil
	}
	visible := rights.May(acl.DescribeConfigs, acl.Group(g.Group))
	s := &doctor.QueueSettings{Config: queuestatus.NewConfig(rules, visible)}
	if s.Hidden() {
		return s
	}
	s.MaxDeliveries = maxDeliveries
	s.RetentionMs = make(map[string]int64)
	image := p.Set.Image()
	for id := range g.Shares {
		t, ok := image.TopicByID(id)
		if !ok || !rights.May(acl.Describe, acl.Topic(t.Name)) {
			continue
		}
		if !rights.May(acl.DescribeConfigs, acl.Topic(t.Name)) {
			s.HiddenTopics = true
			continue
		}
		if ms := p.Queues.RetentionMs(t); ms >= 0 {
			s.RetentionMs[t.Name] = ms
		}
	}
	return s
}
