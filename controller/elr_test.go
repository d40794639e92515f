package controller

import (
	"maps"
	"strings"
	"testing"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/election"
)

// TestMinInsyncReplicas checks that Start writes the cluster's default of min.insync.replicas if it is missing. The store
// of an older version can have defaults for other keys, and these defaults must stay. After the first start only a
// request can change the default of min.insync.replicas, and no broker can have its own value (KIP-966).
func TestMinInsyncReplicas(t *testing.T) {
	store := store.NewMem()
	old := start(t, store, Options{}, oneBroker)
	if got := old.Image().BrokerConfigs(""); got != nil {
		t.Fatalf("without Options.MinInsyncReplicas the default configuration is %v, want none", got)
	}
	errs, _ := old.AlterConfigs(testContext(t), []ConfigChange{{Resource: defaults, Ops: []ConfigOp{set("a", "1")}}}, false)
	if errs[0] != nil {
		t.Fatal(errs[0])
	}
	old.Close()
	for _, replicas := range []int32{2, 3} { // the second start finds the value 2 and keeps it
		c := New(store, Options{NodeID: 1, MinInsyncReplicas: replicas})
		if err := c.Start(testContext(t)); err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if got, want := c.Image().BrokerConfigs(""), map[string]string{"a": "1", "min.insync.replicas": "2"}; !maps.Equal(got, want) {
			t.Errorf("started with MinInsyncReplicas %d: default configuration %v, want %v", replicas, got, want)
		}
	}
	c := New(store, Options{NodeID: 1, MinInsyncReplicas: 1})
	if err := c.Start(testContext(t)); err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, tt := range []struct {
		name   string
		change ConfigChange
		err    string
		want   map[string]string
	}{
		{"changed", ConfigChange{Resource: defaults, Ops: []ConfigOp{set(minInsyncReplicas, "3")}}, "NONE", map[string]string{"a": "1", minInsyncReplicas: "3"}},
		{"removed", ConfigChange{Resource: defaults, Ops: []ConfigOp{{Kind: ConfigDelete, Key: minInsyncReplicas}}},
			"INVALID_CONFIG: Cluster-level min.insync.replicas cannot be removed while ELR is enabled. " + disableELR, map[string]string{"a": "1", minInsyncReplicas: "3"}},
		{"replaced without the key", ConfigChange{Resource: defaults, Replace: true},
			"INVALID_CONFIG: Cluster-level min.insync.replicas cannot be removed while ELR is enabled. " + disableELR, map[string]string{"a": "1", minInsyncReplicas: "3"}},
		{"replaced", ConfigChange{Resource: defaults, Replace: true, Ops: []ConfigOp{set(minInsyncReplicas, "1")}}, "NONE", map[string]string{minInsyncReplicas: "1"}},
		{"set for one broker", ConfigChange{Resource: broker1, Ops: []ConfigOp{set(minInsyncReplicas, "1")}},
			"INVALID_CONFIG: Broker-level min.insync.replicas cannot be altered while ELR is enabled. " + disableELR, map[string]string{minInsyncReplicas: "1"}},
		{"removed from one broker", ConfigChange{Resource: broker1, Ops: []ConfigOp{{Kind: ConfigDelete, Key: minInsyncReplicas}}},
			"INVALID_CONFIG: Broker-level min.insync.replicas cannot be altered while ELR is enabled. " + disableELR, map[string]string{minInsyncReplicas: "1"}},
		{"another key of one broker", ConfigChange{Resource: broker1, Ops: []ConfigOp{set("b", "1")}}, "NONE", map[string]string{minInsyncReplicas: "1"}},
	} {
		errs, rev := c.AlterConfigs(testContext(t), []ConfigChange{tt.change}, false)
		if got := describe(errs[0]); got != tt.err {
			t.Errorf("%s: AlterConfigs returns %s\nwant %s", tt.name, got, tt.err)
		}
		if got := await(t, c, rev).BrokerConfigs(""); !maps.Equal(got, tt.want) {
			t.Errorf("%s: the cluster's default configuration is %v, want %v", tt.name, got, tt.want)
		}
	}
}

func setLevel(t *testing.T, c *Controller, u FeatureUpdate) *metadata.Image {
	t.Helper()
	if _, err := c.UpdateFeatures(testContext(t), []FeatureUpdate{u}, false); err != nil {
		t.Fatal(err)
	}
	img, err := c.Sync(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	return img
}

func TestMinInsyncReplicasWithoutELR(t *testing.T) {
	s := store.NewMem()
	c := start(t, s, Options{MinInsyncReplicas: 3}, oneBroker)
	setLevel(t, c, FeatureUpdate{EligibleLeaderReplicasVersion, 0, SafeDowngrade})
	for _, step := range []struct {
		change ConfigChange
		want   int32
	}{
		{ConfigChange{Resource: broker1, Ops: []ConfigOp{set(minInsyncReplicas, "4"), set("a", "1")}}, 4},
		{ConfigChange{Resource: broker1, Ops: []ConfigOp{set(minInsyncReplicas, "2")}}, 2},
		{ConfigChange{Resource: defaults, Replace: true}, 2},
		{ConfigChange{Resource: broker1, Ops: []ConfigOp{set(minInsyncReplicas, "4")}}, 4},
	} {
		errs, rev := c.AlterConfigs(testContext(t), []ConfigChange{step.change}, false)
		if got := minInsync(await(t, c, rev), &metadata.Topic{}); errs[0] != nil || got != step.want {
			t.Errorf("after %+v, elections use %d, want %d; error %v", step.change, got, step.want, errs[0])
		}
	}
	c.Close()
	c = start(t, s, Options{MinInsyncReplicas: 3})
	if got := c.Image().BrokerConfigs(""); got != nil {
		t.Errorf("a restart writes the default %v", got)
	}
	img := setLevel(t, c, FeatureUpdate{EligibleLeaderReplicasVersion, 1, Upgrade})
	if all, own := img.BrokerConfigs(""), img.BrokerConfigs("1"); all[minInsyncReplicas] != "3" || !maps.Equal(own, map[string]string{"a": "1"}) {
		t.Errorf("after the upgrade, the cluster has %v and the broker %v, want the default 3 and only the other key", all, own)
	}
}

// Without a dynamic value, each leader uses its property, whatever the controller's own is.
func TestCrashedLeaderWaitsUnderTheBrokersProperty(t *testing.T) {
	s := store.NewMem()
	cluster := &ClusterOptions{Voters: []metadata.Voter{{NodeID: 9}}}
	c := start(t, s, Options{NodeID: 9, MinInsyncReplicas: 1, Cluster: cluster})
	broker := start(t, s, Options{NodeID: 1, MinInsyncReplicas: 2, Cluster: cluster, OnlyBroker: true})
	if _, err := broker.JoinCluster(testContext(t), oneBroker, LastRun{}); err != nil {
		t.Fatal(err)
	}
	if err := c.Announce(testContext(t)); err != nil {
		t.Fatal(err)
	}
	setLevel(t, c, FeatureUpdate{EligibleLeaderReplicasVersion, 0, SafeDowngrade})
	errs, rev := c.AlterConfigs(testContext(t), []ConfigChange{{Resource: defaults, Replace: true}}, false)
	if errs[0] != nil {
		t.Fatal(errs[0])
	}
	img := await(t, c, rev)
	least, only1 := minInsync(img, &metadata.Topic{}), func(id int32) bool { return id == 1 }
	p := metadata.PartitionState{Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1, 2}}
	p, _ = election.Apply(p, election.Change{ISR: []int32{1}, Eligible: only1, MinInsync: least})
	p, _ = election.Apply(p, election.Change{Lost: only1, CanCompareLogs: true, Eligible: only1, MinInsync: least})
	b, _ := img.Broker(1)
	p, _ = election.ReportLogEnd(img, p, metadata.Offer{Replica: 1, BrokerEpoch: b.Epoch}, least, func(int64) int64 { return 0 })
	if p.Leader != metadata.NoLeader {
		t.Errorf("a log that has lost records leads, while the other replica has them: %+v", p)
	}
}

func TestELRStaysOnDuringAnUpdate(t *testing.T) {
	m := newMixedCluster(t)
	m.startNew(1, nil)
	m.startNew(2, nil)
	m.write(metadata.Announce(3, metadata.Node{Format: metadata.Format5, Features: featureRanges(format3Features())})...)
	turnOff := func() string {
		if _, err := m.nodes[1].Sync(testContext(t)); err != nil {
			t.Fatal(err)
		}
		_, err := m.nodes[1].UpdateFeatures(testContext(t), []FeatureUpdate{{EligibleLeaderReplicasVersion, 0, SafeDowngrade}}, false)
		return describe(err)
	}
	if got := turnOff(); !strings.HasSuffix(got, "Broker 3 only supports versions 1-1") {
		t.Errorf("with an older broker: %s", got)
	}
	m.startNew(3, nil)
	if got := turnOff(); got != "NONE" {
		t.Errorf("after the update: %s", got)
	}
	start(t, m.store, Options{Features: format3Features()}) // an older program can return
}
