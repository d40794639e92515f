package api

import (
	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
)

// These are the rules of tiered storage that depend on the metadata.

func checkTierOfTopic(v config.Values, image *metadata.Image, name string, configs map[string]string) error {
	t, exists := image.Topic(name)
	was, is := exists && config.TopicRemoteStorageEnable.Of(v, t.Configs), config.TopicRemoteStorageEnable.Of(v, configs)
	switch {
	case was && !is && !config.TopicRemoteLogDeleteOnDisable.Of(v, configs):
		return config.Error("It is invalid to disable remote storage without deleting remote data. " +
			"If you want to keep the remote data and turn to read only, please set `remote.storage.enable=true,remote.log.copy.disable=true`. " +
			"If you want to disable remote storage and delete all remote data, please set `remote.storage.enable=false,remote.log.delete.on.disable=true`.")
	case is && (metadata.IsInternalTopic(name) || name == metadata.SchemasTopic): // Deviation: Kafka accepts and ignores it
		return config.Error(name + " cannot have remote storage, because the brokers need all its records on their disks.")
	case (is || config.TopicTierUploadMs.Override(configs) != "") && image.Format() < metadata.Format5:
		return config.Error("Tiered storage cannot be used before all nodes of the cluster are updated, because older brokers would lose its records.")
	}
	return nil
}

// checkTierDefaults refuses new settings of brokers by which a tiered topic would inherit compaction.
//
// Deviation: Kafka accepts them, and stops tiering the topic.
func checkTierDefaults(v config.Values, nodeID int32, image *metadata.Image, perBroker bool, configs map[string]string) error {
	before, after := v.With(nil, image.BrokerConfigs("")), v.With(nil, configs)
	if perBroker {
		before, after = EffectiveConfig(v, nodeID, image), v.With(configs, image.BrokerConfigs(""))
	}
	if before.Topic(nil).Compact || !after.Topic(nil).Compact {
		return nil
	}
	for t := range image.Topics() {
		if c := after.Topic(t.Configs); c.RemoteStorage && c.Compact { // the caller may have no right to know its name
			return config.Error("A topic with remote storage would be compacted. First set cleanup.policy=delete for each such topic.")
		}
	}
	return nil
}
