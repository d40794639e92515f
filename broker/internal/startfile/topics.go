package startfile

import (
	"cmp"
	"maps"
	"slices"

	"blumfeld/broker/config"
	"blumfeld/internal/clusterfile"
)

// WithTopics returns topics, followed by the other topics of file as a single node creates them.
// defaultReplicas is default.replication.factor.
func WithTopics(topics []config.NewTopic, file *clusterfile.File, defaultReplicas int) []config.NewTopic {
	all := slices.Clone(topics)
	for _, t := range file.Topics {
		if slices.ContainsFunc(topics, func(given config.NewTopic) bool { return given.Name == t.Name }) {
			continue
		}
		const brokerDefault = -1
		replicas := int16(brokerDefault) // unlike an explicit 1, it grows with the cluster
		if t.Replicas == 1 || defaultReplicas > 1 {
			replicas = 1
		}
		all = append(all, config.NewTopic{
			Name:              t.Name,
			Partitions:        cmp.Or(t.Partitions, brokerDefault),
			ReplicationFactor: replicas,
			Configs:           maps.Clone(t.Config),
		})
	}
	return all
}
