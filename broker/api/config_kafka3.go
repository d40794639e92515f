package api

import (
	"maps"
	"slices"

	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
)

// checkKafka3Settings rejects a new setting that only Kafka 3 accepts while the cluster may have nodes that predate
// Format7. Such a node would ignore the setting, and could reject every later change to the resource.
func checkKafka3Settings(image *metadata.Image, r metadata.ConfigResource, configs map[string]string) error {
	if image.Format() >= metadata.Format7 {
		return nil
	}
	var defs *config.Defs
	switch r.Type {
	case metadata.ResourceTopic:
		defs = config.TopicDefs()
	case metadata.ResourceBroker:
		defs = config.BrokerDefs()
	default:
		return nil
	}
	current, _ := image.Configs(r)
	for _, key := range slices.Sorted(maps.Keys(configs)) {
		old, had := current[key]
		unchanged := had && old == configs[key]
		if !unchanged && defs.OnlyInKafka3(key, configs[key]) {
			return config.Error(key + " cannot be set to this value until all nodes are upgraded, " +
				"because older brokers would ignore it.")
		}
	}
	return nil
}
