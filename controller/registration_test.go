package controller

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/lib/backoff"
)

func TestUnregisterBroker(t *testing.T) {
	alive := int32(3)
	c := start(t, store.NewMem(), Options{SessionAlive: func(b metadata.Broker) bool { return b.ID == alive }}, brokers(3)...)
	create(t, c, NewTopic{Name: "t", Partitions: -1, ReplicationFactor: -1, Assignments: assigned([]int32{2, 1}, []int32{1, 2}, []int32{1, 3})})
	create(t, c, NewTopic{Name: "alone", Partitions: -1, ReplicationFactor: -1, Assignments: assigned([]int32{2})})
	unregister := func(id int32) (string, *metadata.Image) {
		rev, err := c.UnregisterBroker(testContext(t), id)
		return describe(err), await(t, c, rev)
	}
	for id, want := range map[int32]string{
		1:  "INVALID_REQUEST: Broker 1 is running: stop it before it is unregistered.",
		3:  "INVALID_REQUEST: Broker 3 is running: stop it before it is unregistered.",
		9:  "BROKER_ID_NOT_REGISTERED: Broker ID 9 is not currently registered",
		-1: "BROKER_ID_NOT_REGISTERED: Broker ID -1 is not currently registered",
	} {
		if got, _ := unregister(id); got != want {
			t.Errorf("UnregisterBroker returns %s, want %s", got, want)
		}
	}
	got, img := unregister(2)
	if _, ok := img.Broker(2); got != "NONE" || ok || len(img.Brokers()) != 2 {
		t.Errorf("UnregisterBroker returns %s, want NONE; the registered brokers are %v, want 1 and 3", got, img.Brokers())
	}
	for _, tt := range []struct {
		topic     string
		partition int
		want      string
	}{{"t", 0, "1 1 [1]"}, {"t", 1, "1 0 [1]"}, {"t", 2, "1 0 [1 3]"}, {"alone", 0, "-1 1 []"}} {
		topic, _ := img.Topic(tt.topic)
		p := topic.Partitions[tt.partition]
		if got := fmt.Sprint(p.Leader, p.LeaderEpoch, p.ISR); got != tt.want {
			t.Errorf("%s-%d: leader, epoch and ISR %s, want %s", tt.topic, tt.partition, got, tt.want)
		}
	}
	if got, _ := unregister(2); got != "BROKER_ID_NOT_REGISTERED: Broker ID 2 is not currently registered" {
		t.Errorf("the second UnregisterBroker returns %s, want BROKER_ID_NOT_REGISTERED", got)
	}
}

// TestUnregisterBrokerThatReturns checks that a broker stays registered if it registers again while UnregisterBroker is
// running.
func TestUnregisterBrokerThatReturns(t *testing.T) {
	alive := false
	var c *Controller
	back := func(_ context.Context, _ []store.Cond, ops []store.Op) error {
		if len(ops) == 1 && ops[0].Kind == store.OpDelete && !alive {
			alive = true
			_, err := c.RegisterBroker(t.Context(), metadata.Broker{ID: 2, Incarnation: [16]byte{7}})
			return err
		}
		return nil
	}
	opts := Options{SessionAlive: func(b metadata.Broker) bool { return b.Incarnation == [16]byte{7} }}
	c = start(t, store.NewFaultyMem(store.Faults{BeforeTxn: back}), opts, brokers(2)...)
	if _, err := c.UnregisterBroker(testContext(t), 2); err == nil || describe(err) != kerr.InvalidRequest.Message+": Broker 2 is running: stop it before it is unregistered." {
		t.Errorf("UnregisterBroker of a live broker returns %s, want INVALID_REQUEST", describe(err))
	}
	if _, ok := c.Image().Broker(2); !ok {
		t.Error("a live broker was unregistered")
	}
}

// TestSingleNodeJoinsCluster registers a single node, and then the same node in the cluster that has its metadata. The cluster must accept
// the new registration immediately, although nobody has fenced the old one.
func TestSingleNodeJoinsCluster(t *testing.T) {
	s := store.NewMem()
	start(t, s, Options{}, metadata.Broker{ID: 1, Incarnation: [16]byte{1}}).Close()
	c := start(t, s, Options{Cluster: &ClusterOptions{}})
	b, err := c.JoinCluster(testContext(t), metadata.Broker{ID: 1, Incarnation: [16]byte{2}}, LastRun{})
	if err != nil || !b.Fenced || b.Alone {
		t.Errorf("JoinCluster returns %+v, error %v, want a fenced broker that is not alone", b, err)
	}
}

// TestImageAfterLostLogs reports lost logs while the metadata arrive slowly. The Image must show the result at once: with an older Image, the
// broker would lead the partition with an empty log, and the other replicas would delete their records.
func TestImageAfterLostLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := func(ctx context.Context, _ []store.Event) error {
			backoff.Sleep(ctx, time.Second)
			return nil
		}
		c := start(t, store.NewFaultyMem(store.Faults{BeforeDeliver: slow}), Options{}, brokers(2)...)
		create(t, c, NewTopic{Name: "t", Partitions: -1, ReplicationFactor: -1, Assignments: assigned([]int32{1, 2})})
		changed, err := c.ReportLostLogs(testContext(t), func(*metadata.Topic, int32) bool { return true })
		if topic, _ := c.Image().Topic("t"); changed != 1 || err != nil || topic.Partitions[0].Leader != 2 {
			t.Errorf("%d changed partitions, error %v, the leader is %d; want 1 changed partition and the leader 2", changed, err, topic.Partitions[0].Leader)
		}
	})
}
