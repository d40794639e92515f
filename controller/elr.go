package controller

import (
	"context"
	"fmt"
	"maps"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// minInsyncReplicas is one of the two configuration keys that the controller reads. Eligible leader replicas (KIP-966) are the
// replicas that can lead when the ISR is empty. min.insync.replicas decides which replicas are eligible. So all brokers must
// see the same value: the topic's own value, or else the cluster's default. The cluster's default always exists (see Kafka's
// ConfigurationControlManager).
//
// Kafka requires the cluster's default if the feature eligible.leader.replicas.version has level 1, as in a new cluster. In this
// program, the rules of KIP-966 always apply. So it always requires the default.
const minInsyncReplicas = "min.insync.replicas"

// uncleanLeaderElection allows the active controller to elect a leader that may lack committed records.
const uncleanLeaderElection = "unclean.leader.election.enable"

// defaultMinInsync writes the cluster's default of min.insync.replicas if there is none. If another controller writes a
// default first, its value stays.
func (c *Controller) defaultMinInsync(ctx context.Context, img *metadata.Image) (wrote bool, err error) {
	r := metadata.ConfigResource{Type: metadata.ResourceBroker, Name: ""}
	current, revision := img.Configs(r)
	if _, ok := current[minInsyncReplicas]; ok || c.opts.MinInsyncReplicas == 0 || c.opts.OnlyBroker {
		return false, nil
	}
	configs := map[string]string{minInsyncReplicas: strconv.Itoa(int(c.opts.MinInsyncReplicas))}
	maps.Copy(configs, current)
	key, _ := metadata.NamedConfigKey(r)
	if _, _, err = c.store.Txn(ctx, []store.Cond{store.IfRevision(key, revision)}, []store.Op{store.Put(key, metadata.EncodeConfigs(configs))}); err != nil {
		return false, fmt.Errorf("write %s: %w", minInsyncReplicas, err)
	}
	return true, nil
}

// checkMinInsync returns an error if a change removes the cluster's default of min.insync.replicas, or changes this value for
// a single broker. `configs` is the new configuration of the resource.
func (c *Controller) checkMinInsync(ch ConfigChange, configs map[string]string) error {
	if c.opts.MinInsyncReplicas == 0 || ch.Resource.Type != metadata.ResourceBroker {
		return nil
	}
	if ch.Resource.Name == "" {
		if _, ok := configs[minInsyncReplicas]; !ok {
			return refuse(kerr.InvalidConfig, "Cluster-level %s cannot be removed while ELR is enabled.", minInsyncReplicas)
		}
		return nil
	}
	for _, op := range ch.Ops {
		if op.Key == minInsyncReplicas {
			return refuse(kerr.InvalidConfig, "Broker-level %s cannot be altered while ELR is enabled.", minInsyncReplicas)
		}
	}
	return nil
}

// minInsync returns min.insync.replicas of a topic.
func minInsync(img *metadata.Image, t *metadata.Topic) int32 {
	value, ok := t.Configs[minInsyncReplicas]
	if !ok {
		value = img.BrokerConfigs("")[minInsyncReplicas]
	}
	n, err := strconv.ParseInt(value, 10, 32)
	if err != nil {
		return 1 // Kafka's default
	}
	return int32(max(n, 1))
}

// uncleanElection returns unclean.leader.election.enable of a topic. `usual` is the static value. It applies if neither the
// topic, the active controller nor the cluster has a dynamic value.
func uncleanElection(img *metadata.Image, t *metadata.Topic, active int32, usual bool) bool {
	value, ok := t.Configs[uncleanLeaderElection]
	if !ok {
		value, ok = img.BrokerConfigs(strconv.Itoa(int(active)))[uncleanLeaderElection]
	}
	if !ok {
		value, ok = img.BrokerConfigs("")[uncleanLeaderElection]
	}
	if !ok {
		return usual
	}
	return value == "true"
}
