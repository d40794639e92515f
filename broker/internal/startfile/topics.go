package startfile

import (
	"cmp"
	"maps"
	"slices"

	"blumfeld/broker/config"
	"blumfeld/internal/clusterfile"
)

// WithTopics returns topics, followed by the other topics of file as a single node creates them.
func WithTopics(topics []config.NewTopic, file *clusterfile.File) []config.NewTopic {
	all := slices.Clone(topics)
	for _, t := range file.Topics {
		if slices.ContainsFunc(topics, func(given config.NewTopic) bool { return given.Name == t.Name }) {
			continue
		}
		const brokerDefault = -1
		all = append(all, config.NewTopic{
			Name:              t.Name,
			Partitions:        cmp.Or(t.Partitions, brokerDefault),
			ReplicationFactor: cmp.Or(min(t.Replicas, 1), brokerDefault),
			Configs:           maps.Clone(t.Config),
		})
	}
	return all
}
