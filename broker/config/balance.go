package config

import (
	"maps"
	"slices"
	"time"
)

// Balance has the settings of the moves that a cluster makes by itself.
type Balance struct {
	Automatic   bool
	RepairAfter time.Duration
}

// Balance returns these settings. `cluster` has the dynamic settings of all brokers, and `joined` says whether the cluster was made with
// --join. The static values of the active controller's node apply.
func (v Values) Balance(cluster map[string]string, joined bool) Balance {
	v = v.With(nil, cluster)
	automatic, set := BalanceEnable.Lookup(v)
	return Balance{Automatic: automatic || !set && joined, RepairAfter: Millis(RepairAfterMs.Of(v))}
}

// checkOnlyForCluster returns an error if the settings of one broker have a key that only the controller reads.
func checkOnlyForCluster(broker map[string]string) error {
	for _, key := range []string{BalanceEnable.Name(), RepairAfterMs.Name(), DrainBrokers.Name()} {
		if _, ok := broker[key]; ok {
			return errorf("%s can only be set cluster-wide", key)
		}
	}
	return nil
}

// IsSet reports whether the user has given the key a value, even if this is the default.
func (k BrokerKey[T]) IsSet(v Values) bool { return v.isSet(k.def) }

func (v Values) isSet(d *Def) bool {
	for _, l := range v.layers() {
		if _, ok := l.values[d.Name]; ok && (l.source != SourceStatic || !v.implied[d.Name]) {
			return true
		}
	}
	return false
}

// AsJoined returns v with the defaults of a cluster that was made with --join, for DescribeConfigs. `factor` is its default replication factor.
func (v Values) AsJoined(factor string) Values {
	static := map[string]string{BalanceEnable.Name(): "true"}
	maps.Copy(static, v.static)
	for _, key := range []string{DefaultReplicationFactor.Name(), OffsetsTopicReplicationFactor.Name(),
		TransactionStateLogReplicationFactor.Name(), ShareCoordinatorStateTopicReplicationFactor.Name()} {
		if _, ok := static[key]; !ok || v.implied[key] {
			static[key] = factor
		}
	}
	v.static, v.joined = static, true
	return v
}

// Cordoned reports whether a log directory takes no new replicas (KIP-1066).
func (v Values) Cordoned(dir string) bool {
	cordoned := CordonedLogDirs.Of(v)
	return slices.Contains(cordoned, "*") || slices.Contains(cordoned, dir)
}
