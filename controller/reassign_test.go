package controller

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/integration/wait"
)

// TestAlterPartitionReassignments compares error codes and messages with Apache Kafka 4.4.0. Only one error does not exist in
// Kafka: a broker without a cluster refuses to move replicas.
func TestAlterPartitionReassignments(t *testing.T) {
	c := start(t, store.NewMem(), Options{}, append(brokers(2), metadata.Broker{ID: 3, Incarnation: [16]byte{3}, Fenced: true})...)
	create(t, c, NewTopic{Name: "t", Partitions: -1, ReplicationFactor: -1, Assignments: assigned([]int32{1})})
	create(t, c, NewTopic{Name: "u", Partitions: -1, ReplicationFactor: -1, Assignments: assigned([]int32{1, 2})})
	for _, tt := range []struct {
		r           Reassignment
		factorStays bool
		want        string
	}{
		{Reassignment{TopicPartition{"t", 0}, []int32{1}}, true, "NONE"},
		{Reassignment{TopicPartition{"u", 0}, []int32{1, 2}}, false, "NONE"},
		{Reassignment{TopicPartition{"u", 0}, []int32{1}}, false, "NONE"},
		{Reassignment{TopicPartition{"t", 0}, nil}, false, kerr.NoReassignmentInProgress.Error()},
		{Reassignment{TopicPartition{"none", 0}, nil}, false, "UNKNOWN_TOPIC_OR_PARTITION: Unable to find a topic named none."},
		{Reassignment{TopicPartition{"t", 2}, nil}, false, "UNKNOWN_TOPIC_OR_PARTITION: Unable to find partition t:2."},
		{Reassignment{TopicPartition{"t", -1}, []int32{}}, false, "UNKNOWN_TOPIC_OR_PARTITION: Unable to find partition t:-1."},
		{Reassignment{TopicPartition{"t", 0}, []int32{}}, true, "INVALID_REPLICA_ASSIGNMENT: The manual partition assignment includes an empty replica list."},
		{Reassignment{TopicPartition{"t", 0}, []int32{5, 4, 1}}, true, "INVALID_REPLICA_ASSIGNMENT: The manual partition assignment includes broker 4, but no such broker is registered."},
		{Reassignment{TopicPartition{"t", 0}, []int32{-1}}, false, "INVALID_REPLICA_ASSIGNMENT: The manual partition assignment includes broker -1, but no such broker is registered."},
		{Reassignment{TopicPartition{"t", 0}, []int32{1, 1}}, true, "INVALID_REPLICA_ASSIGNMENT: The manual partition assignment includes the broker 1 more than once."},
		{Reassignment{TopicPartition{"t", 0}, []int32{1, 2}}, true, "INVALID_REPLICATION_FACTOR: The replication factor is changed from 1 to 2"},
		{Reassignment{TopicPartition{"t", 0}, []int32{1, 2}}, false, "INVALID_REPLICA_ASSIGNMENT: Replicas cannot be moved: this broker is not part of a cluster."},
		{Reassignment{TopicPartition{"t", 0}, []int32{3}}, true, "INVALID_REPLICA_ASSIGNMENT: Replicas cannot be moved: this broker is not part of a cluster."},
	} {
		if got := reassign(t, c, !tt.factorStays, tt.r); got != tt.want {
			t.Errorf("reassignment %+v: the result is %s\nwant %s", tt.r, got, tt.want)
		}
	}
}

// reassign makes one reassignment and waits until the Image shows it.
func reassign(t *testing.T, c *Controller, factorMayChange bool, r Reassignment) string {
	t.Helper()
	errs, rev := c.AlterPartitionReassignments(testContext(t), []Reassignment{r}, factorMayChange)
	await(t, c, rev)
	return describe(errs[0])
}

// TestReassignment moves a partition to other brokers in a cluster. The leader epoch grows when a replica leaves, as in Kafka.
func TestReassignment(t *testing.T) {
	c := start(t, store.NewMem(), Options{Cluster: &ClusterOptions{}}, brokers(5)...)
	id := create(t, c, NewTopic{Name: "t", Partitions: -1, ReplicationFactor: -1, Assignments: assigned([]int32{1, 2, 3})}).ID
	tp := TopicPartition{"t", 0}
	state := func() metadata.PartitionState {
		topic, _ := c.Image().Topic("t")
		return topic.Partitions[0]
	}
	expect := func(when, want string) {
		t.Helper()
		p := state()
		if got := fmt.Sprint(p.Leader, p.LeaderEpoch, p.Replicas, p.ISR, p.Adding, p.Removing); got != want {
			t.Errorf("%s: leader, epoch, replicas, ISR, adding and removing %s, want %s", when, got, want)
		}
	}
	try := func(want string, replicas ...int32) {
		t.Helper()
		if got := reassign(t, c, true, Reassignment{tp, replicas}); got != want {
			t.Errorf("reassignment to %v: the result is %s, want %s", replicas, got, want)
		}
	}
	inSync := func(isr ...int32) {
		t.Helper()
		next, err := c.AlterPartition(testContext(t), id, 0, state(), isr, nil)
		if err != nil {
			t.Fatal(err)
		}
		await(t, c, next.ModRevision)
	}
	try("NONE", 4, 5, 1)
	expect("after the request", "1 0 [4 5 1 2 3] [1 2 3] [4 5] [2 3]")
	inSync(1, 2, 3, 4)
	expect("one replica has caught up", "1 0 [4 5 1 2 3] [1 2 3 4] [4 5] [2 3]")
	try("NONE")
	expect("after the cancellation", "1 1 [1 2 3] [1 2 3] [] []")
	try(kerr.NoReassignmentInProgress.Error())
	try("NONE", 1, 2)
	expect("after the removal of a follower", "1 2 [1 2] [1 2] [] []")
	try("NONE", 4, 5)
	inSync(1, 4, 5)
	expect("after the move of the leader", "4 3 [4 5] [4 5] [] []")
	try("NONE", 5)
	expect("after a smaller replication factor", "5 4 [5] [5] [] []")
	if got := reassign(t, c, false, Reassignment{tp, []int32{1, 2}}); got != "INVALID_REPLICATION_FACTOR: The replication factor is changed from 1 to 2" {
		t.Errorf("reassignment with a fixed replication factor: the result is %s", got)
	}
}

// TestReassignmentKeepsMinInsync removes a replica while another replica is not in sync. With min.insync.replicas=2, at least two
// brokers must always have all committed records.
func TestReassignmentKeepsMinInsync(t *testing.T) {
	c := start(t, store.NewMem(), Options{Cluster: &ClusterOptions{}}, brokers(3)...)
	create(t, c, NewTopic{Name: "t", Partitions: -1, ReplicationFactor: -1, Assignments: assigned([]int32{1, 2, 3}),
		Configs: map[string]string{minInsyncReplicas: "2"}})
	for _, step := range []struct {
		isr  []int32
		want string
	}{{[]int32{1, 3}, "[1 2 3] [1 3]"}, {[]int32{1, 3, 2}, "[1 2] [1 2]"}} {
		topic, _ := c.Image().Topic("t")
		next, err := c.AlterPartition(testContext(t), topic.ID, 0, topic.Partitions[0], step.isr, nil)
		if err != nil {
			t.Fatal(err)
		}
		await(t, c, next.ModRevision)
		if err := reassign(t, c, true, Reassignment{TopicPartition{"t", 0}, []int32{1, 2}}); err != "NONE" {
			t.Fatal(err)
		}
		topic, _ = c.Image().Topic("t")
		if p := topic.Partitions[0]; fmt.Sprint(p.Replicas, p.ISR) != step.want {
			t.Errorf("with the ISR %v: replicas and ISR are %v %v, want %s", step.isr, p.Replicas, p.ISR, step.want)
		}
	}
}

// TestReassignmentKeepsLeader checks that a partition keeps its leader while the other replica in the ISR is fenced. If the
// reassignment removed the leader's replica, the partition could stay without a leader forever, because the fenced replica may
// have lost records.
func TestReassignmentKeepsLeader(t *testing.T) {
	c := start(t, store.NewMem(), Options{Cluster: &ClusterOptions{}}, brokers(4)...)
	restart := func(id int32) {
		t.Helper()
		if _, err := c.RegisterBroker(testContext(t), metadata.Broker{ID: id, Incarnation: [16]byte{byte(id), 1}, Fenced: true}); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(topic, want string) {
		t.Helper()
		state, _ := c.Image().Topic(topic)
		p := state.Partitions[0]
		if got := fmt.Sprint(p.Leader, p.Replicas, p.ISR, p.Adding, p.Removing); got != want {
			t.Errorf("topic %s: leader, replicas, ISR, adding and removing %s, want %s", topic, got, want)
		}
	}

	create(t, c, NewTopic{Name: "end", Partitions: -1, ReplicationFactor: -1, Assignments: assigned([]int32{1, 2})})
	restart(2)
	if got := reassign(t, c, true, Reassignment{TopicPartition{"end", 0}, []int32{2}}); got != "NONE" {
		t.Errorf("reassignment to a fenced replica: the result is %s, want NONE", got)
	}
	expect("end", "1 [2 1] [1 2] [] [1]")

	create(t, c, NewTopic{Name: "cancel", Partitions: -1, ReplicationFactor: -1, Assignments: assigned([]int32{1})})
	if got := reassign(t, c, true, Reassignment{TopicPartition{"cancel", 0}, []int32{3, 4}}); got != "NONE" {
		t.Fatal(got)
	}
	topic, _ := c.Image().Topic("cancel")
	next, err := c.AlterPartition(testContext(t), topic.ID, 0, topic.Partitions[0], []int32{1, 3}, nil)
	if err != nil {
		t.Fatal(err)
	}
	await(t, c, next.ModRevision)
	restart(1)
	want := "INVALID_REPLICA_ASSIGNMENT: Unable to revert partition assignment for cancel:0 because it would require an unclean leader election."
	if got := reassign(t, c, true, Reassignment{TopicPartition{"cancel", 0}, nil}); got != want {
		t.Errorf("cancellation, and the original replica is fenced: the result is %s\nwant %s", got, want)
	}
	expect("cancel", "1 [3 4 1] [1 3] [3 4] [1]")
}

// TestCancellationElectsNoIncompleteLeader: the original replica has crashed, and only an added replica, which is down, has all committed records.
func TestCancellationElectsNoIncompleteLeader(t *testing.T) {
	c := start(t, store.NewMem(), Options{Cluster: &ClusterOptions{}}, brokers(3)...)
	create(t, c, NewTopic{Name: "t", Partitions: -1, ReplicationFactor: -1, Assignments: assigned([]int32{1})})
	topic, _ := c.Image().Topic("t")
	offline := metadata.PartitionState{
		Leader: metadata.NoLeader, Replicas: []int32{1, 2, 3}, Adding: []int32{2, 3}, ELR: []int32{2}, ELRMin: 2, LastKnownELR: []int32{1},
	}
	rev, _, err := c.store.Txn(testContext(t), nil, []store.Op{store.Put(metadata.PartitionKey(topic.ID, 0), offline.Encode())})
	if err != nil {
		t.Fatal(err)
	}
	await(t, c, rev)
	if _, err := c.RegisterBroker(testContext(t), metadata.Broker{ID: 2, Incarnation: [16]byte{2, 1}, Fenced: true}); err != nil {
		t.Fatal(err)
	}
	want := "INVALID_REPLICA_ASSIGNMENT: Unable to revert partition assignment for t:0 because it would require an unclean leader election."
	if got := reassign(t, c, true, Reassignment{TopicPartition{"t", 0}, nil}); got != want {
		t.Errorf("the result is %s\nwant %s", got, want)
	}
}

// Not only a change of the ISR can allow the end of a move.
func TestReassignmentEndsByItself(t *testing.T) {
	inCluster(t, ClusterOptions{}, func(t *testing.T, cl *cluster) {
		c := cl.brokers[1].c
		cl.kill(2, true)
		wait.Pass(time.Minute)
		if got := reassign(t, c, true, Reassignment{TopicPartition{"t", 0}, []int32{1, 2}}); got != "NONE" {
			t.Fatal(got)
		}
		wait.Pass(time.Minute)
		cl.expect("with min.insync.replicas=2", "t", "1 [1 3] []", "3 [3 1] []", "3 [3 1] []")
		if errs, _ := c.AlterConfigs(t.Context(), []ConfigChange{{Resource: defaults, Ops: []ConfigOp{set(minInsyncReplicas, "1")}}}, false); errs[0] != nil {
			t.Fatal(errs[0])
		}
		wait.Pass(time.Minute)
		cl.expect("with min.insync.replicas=1", "t", "1 [1] []", "3 [3 1] []", "3 [3 1] []")
	})
}

func TestReassignmentWithCordonedReplica(t *testing.T) {
	c := start(t, store.NewMem(), Options{Cluster: &ClusterOptions{}}, brokers(3)...)
	for _, name := range []string{"only", "beside"} {
		create(t, c, NewTopic{Name: name, Partitions: -1, ReplicationFactor: -1, Assignments: assigned([]int32{1, 2})})
	}
	if errs, _ := c.AlterConfigs(testContext(t), []ConfigChange{{Resource: broker1, Ops: []ConfigOp{set("cordoned.log.dirs", "*")}}}, false); errs[0] != nil {
		t.Fatal(errs[0])
	}
	errs, _ := c.AlterPartitionReassignments(testContext(t), []Reassignment{
		{TopicPartition{Topic: "only"}, []int32{1}}, {TopicPartition{Topic: "beside"}, []int32{1, 3}},
	}, true)
	if !strings.Contains(describe(errs[0]), "cordoned") || errs[1] != nil {
		t.Errorf("the errors are %v, want only the first reassignment refused", errs)
	}
}
