package controller

import (
	"strings"
	"testing"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// mixedCluster has the controllers 1 and 2, and uses Format3. Node 1 is also a broker, and node 3 is only a broker.
type mixedCluster struct {
	t     *testing.T
	store store.Store
	nodes map[int32]*Controller // the nodes that run this program
}

func newMixedCluster(t *testing.T) *mixedCluster {
	m := &mixedCluster{t, store.NewMem(), make(map[int32]*Controller)}
	m.write(store.Put("meta/format", []byte("3")), store.Put("meta/cluster-id", []byte("AAAAAAAAAAAAAAAAAAAAAA")))
	m.startOld(1)
	m.startOld(3)
	return m
}

func (m *mixedCluster) write(ops ...store.Op) {
	if _, _, err := m.store.Txn(testContext(m.t), nil, ops); err != nil {
		m.t.Fatal(err)
	}
}

// startOld starts a node with a program that announces nothing.
func (m *mixedCluster) startOld(id int32) {
	delete(m.nodes, id)
	if id != 2 {
		m.write(store.Put(metadata.BrokerKey(id), metadata.Broker{ID: id, Fenced: true}.Encode()))
	}
}

// startFormat4 starts a node with a program that announces Format4.
func (m *mixedCluster) startFormat4(id int32) {
	m.startOld(id)
	m.write(metadata.Announce(id, metadata.Node{Format: metadata.Format4})...)
}

func (m *mixedCluster) startNew(id int32, features []Feature) {
	c := start(m.t, m.store, Options{NodeID: id, Features: features, Cluster: &ClusterOptions{Voters: []metadata.Voter{{NodeID: 1}, {NodeID: 2}}}})
	m.nodes[id] = c
	var err error
	if id == 2 {
		err = c.Announce(testContext(m.t))
	} else {
		_, err = c.JoinCluster(testContext(m.t), metadata.Broker{ID: id, Incarnation: [16]byte{byte(c.Image().Revision())}}, LastRun{})
	}
	if err != nil {
		m.t.Fatal(err)
	}
}

// wantFormat lets each node do its steps, and checks the level.
func (m *mixedCluster) wantFormat(want int16, when string) {
	m.t.Helper()
	var img *metadata.Image
	for range 3 {
		for _, c := range m.nodes {
			var err error
			if img, err = c.Sync(testContext(m.t)); err == nil {
				_, err = c.update(testContext(m.t), c.planFormat)
			}
			if err != nil {
				m.t.Fatal(err)
			}
		}
	}
	if img.Format() != want {
		m.t.Fatalf("%s: format %d, want %d", when, img.Format(), want)
	}
}

func TestFormatRisesWithTheLastNode(t *testing.T) {
	for _, order := range [][3]int32{{1, 2, 3}, {3, 1, 2}, {2, 3, 1}} {
		m := newMixedCluster(t)
		m.startNew(order[0], nil)
		m.startNew(order[1], nil)
		m.wantFormat(metadata.Format3, "one node is old")
		m.startOld(order[0])
		m.startNew(order[2], nil)
		m.wantFormat(metadata.Format3, "one node has gone back")
		m.startNew(order[0], nil)
		m.wantFormat(metadata.NewestFormat, "all nodes are new")
	}
}

func TestFormatIsThatOfTheOldestNode(t *testing.T) {
	for _, order := range [][3]int32{{1, 2, 3}, {3, 1, 2}, {2, 3, 1}} {
		m := newMixedCluster(t)
		m.startNew(order[0], nil)
		m.startNew(order[1], nil)
		m.startFormat4(order[2])
		m.wantFormat(metadata.Format4, "one node has format 4")
		delete(m.nodes, order[0])
		m.startNew(order[2], nil)
		m.wantFormat(metadata.Format4, "a new node is stopped, and may go back")
		m.startFormat4(order[0])
		m.wantFormat(metadata.Format4, "it has gone back")
		m.startNew(order[0], nil)
		m.wantFormat(metadata.NewestFormat, "all nodes are new")
	}
}

func TestFormatOfSingleNode(t *testing.T) {
	if got := start(t, newMixedCluster(t).store, Options{}).Image().Format(); got != metadata.NewestFormat {
		t.Errorf("format %d after the start of a single node, want %d", got, metadata.NewestFormat)
	}
}

func TestFeatureNeedsAllNodes(t *testing.T) {
	m := newMixedCluster(t)
	m.startNew(1, nil)
	newer := append(SupportedFeatures(), Feature{"next.version", 0, 1})
	upgrade := func() string {
		if _, err := m.nodes[1].Sync(testContext(t)); err != nil {
			t.Fatal(err)
		}
		_, err := m.nodes[1].UpdateFeatures(testContext(t), []FeatureUpdate{{"next.version", 1, Upgrade}}, false)
		return describe(err)
	}
	for _, step := range []struct {
		updated int32
		want    string
	}{{1, "Broker 3 does not support this feature."}, {3, "Controller 2 does not support this feature."}, {2, "NONE"}} {
		m.startNew(step.updated, newer)
		if got := upgrade(); !strings.HasSuffix(got, step.want) {
			t.Errorf("after the update of node %d: %s, want %s", step.updated, got, step.want)
		}
	}
}

func TestDrainNeedsFormat4(t *testing.T) {
	m := newMixedCluster(t)
	drain := func() string {
		errs, _ := m.nodes[1].AlterConfigs(testContext(t), []ConfigChange{{
			Resource: metadata.ConfigResource{Type: metadata.ResourceBroker}, Ops: []ConfigOp{{Key: metadata.DrainKey, Value: "3"}},
		}}, false)
		return describe(errs[0])
	}
	m.startNew(1, nil)
	if got := drain(); !strings.Contains(got, "cluster move --off") {
		t.Errorf("a drain during an update: %s, want a refusal with the way out", got)
	}
	m.startNew(2, nil)
	m.startNew(3, nil)
	m.wantFormat(metadata.NewestFormat, "all nodes are new")
	if got := drain(); got != "NONE" {
		t.Errorf("a drain after the update: %s", got)
	}
}

func TestCordonAppliesAfterAnUpdate(t *testing.T) {
	m := newMixedCluster(t)
	m.startNew(1, nil)
	c := m.nodes[1]
	before, err := c.JoinCluster(testContext(t), metadata.Broker{ID: 1, Dirs: []string{"/a"}, CordonedDirs: []string{"/a"}}, LastRun{})
	if err != nil || before.Dirs != nil {
		t.Fatalf("the registration during the update is %+v, %v", before, err)
	}
	m.startNew(2, nil)
	m.startNew(3, nil)
	m.wantFormat(metadata.NewestFormat, "all nodes are new")
	c.RaiseFormat(testContext(t))
	img, err := c.Sync(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	if after, _ := img.Broker(1); !img.Cordoned(1) || after.Epoch != before.Epoch {
		t.Errorf("the registration is %+v, want its cordon and the epoch %d", after, before.Epoch)
	}
}
