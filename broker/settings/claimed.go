package settings

import (
	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
)

// ClaimedTopic returns the configuration of a topic that a broker adds to rebuilt metadata. The real one is lost, so nothing may expire.
func ClaimedTopic(v config.Values, name string) map[string]string {
	if spec, internal := api.InternalTopic(v, name); internal {
		return spec.Configs
	}
	if name == metadata.SchemasTopic {
		return map[string]string{
			config.TopicCleanupPolicy.Name(): "compact", config.TopicFlushMessages.Name(): "1", config.TopicUncleanLeaderElectionEnable.Name(): "false",
		}
	}
	return map[string]string{config.TopicCleanupPolicy.Name(): "delete", config.TopicRetentionMs.Name(): "-1", config.TopicRetentionBytes.Name(): "-1"}
}
