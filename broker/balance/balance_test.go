package balance

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/controller"
	"blumfeld/controller/liveness"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// fixture is an active controller with a Balancer. Its brokers send heartbeats, but copy nothing.
type fixture struct {
	*testing.T
	c       *controller.Controller
	store   store.Store
	start   func() *controller.Controller
	term    *controller.Term
	b       *Balancer
	seconds atomic.Int64
	dead    []int32
	offline int32 // the broker with an offline directory
}

func newFixture(t *testing.T, brokers int32, automatic bool) *fixture {
	f, s := &fixture{T: t}, store.NewMem()
	now := func() time.Time { return time.Unix(1e9+f.seconds.Load(), 0) }
	values, _, err := config.Parse(config.Properties{"blumfeld.balance.enable": fmt.Sprint(automatic), "blumfeld.repair.after.ms": "300000"})
	f.must(err)
	cluster := &controller.ClusterOptions{Voters: []metadata.Voter{{NodeID: 1}}, SessionTimeout: 10 * time.Second}
	f.start = func() *controller.Controller {
		c := controller.New(s, controller.Options{NodeID: 1, MinInsyncReplicas: 2, Cluster: cluster, Now: now})
		f.must(c.Start(t.Context()))
		t.Cleanup(c.Close)
		return c
	}
	f.c, f.store = f.start(), s
	cond, op := f.image().SetFormat(metadata.Format4)
	_, _, err = s.Txn(t.Context(), []store.Cond{cond}, []store.Op{op})
	f.must(err)
	for id := range brokers {
		_, err := f.c.JoinCluster(t.Context(), metadata.Broker{ID: id + 1}, controller.LastRun{})
		f.must(err)
	}
	f.term, err = f.c.BeginTerm(t.Context())
	f.must(err)
	f.b = New(Options{Values: values, Controller: f.c, Describe: f.describe, Now: now, Logger: slog.New(slog.DiscardHandler)})
	f.pass(3 * time.Second)
	return f
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) image() *metadata.Image {
	img, err := f.c.Sync(f.Context())
	f.must(err)
	return img
}

func (f *fixture) describe(_ context.Context, brokers []int32) (answers []*kmsg.DescribeLogDirsResponse, _ error) {
	for _, id := range brokers {
		dirs := []kmsg.DescribeLogDirsResponseDir{kmsg.NewDescribeLogDirsResponseDir()}
		if id == f.offline {
			dirs = append(dirs, kmsg.DescribeLogDirsResponseDir{ErrorCode: kerr.KafkaStorageError.Code})
		}
		answers = append(answers, &kmsg.DescribeLogDirsResponse{Dirs: dirs})
	}
	return answers, nil
}

func (f *fixture) pass(d time.Duration) {
	for range d / time.Second {
		f.seconds.Add(1)
		img := f.image()
		for _, b := range img.Brokers() {
			if !slices.Contains(f.dead, b.ID) {
				_, err := f.c.Heartbeat(f.Context(), liveness.Heartbeat{ID: b.ID, Epoch: b.Epoch, Revision: img.Revision()})
				f.must(err)
			}
		}
		f.must(f.term.Work(f.Context(), func(metadata.Broker) {}))
		_, err := f.b.Step(f.Context())
		f.must(err)
	}
}

func (f *fixture) kill(id int32, d time.Duration) {
	f.dead = append(f.dead, id)
	f.pass(d)
}

func (f *fixture) create(name string, partitions int32, replicas ...int32) {
	n := controller.NewTopic{Name: name, Partitions: -1, ReplicationFactor: -1}
	for i := range partitions {
		n.Assignments = append(n.Assignments, controller.ReplicaAssignment{Partition: i, Replicas: replicas})
	}
	results, _ := f.c.CreateTopics(f.Context(), []controller.NewTopic{n}, false)
	f.must(results[0].Err)
}

func (f *fixture) drain(id string) {
	errs, _ := f.c.AlterConfigs(f.Context(), []controller.ConfigChange{{
		Resource: metadata.ConfigResource{Type: metadata.ResourceBroker}, Ops: []controller.ConfigOp{{Key: metadata.DrainKey, Value: id}},
	}}, false)
	f.must(errs[0])
}

func (f *fixture) topic() *metadata.Topic {
	t, _ := f.image().Topic("t")
	return t
}

func (f *fixture) move(target ...int32) {
	f.must(f.c.StartMoves(f.Context(), []controller.Move{controller.NewMove(f.topic(), 0, target)}))
}

func (f *fixture) wantAdding(when string, want ...int32) {
	f.Helper()
	if p := f.topic().Partitions[0]; !slices.Equal(p.Adding, want) {
		f.Errorf("%s: the partition is %+v, want a move to %v", when, p, want)
	}
}

func TestTargetWithTheSecondCopyStays(t *testing.T) {
	f := newFixture(t, 4, false)
	f.create("t", 1, 1, 2)
	f.move(4, 2)
	f.kill(2, 20*time.Second)
	_, err := f.c.AlterPartition(t.Context(), f.topic().ID, 0, f.topic().Partitions[0], []int32{1, 4}, nil)
	f.must(err)
	f.kill(4, 2*patience)
	f.wantAdding("the target is down", 4)
	f.drain("4")
	f.pass(time.Second)
	f.wantAdding("the target is down and drains")
}

func TestSlowBatchHoldsBackTheNextForSomeTime(t *testing.T) {
	f := newFixture(t, 2, false)
	f.create("t", 350, 2)
	f.drain("2")
	for i, want := range []int{100, 200, 200} {
		f.pass(holdTime - 10*time.Second)
		still := slices.DeleteFunc(slices.Clone(f.topic().Partitions), func(p metadata.PartitionState) bool { return !p.Reassigning() })
		if len(still) != want {
			t.Errorf("look %d: %d moves run, want %d", i, len(still), want)
		}
	}
}

func TestDeadBrokerWithSingleCopiesBlocksNoRepair(t *testing.T) {
	f := newFixture(t, 4, true)
	f.create("single", 1, 4)
	f.create("t", 1, 1, 2)
	f.kill(4, time.Minute)
	f.kill(2, 6*time.Minute)
	f.wantAdding("both brokers are overdue", 3)
}

func TestTargetHasTimeToOpenItsLog(t *testing.T) {
	f := newFixture(t, 2, false)
	f.offline = 2
	f.create("t", 1, 1)
	f.move(2)
	f.pass(patience)
	f.wantAdding("the move is new", 2)
	f.pass(patience)
	f.wantAdding("the log is still missing")
}

func TestMoveOfAUserInTheWay(t *testing.T) {
	for name, c := range map[string]struct {
		to, isr   []int32
		dead      int32
		drain     string
		automatic bool
		want      []int32
	}{
		"nothing must leave":        {to: []int32{1, 4}, dead: 4, want: []int32{1, 2, 4}},
		"the dead target drains":    {to: []int32{1, 4}, dead: 4, drain: "4", want: []int32{1, 2}},
		"the target is overdue":     {to: []int32{1, 4}, dead: 4, automatic: true, want: []int32{1, 2}},
		"the source drains":         {to: []int32{1, 4}, dead: 4, drain: "2", want: []int32{1, 2, 3}},
		"the move can still end":    {to: []int32{1, 4}, dead: 2, drain: "2", want: []int32{1, 2, 4}},
		"a dead replica would stay": {to: []int32{2, 4}, isr: []int32{1, 4}, dead: 2, drain: "2", want: []int32{1, 4}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, 4, c.automatic)
			f.create("t", 1, 1, 2)
			errs, _ := f.c.AlterPartitionReassignments(t.Context(), []controller.Reassignment{{TopicPartition: controller.TopicPartition{Topic: "t"}, Replicas: c.to}}, true)
			f.must(errs[0])
			f.kill(c.dead, 20*time.Second)
			if c.isr != nil {
				_, err := f.c.AlterPartition(t.Context(), f.topic().ID, 0, f.topic().Partitions[0], c.isr, nil)
				f.must(err)
			}
			f.drain(c.drain)
			f.pass(6 * time.Minute)
			if p := f.topic().Partitions[0]; !slices.Equal(slices.Sorted(slices.Values(p.Replicas)), c.want) {
				t.Errorf("the partition is %+v, want the replicas %v", p, c.want)
			}
		})
	}
}

func (f *fixture) newTerm() {
	var err error
	f.term, err = f.c.BeginTerm(f.Context())
	f.must(err)
	f.b = New(f.b.Options)
}

func TestDeadTimeSurvivesTerms(t *testing.T) {
	f := newFixture(t, 3, true)
	f.create("t", 1, 1, 2)
	terms := func(n int) {
		for range n {
			f.newTerm()
			f.pass(30 * time.Second)
		}
	}
	f.kill(2, 4*time.Minute)
	f.dead = nil
	f.pass(3 * time.Second)
	f.kill(2, 20*time.Second)
	terms(4)
	f.seconds.Add(3600)
	terms(4)
	f.wantAdding("neither an earlier death nor the hour without a controller counts")
	terms(5)
	f.wantAdding("the terms add up", 3)
}

func TestDeadBrokerHasTimeAfterAColdStart(t *testing.T) {
	f := newFixture(t, 3, true)
	f.create("t", 1, 1, 2)
	f.kill(2, 290*time.Second)
	f.c = f.start()
	f.b.Controller = f.c
	f.newTerm()
	f.pass(4 * time.Minute)
	f.wantAdding("the cluster has just started")
	f.pass(2 * time.Minute)
	f.wantAdding("the broker has not started with it", 3)
}

func TestCancelledMoveLosesItsThrottle(t *testing.T) {
	const leaders, followers, rate = "leader.replication.throttled.replicas", "follower.replication.throttled.replicas", "leader.replication.throttled.rate"
	for name, c := range map[string]struct {
		own     bool
		other   string // the list of another topic
		limited []int32
	}{
		"a user's move":          {limited: []int32{3}},
		"the cluster's own move": {own: true, limited: []int32{3}},
		"another move":           {other: "0:2", limited: []int32{2, 3}},
		"a lasting throttle":     {other: "*", limited: []int32{1, 2, 3, 4}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, 4, false)
			f.create("t", 1, 1, 2)
			f.create("other", 1, 1, 2)
			set := func(r metadata.ConfigResource, key, value string) {
				errs, _ := f.c.AlterConfigs(t.Context(), []controller.ConfigChange{{Resource: r, Ops: []controller.ConfigOp{{Key: key, Value: value}}}}, false)
				f.must(errs[0])
			}
			set(metadata.ConfigResource{Type: metadata.ResourceTopic, Name: "t"}, leaders, "0:1,0:2")
			set(metadata.ConfigResource{Type: metadata.ResourceTopic, Name: "t"}, followers, "0:4")
			set(metadata.ConfigResource{Type: metadata.ResourceTopic, Name: "other"}, leaders, c.other)
			for id := range 4 {
				key, _ := metadata.NamedConfigKey(metadata.ConfigResource{Type: metadata.ResourceBroker, Name: fmt.Sprint(id + 1)})
				_, _, err := f.store.Txn(t.Context(), nil, []store.Op{store.Put(key, metadata.EncodeConfigs(map[string]string{rate: "1000"}))})
				f.must(err)
			}
			if c.own {
				f.move(1, 4)
			} else {
				errs, _ := f.c.AlterPartitionReassignments(t.Context(), []controller.Reassignment{{TopicPartition: controller.TopicPartition{Topic: "t"}, Replicas: []int32{1, 4}}}, true)
				f.must(errs[0])
			}
			if f.kill(4, 20*time.Second); len(f.topic().Configs) != 2 {
				t.Errorf("the running move has the throttle %v", f.topic().Configs)
			}
			f.drain("4")
			f.pass(time.Second)
			f.wantAdding("the target drains")
			limited := slices.DeleteFunc([]int32{1, 2, 3, 4}, func(id int32) bool { return f.image().BrokerConfigs(fmt.Sprint(id))[rate] == "" })
			if left := f.topic().Configs; len(left) > 0 || !slices.Equal(limited, c.limited) {
				t.Errorf("the topic keeps %v, and the brokers %v their rates; want only the rates of %v", left, limited, c.limited)
			}
		})
	}
}
