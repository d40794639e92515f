package controller

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// minInsyncReplicas is the configuration key that determines the eligible leader replicas (ELR, KIP-966), which can be
// elected when the ISR is empty. While the ELR feature is enabled, all brokers use the same value: the topic's, or else
// the cluster default, which must exist (see Kafka's ConfigurationControlManager).
//
// While the feature is disabled, each broker can have its own static or dynamic value, and elections assume the lowest
// of these values. The partition state records the value used to compute its ELR, and the leader must honor that value
// (see metadata.PartitionState.MinInsync).
const minInsyncReplicas = "min.insync.replicas"

// uncleanLeaderElection is the configuration key that allows electing a leader that may be missing committed records.
const uncleanLeaderElection = "unclean.leader.election.enable"

// writeDefaultMinInsync writes the cluster default for min.insync.replicas if there is none. If several controllers
// race, the first write wins.
func (c *Controller) writeDefaultMinInsync(ctx context.Context, img *metadata.Image) (wrote bool, err error) {
	r := metadata.ConfigResource{Type: metadata.ResourceBroker, Name: ""}
	current, revision := img.Configs(r)
	_, exists := current[minInsyncReplicas]
	if exists || c.opts.MinInsyncReplicas == 0 || c.opts.OnlyBroker || !elrEnabled(img) {
		return false, nil
	}
	configs := map[string]string{minInsyncReplicas: strconv.Itoa(int(c.opts.MinInsyncReplicas))}
	maps.Copy(configs, current)
	key, _ := metadata.NamedConfigKey(r)
	conds := []store.Cond{store.IfRevision(key, revision)}
	ops := []store.Op{store.Put(key, metadata.EncodeConfigs(configs))}
	if _, _, err := c.store.Txn(ctx, conds, ops); err != nil {
		return false, fmt.Errorf("cannot write %s: %w", minInsyncReplicas, err)
	}
	return true, nil
}

func elrEnabled(img *metadata.Image) bool { return img.FeatureLevel(EligibleLeaderReplicasVersion) > 0 }

// planClusterMinInsync adds to ch the writes that enabling ELR requires. As in Kafka, it sets a cluster default for
// min.insync.replicas and removes all per-broker values.
func (c *Controller) planClusterMinInsync(img *metadata.Image, ch *change) error {
	names := img.ConfigResources(metadata.ResourceBroker)
	if !slices.Contains(names, "") {
		names = append(names, "")
	}
	for _, name := range names {
		r := metadata.ConfigResource{Type: metadata.ResourceBroker, Name: name}
		current, revision := img.Configs(r)
		configs := make(map[string]string)
		if name == "" && c.opts.MinInsyncReplicas > 0 {
			configs[minInsyncReplicas] = strconv.Itoa(int(c.opts.MinInsyncReplicas))
		}
		maps.Copy(configs, current)
		if name != "" {
			delete(configs, minInsyncReplicas)
		}
		if maps.Equal(configs, current) {
			continue
		}
		write, err := planConfigWrite(img, r, configs, revision)
		if err != nil {
			return err
		}
		ch.conds = append(ch.conds, write.conds...)
		ch.ops = append(ch.ops, write.ops...)
	}
	return nil
}

// disableELR is the advice for a change that Kafka 3 accepts.
//
// Deviation: Kafka's messages have no advice.
const disableELR = "To disable ELR, downgrade the feature " + EligibleLeaderReplicasVersion + " to 0, " +
	"or create the cluster with blumfeld.kafka.defaults=3."

// checkMinInsync rejects removing the cluster default for min.insync.replicas, or altering it for a single broker,
// while ELR is enabled. configs is the resource's new configuration.
func (c *Controller) checkMinInsync(img *metadata.Image, ch ConfigChange, configs map[string]string) error {
	if c.opts.MinInsyncReplicas == 0 || ch.Resource.Type != metadata.ResourceBroker || !elrEnabled(img) {
		return nil
	}
	if ch.Resource.Name == "" {
		if _, ok := configs[minInsyncReplicas]; !ok {
			return reject(kerr.InvalidConfig,
				"Cluster-level %s cannot be removed while ELR is enabled. %s", minInsyncReplicas, disableELR)
		}
		return nil
	}
	for _, op := range ch.Ops {
		if op.Key == minInsyncReplicas {
			return reject(kerr.InvalidConfig,
				"Broker-level %s cannot be altered while ELR is enabled. %s", minInsyncReplicas, disableELR)
		}
	}
	return nil
}

// minInsync returns a topic's effective min.insync.replicas. If brokers have different values, it returns the lowest,
// so that the ELR never blocks a leader whose own minimum is met.
func minInsync(img *metadata.Image, t *metadata.Topic) int32 {
	if value, ok := t.Configs[minInsyncReplicas]; ok {
		return parseMinInsync(value)
	}
	clusterDefault, hasDefault := img.BrokerConfigs("")[minInsyncReplicas]
	if (hasDefault && elrEnabled(img)) || len(img.Brokers()) == 0 {
		return parseMinInsync(clusterDefault)
	}
	lowest := int32(math.MaxInt32)
	for _, b := range img.Brokers() {
		if own, ok := img.BrokerConfigs(strconv.Itoa(int(b.ID)))[minInsyncReplicas]; ok {
			lowest = min(lowest, parseMinInsync(own))
		} else if hasDefault {
			lowest = min(lowest, parseMinInsync(clusterDefault))
		} else {
			n, _ := img.Node(b.ID)
			static := max(n.MinInsync, 1) // MinInsync is 0 if unknown
			lowest = min(lowest, static)
		}
	}
	return lowest
}

func parseMinInsync(value string) int32 {
	n, err := strconv.ParseInt(value, 10, 32)
	if err != nil {
		return 1 // Kafka's default
	}
	return int32(max(n, 1))
}

// uncleanElectionEnabled returns a topic's effective unclean.leader.election.enable. In order of precedence, it uses
// the topic's value, the active controller's dynamic value, the cluster default and the static value.
func uncleanElectionEnabled(img *metadata.Image, t *metadata.Topic, active int32, static bool) bool {
	value, ok := t.Configs[uncleanLeaderElection]
	if !ok {
		value, ok = img.BrokerConfigs(strconv.Itoa(int(active)))[uncleanLeaderElection]
	}
	if !ok {
		value, ok = img.BrokerConfigs("")[uncleanLeaderElection]
	}
	if !ok {
		return static
	}
	return value == "true"
}
