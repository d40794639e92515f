package api

import (
	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
)

// checkQueueSettings rejects the queue settings of a group while the cluster may have nodes that predate Format7. As a
// partition leader, such a node would deliver records early and out of order.
func checkQueueSettings(image *metadata.Image, configs map[string]string) error {
	keys := config.QueueKeysIn(configs)
	if len(keys) == 0 || image.Format() >= metadata.Format7 {
		return nil
	}
	return config.Error(keys[0] + " cannot be set until all nodes are upgraded, because older brokers would ignore it.")
}
