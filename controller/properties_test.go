package controller

import (
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/integration/wait"
)

func TestUncleanElectionOfActiveController(t *testing.T) {
	inCluster(t, ClusterOptions{}, func(t *testing.T, cl *cluster) {
		c := cl.brokers[1].c
		create(t, c, NewTopic{Name: "available", Partitions: -1, ReplicationFactor: -1, Assignments: assigned([]int32{2, 3}),
			Configs: map[string]string{minInsyncReplicas: "1"}})
		errs, _ := c.AlterConfigs(t.Context(), []ConfigChange{{
			Resource: metadata.ConfigResource{Type: metadata.ResourceBroker, Name: "1"}, Ops: []ConfigOp{{Kind: ConfigSet, Key: uncleanLeaderElection, Value: "true"}},
		}}, false)
		if errs[0] != nil {
			t.Fatal(errs[0])
		}
		for _, id := range []int32{3, 2} {
			cl.kill(id, true)
			synctest.Wait()
		}
		cl.start(3)
		wait.Pass(time.Second)
		cl.expect("after the return of broker 3", "available", "3 [3] []")
	})
}

// A broker can read the new metadata before any controller does.
func TestControllerGivesFirstMinInsync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := store.NewMem()
		defer s.Close()
		var last *metadata.Image
		for _, o := range []Options{{NodeID: 1, MinInsyncReplicas: 1, OnlyBroker: true}, {NodeID: 2, MinInsyncReplicas: 2}} {
			o.Cluster = &ClusterOptions{}
			c := New(s, o)
			if err := c.Start(t.Context()); err != nil {
				t.Fatal(err)
			}
			last = c.Image()
			c.Close()
		}
		if got := last.BrokerConfigs("")[minInsyncReplicas]; got != "2" {
			t.Errorf("the cluster's default is %q, want that of the controller", got)
		}
	})
}
