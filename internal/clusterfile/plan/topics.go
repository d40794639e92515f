package plan

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/broker/config"
	"blumfeld/internal/clusterfile"
	"blumfeld/internal/retention"
)

func (p *planner) planTopics() {
	declared := make(map[string]bool)
	var unreplicated, awaitingBrokers []string
	for _, want := range p.file.Topics {
		declared[want.Name] = true
		have, exists := p.state.Topics[want.Name]
		if p.state.Brokers == 1 && !p.StrictReplicas && want.Replicas > 1 {
			want.Replicas = p.replicasOnOneBroker()
			if !exists {
				unreplicated = append(unreplicated, want.Name)
			}
		}
		if !exists {
			p.createTopic(want)
			p.seedTopic(want, len(want.Records))
			continue
		}
		// A topic that was created on a single broker gains replicas only when a third broker joins.
		if have.Replicas == 1 && p.state.Brokers == 2 && want.Replicas > 2 {
			want.Replicas = 1
			awaitingBrokers = append(awaitingBrokers, want.Name)
		}
		if !p.CreateOnly {
			p.updateTopic(want, have)
		}
		if !have.Mirrored {
			p.seedTopic(want, have.MissingRecords)
		}
	}
	if len(unreplicated) > 0 && !p.CreateOnly {
		p.plan.Warnf("the cluster has one broker, so these topics get one replica: %s", someOf(unreplicated))
	}
	if len(awaitingBrokers) > 0 && !p.CreateOnly {
		p.plan.Warnf("two brokers are too few for the replicas in the file, so these topics keep one replica: %s",
			someOf(awaitingBrokers))
	}

	if !p.Prune || len(declared) == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(p.state.Topics)) {
		if !declared[name] {
			p.pruneTopic(p.state.Topics[name])
		}
	}
}

// replicasOnOneBroker prefers the broker's default, because a cluster that grows adds replicas only to such topics.
func (p *planner) replicasOnOneBroker() int16 {
	if p.state.DefaultReplicasFit {
		return 0
	}
	return 1
}

func (p *planner) createTopic(want clusterfile.Topic) {
	var fields []Field
	if want.Partitions > 0 {
		fields = append(fields, newField("partitions", want.Partitions))
	}
	if want.Replicas > 0 {
		fields = append(fields, newField("replicas", want.Replicas))
	}
	for _, key := range slices.Sorted(maps.Keys(want.Config)) {
		fields = append(fields, newField(key, want.Config[key]))
	}
	p.add(Change{Action: Create, Kind: "topic", Name: want.Name, Fields: fields})
	p.plan.Steps.CreateTopics = append(p.plan.Steps.CreateTopics, want)
}

func (p *planner) seedTopic(want clusterfile.Topic, missing int) {
	if missing > 0 {
		p.add(Change{Action: Seed, Kind: "topic", Name: want.Name, Fields: []Field{newField("records", missing)}})
		p.plan.Steps.Seeds = append(p.plan.Steps.Seeds, want)
	}
}

func (p *planner) checkReplicas(want clusterfile.Topic, have *Topic) {
	if want.Replicas <= 0 || int(want.Replicas) == have.Replicas {
		return
	}
	const mismatch = "topic %s has a replication factor of %d, not %d"
	if int(want.Replicas) > p.state.Brokers {
		p.rejectf(want.Position, mismatch+", and only %d brokers are available; correct the file, or start more "+
			"brokers", want.Name, have.Replicas, want.Replicas, p.state.Brokers)
		return
	}
	p.rejectf(want.Position, mismatch+"; correct the file, or reassign its partitions with blumfeld cluster move",
		want.Name, have.Replicas, want.Replicas)
}

func (p *planner) updateTopic(want clusterfile.Topic, have *Topic) {
	p.checkReplicas(want, have)

	var fields []Field
	switch partitions := int32(len(have.Partitions)); {
	case want.Partitions > partitions:
		fields = append(fields, changedField("partitions", partitions, want.Partitions))
		p.plan.Steps.GrowTopics = append(p.plan.Steps.GrowTopics, want)
	case want.Partitions > 0 && want.Partitions < partitions:
		p.rejectf(want.Position, "topic %s has %d partitions, not %d, and partitions cannot be removed",
			want.Name, partitions, want.Partitions)
	}

	// A mirror copies the overrides of its source, so removing them would never converge.
	changes := diffConfig(config.TopicDefs(), want.Config, have.Settings, p.Prune && !have.Mirrored)
	fields = append(fields, p.configure(want.Position, kmsg.ConfigResourceTypeTopic, want.Name, changes)...)
	if len(fields) > 0 {
		deletes := len(retention.Shortening(have.Settings, changes)) > 0
		p.add(Change{Action: Update, Kind: "topic", Name: want.Name, Fields: fields, DeletesRecords: deletes})
	}
}

func (p *planner) pruneTopic(t *Topic) {
	if t.Internal || clusterfile.IsInternalTopic(t.Name) {
		return
	}
	if reason := reasonToKeep(t); reason != "" {
		p.keep("topic", t.Name, reason)
		return
	}
	p.add(Change{Action: Delete, Kind: "topic", Name: t.Name, DeletesRecords: true})
	p.plan.Steps.DeleteTopics = append(p.plan.Steps.DeleteTopics, t.Topic)
}

// reasonToKeep recognizes the topics that other software creates for itself, which nobody would list in a file. Only
// their names identify most of them, so it errs on the side of keeping.
func reasonToKeep(t *Topic) string {
	name := strings.ToLower(t.Name)
	endsWith := func(suffixes ...string) bool {
		return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
	}
	isConnectState := endsWith("config", "configs", "offset", "offsets", "status", "statuses", "storage")
	switch {
	case t.Mirrored:
		return "it is mirrored"
	case strings.HasPrefix(name, "_"):
		return "a leading underscore marks an internal topic"
	case endsWith("-changelog", "-repartition", "-subscription-registration-topic", "-subscription-response-topic"):
		return "it may belong to Kafka Streams"
	case isConnectState && t.Settings.HasPolicy("compact"):
		return "it may belong to Kafka Connect"
	case name == "heartbeats" || endsWith(".heartbeats", ".internal"):
		return "it may belong to MirrorMaker"
	}
	return ""
}

// ReplicationFactor returns the value for Topic.Replicas. moves maps partitions to their target replicas.
func ReplicationFactor(t *admin.Topic, moves map[admin.Place][]int32) int {
	lowest := 0
	for i, partition := range t.Partitions {
		replicas, moving := moves[partition.Place()]
		if !moving {
			replicas = partition.Replicas
		}
		if i == 0 || len(replicas) < lowest {
			lowest = len(replicas)
		}
	}
	return lowest
}
