package controller

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/liveness"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/integration/wait"
	"blumfeld/internal/lib/backoff"
)

// cluster is a cluster of brokers on one store. Each broker has its own Controller. One of these Controllers is the active
// controller. The cluster runs in the fake time of testing/synctest.
type cluster struct {
	t       *testing.T
	store   *store.Mem
	brokers map[int32]*testBroker
	log     strings.Builder // of all Controllers

	mu      sync.Mutex // guards the fields below, and the fields of all brokers
	leading *Controller
	resign  context.CancelFunc
	led     sync.WaitGroup
}

// testBroker is a broker that sends heartbeats while its process runs.
type testBroker struct {
	c           *Controller
	lead        chan struct{} // has a value while c.Lead runs
	id          int32
	last        LastRun
	emptyDisk   bool // the next process finds no logs
	incarnation byte
	registered  metadata.Broker
	hangs       bool
	leave       bool
	stopped     bool // the controlled shutdown has ended
	kill        context.CancelFunc
	process     sync.WaitGroup
}

func newCluster(t *testing.T, faults store.Faults, nodes int32, opts ClusterOptions) *cluster {
	cl := &cluster{t: t, store: store.NewFaultyMem(faults), brokers: make(map[int32]*testBroker)}
	opts.Dial = func(_ context.Context, b metadata.Broker) bool {
		cl.mu.Lock()
		defer cl.mu.Unlock()
		return cl.brokers[b.ID].kill == nil
	}
	log := slog.New(slog.NewTextHandler(&cl.log, nil))
	for id := int32(1); id <= nodes; id++ {
		c := New(cl.store, Options{NodeID: id, MinInsyncReplicas: 2, Cluster: &opts, Logger: log})
		for c.Start(t.Context()) != nil { // Start can fail, because the test can let transactions fail
		}
		cl.brokers[id] = &testBroker{c: c, id: id, lead: make(chan struct{}, 1)}
	}
	return cl
}

// lead makes another Controller the active controller. The old controller notices the change after the delay.
func (cl *cluster) lead(id int32, delay time.Duration) {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	if old := cl.resign; old != nil {
		time.AfterFunc(delay, old)
	}
	ctx, cancel := context.WithCancel(cl.t.Context())
	cl.leading, cl.resign = cl.brokers[id].c, cancel
	b := cl.brokers[id]
	cl.led.Go(func() {
		b.lead <- struct{}{}
		b.c.Lead(ctx)
		<-b.lead
	})
}

// start starts the process of a broker.
func (cl *cluster) start(id int32) {
	b := cl.brokers[id]
	ctx, kill := context.WithCancel(cl.t.Context())
	cl.mu.Lock()
	b.kill, b.hangs, b.leave, b.stopped = kill, false, false, false
	b.incarnation++
	cl.mu.Unlock()
	b.process.Go(func() { cl.run(ctx, b) })
}

func (cl *cluster) run(ctx context.Context, b *testBroker) {
	for ctx.Err() == nil {
		r, err := b.c.JoinCluster(ctx, metadata.Broker{ID: b.id, Incarnation: [16]byte{byte(b.id), b.incarnation}}, b.last)
		if err == nil && b.emptyDisk {
			_, err = b.c.ReportLostLogs(ctx, func(*metadata.Topic, int32) bool { return true })
		}
		if err == nil {
			cl.mu.Lock()
			b.registered, b.last, b.emptyDisk = r, LastRun{Epoch: r.Epoch}, false
			cl.mu.Unlock()
			break
		}
		backoff.Sleep(ctx, 100*time.Millisecond)
	}
	for ctx.Err() == nil {
		cl.mu.Lock()
		c, h := cl.leading, liveness.Heartbeat{ID: b.id, Epoch: b.registered.Epoch, Revision: b.c.Image().Revision(), Leave: b.leave}
		silent := b.hangs
		cl.mu.Unlock()
		if c != nil && !silent {
			if reply, err := c.Heartbeat(ctx, h); err == nil && reply.Stop {
				cl.mu.Lock()
				b.stopped = true
				cl.mu.Unlock()
			}
		}
		backoff.Sleep(ctx, 200*time.Millisecond)
	}
}

// kill ends the process of a broker. If `clean` is true, this is a clean shutdown: at its next start the broker knows that it has lost
// no records.
func (cl *cluster) kill(id int32, clean bool) {
	b := cl.brokers[id]
	cl.mu.Lock()
	b.kill()
	b.kill = nil
	cl.mu.Unlock()
	b.process.Wait()
	cl.mu.Lock()
	b.last.Clean = clean
	c, epoch := cl.leading, b.registered.Epoch
	cl.mu.Unlock()
	if c != nil {
		c.ConnectionEnded(id, epoch)
	}
}

func (cl *cluster) close() {
	for id, b := range cl.brokers {
		if b.kill != nil {
			cl.kill(id, true)
		}
	}
	if cl.resign != nil {
		cl.resign()
	}
	cl.led.Wait()
	for _, b := range cl.brokers {
		b.c.Close()
	}
	cl.store.Close()
}

// partitions returns the leader, the ISR and the ELR of each partition.
func (cl *cluster) partitions(topic string) (states []string) {
	img, err := cl.brokers[1].c.load(cl.t.Context())
	if err != nil {
		cl.t.Fatal(err)
	}
	t, _ := img.Image().Topic(topic)
	for _, p := range t.Partitions {
		states = append(states, fmt.Sprint(p.Leader, p.ISR, p.ELR))
	}
	return states
}

func (cl *cluster) expect(when, topic string, want ...string) {
	cl.t.Helper()
	if got := cl.partitions(topic); !slices.Equal(got, want) {
		cl.t.Errorf("%s: leader, ISR and ELR of the partitions are %q, want %q", when, got, want)
	}
}

func inCluster(t *testing.T, opts ClusterOptions, test func(t *testing.T, cl *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, store.Faults{}, 3, opts)
		defer cl.close()
		cl.lead(1, 0)
		for id := range cl.brokers {
			cl.start(id)
		}
		wait.Pass(time.Second)
		for _, id := range []int32{1, 2, 3} {
			if !cl.brokers[1].c.Image().Active(id) {
				t.Fatalf("broker %d is fenced after its first heartbeats", id)
			}
		}
		create(t, cl.brokers[1].c, NewTopic{Name: "t", Partitions: -1, ReplicationFactor: -1, Assignments: assigned([]int32{1, 2, 3}, []int32{2, 3, 1}, []int32{3, 1, 2})})
		create(t, cl.brokers[1].c, NewTopic{Name: "one", Partitions: -1, ReplicationFactor: -1, Assignments: assigned([]int32{3})})
		test(t, cl)
	})
}

// TestKilledBroker kills a broker. Its partitions must get other leaders before the session timeout ends. The killed broker may have lost
// records. So it must leave every ISR and ELR before it is unfenced.
func TestKilledBroker(t *testing.T) {
	inCluster(t, ClusterOptions{Rebalance: 300 * time.Second}, func(t *testing.T, cl *cluster) {
		cl.kill(3, false)
		synctest.Wait() // wait for all goroutines; the fake time does not move
		cl.expect("after the first kill", "t", "1 [1 2] []", "2 [2 1] []", "1 [1 2] []")
		cl.expect("after the first kill", "one", "-1 [] [3]")
		cl.kill(2, false)
		synctest.Wait()
		cl.expect("after the second kill", "t", "1 [1] [2]", "1 [1] [2]", "1 [1] [2]")
		cl.start(2)
		cl.start(3)
		wait.Pass(time.Second)
		cl.expect("after the restart", "t", "1 [1] []", "1 [1] []", "1 [1] []")
		cl.expect("after the restart", "one", "3 [3] []")
		img := cl.brokers[1].c.Image()
		if topic, _ := img.Topic("one"); !topic.Partitions[0].Recovering || !img.Active(2) || !img.Active(3) {
			t.Errorf("after the restart the partition with one replica is %+v and the brokers are %+v, want a recovering leader and active brokers", topic.Partitions[0], img.Brokers())
		}
		// The brokers catch up. The preferred leaders return.
		topic, _ := img.Topic("t")
		for i, p := range topic.Partitions {
			if _, err := cl.brokers[1].c.AlterPartition(t.Context(), topic.ID, int32(i), p, []int32{1, 2, 3}, nil); err != nil {
				t.Fatal(err)
			}
		}
		wait.Pass(301 * time.Second)
		cl.expect("after the rebalance", "t", "1 [1 2 3] []", "2 [1 2 3] []", "3 [1 2 3] []")
	})
}

// TestDamagedPartition damages or deletes the key of one partition, and then restarts a broker. The broker must become active again, and the
// other partitions must change as usual. The damaged partition keeps its last state, and the log does not repeat the error.
func TestDamagedPartition(t *testing.T) {
	for name, damage := range map[string]func(key string) store.Op{
		"malformed": func(key string) store.Op { return store.Put(key, []byte{0xff}) },
		"deleted":   store.Delete,
	} {
		t.Run(name, func(t *testing.T) { testDamagedPartition(t, damage) })
	}
}

func testDamagedPartition(t *testing.T, damage func(key string) store.Op) {
	inCluster(t, ClusterOptions{Rebalance: 10 * time.Second}, func(t *testing.T, cl *cluster) {
		c := cl.brokers[1].c
		topic, _ := c.Image().Topic("t")
		if _, _, err := cl.store.Txn(t.Context(), nil, []store.Op{damage(metadata.PartitionKey(topic.ID, 0))}); err != nil {
			t.Fatal(err)
		}
		cl.kill(3, false)
		synctest.Wait()
		cl.expect("after the kill", "one", "-1 [] [3]")
		cl.start(3)
		wait.Pass(time.Second)
		if !c.Image().Active(3) {
			t.Error("broker 3 has restarted, but it is fenced")
		}
		cl.expect("after the restart", "one", "3 [3] []")
		logged := cl.log.Len()
		wait.Pass(time.Minute)
		if later := cl.log.String()[logged:]; later != "" {
			t.Errorf("the controllers still write to the log:\n%.1000s", later)
		}
		topic, _ = c.Image().Topic("t")
		for i, want := range []string{"1 [1 2 3]", "2 [2 1]", "1 [1 2]"} {
			if p := topic.Partitions[i]; fmt.Sprint(p.Leader, p.ISR) != want {
				t.Errorf("the leader and the ISR of partition %d are %d %v, want %s", i, p.Leader, p.ISR, want)
			}
		}
	})
}

// TestHangingBroker stops the heartbeats of a broker whose machine still accepts connections.
func TestHangingBroker(t *testing.T) {
	inCluster(t, ClusterOptions{}, func(t *testing.T, cl *cluster) {
		hang := func(hangs bool) {
			cl.mu.Lock()
			defer cl.mu.Unlock()
			cl.brokers[2].hangs = hangs
		}
		hang(true)
		wait.Pass(DefaultSessionTimeout - 250*time.Millisecond)
		cl.expect("before the session timeout", "t", "1 [1 2 3] []", "2 [2 3 1] []", "3 [3 1 2] []")
		wait.Pass(250 * time.Millisecond)
		cl.expect("after the session timeout", "t", "1 [1 3] []", "3 [3 1] []", "3 [3 1] []")
		hang(false)
		wait.Pass(250 * time.Millisecond)
		if !cl.brokers[1].c.Image().Active(2) {
			t.Error("broker 2 sends heartbeats again, but it is still fenced")
		}
	})
}

// TestTakeover starts a new controller after a broker has died. The new controller has never got a heartbeat from this broker. But the
// broker's machine refuses a connection, so the new controller must fence the broker immediately.
func TestTakeover(t *testing.T) {
	inCluster(t, ClusterOptions{}, func(t *testing.T, cl *cluster) {
		cl.mu.Lock()
		cl.resign()
		cl.leading = nil
		cl.mu.Unlock()
		cl.kill(1, false)
		wait.Pass(time.Minute) // no controller runs, so no broker is fenced
		cl.expect("without a controller", "t", "1 [1 2 3] []", "2 [2 3 1] []", "3 [3 1 2] []")
		cl.lead(2, 0)
		synctest.Wait()
		cl.expect("after the takeover", "t", "2 [2 3] []", "2 [2 3] []", "3 [3 2] []")
		if img := cl.brokers[2].c.Image(); !img.Active(2) || !img.Active(3) {
			t.Errorf("the new controller fenced a living broker: %+v", img.Brokers())
		}
	})
}

// TestControlledShutdown checks that a broker gets the permission to stop only after the other brokers know the new leaders.
func TestControlledShutdown(t *testing.T) {
	inCluster(t, ClusterOptions{}, func(t *testing.T, cl *cluster) {
		b := cl.brokers[2]
		cl.mu.Lock()
		b.leave = true
		cl.mu.Unlock()
		wait.Until(t, "broker 2 may stop", func() bool {
			cl.mu.Lock()
			defer cl.mu.Unlock()
			return b.stopped
		})
		cl.expect("when broker 2 may stop", "t", "1 [1 3] []", "3 [3 1] []", "3 [3 1] []")
		cl.kill(2, true)
		cl.start(2)
		wait.Pass(time.Second)
		if r, _ := cl.brokers[1].c.Image().Broker(2); r.Fenced || r.Leaving {
			t.Errorf("after the restart the registration is %+v, want an active broker", r)
		}
	})
}

// TestTakenBrokerID starts a second process with the id of a living broker. The id must be refused, unless the second process has the log
// directories of the first process.
func TestTakenBrokerID(t *testing.T) {
	inCluster(t, ClusterOptions{}, func(t *testing.T, cl *cluster) {
		other := metadata.Broker{ID: 2, Incarnation: [16]byte{99}}
		if _, err := cl.brokers[3].c.JoinCluster(t.Context(), other, LastRun{}); !errors.Is(err, kerr.DuplicateBrokerRegistration) {
			t.Errorf("JoinCluster with the id of a living broker returns the error %v, want DuplicateBrokerRegistration", err)
		}
		if _, err := cl.brokers[1].c.UnregisterBroker(t.Context(), 2); !errors.Is(err, kerr.InvalidRequest) {
			t.Errorf("UnregisterBroker of a living broker returns the error %v, want InvalidRequest", err)
		}
		other.Endpoints = []metadata.Endpoint{{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: "elsewhere", Port: 9092}}
		if _, err := cl.brokers[3].c.JoinCluster(t.Context(), other, LastRun{Epoch: cl.brokers[2].registered.Epoch}); !errors.Is(err, kerr.DuplicateBrokerRegistration) {
			t.Errorf("JoinCluster with a copy of the directories returns the error %v, want DuplicateBrokerRegistration", err)
		}
		other.Endpoints = cl.brokers[2].registered.Endpoints
		// The second process has locked the log directories of broker 2, and has read the epoch in them. So the old process of broker 2
		// must have ended, and the id is free.
		r, err := cl.brokers[3].c.JoinCluster(t.Context(), other, LastRun{Epoch: cl.brokers[2].registered.Epoch, Clean: true})
		if err != nil || !r.Fenced || r.Unclean {
			t.Errorf("JoinCluster with the log directories of broker 2 returns %+v and the error %v, want a fenced registration", r, err)
		}
		synctest.Wait()
		for id, want := range map[int32]bool{1: false, 2: true} {
			if c := cl.brokers[id].c; c.Superseded(c.Image()) != want {
				t.Errorf("Superseded of broker %d is not %v", id, want)
			}
		}
		if _, err := cl.brokers[1].c.Heartbeat(t.Context(), liveness.Heartbeat{ID: 2, Epoch: cl.brokers[2].registered.Epoch}); !errors.Is(err, kerr.StaleBrokerEpoch) {
			t.Errorf("a heartbeat of the old process returns the error %v, want StaleBrokerEpoch", err)
		}
		if _, err := cl.brokers[2].c.Heartbeat(t.Context(), liveness.Heartbeat{ID: 2, Epoch: r.Epoch}); !errors.Is(err, kerr.NotController) {
			t.Errorf("a heartbeat to a broker that is not the controller returns the error %v, want NotController", err)
		}
	})
}

// TestUncleanElection lets all replicas of two partitions fail. Then the broker returns that left the ISR first, so it may lack committed
// records. It must become the leader only of the topic with unclean.leader.election.enable=true.
func TestUncleanElection(t *testing.T) {
	inCluster(t, ClusterOptions{}, func(t *testing.T, cl *cluster) {
		for name, unclean := range map[string]string{"available": "true", "consistent": "false"} {
			create(t, cl.brokers[1].c, NewTopic{Name: name, Partitions: -1, ReplicationFactor: -1, Assignments: assigned([]int32{2, 3}),
				Configs: map[string]string{uncleanLeaderElection: unclean, minInsyncReplicas: "1"}})
		}
		for _, id := range []int32{3, 2} {
			cl.kill(id, true)
			synctest.Wait()
		}
		cl.expect("after two shutdowns", "available", "-1 [] [2]")
		cl.expect("after two shutdowns", "consistent", "-1 [] [2]")
		cl.start(3)
		wait.Pass(time.Second)
		cl.expect("after the return of broker 3", "available", "3 [3] []")
		cl.expect("after the return of broker 3", "consistent", "-1 [] [2]")
		if topic, _ := cl.brokers[1].c.Image().Topic("available"); !topic.Partitions[0].Recovering {
			t.Error("the leader of the partition is not recovering after an unclean election")
		}
		cl.start(2)
		wait.Pass(time.Second)
		cl.expect("after the return of broker 2", "consistent", "2 [2] []")
	})
}

// TestUnregisteredBrokerReturns unregisters a dead broker that is an eligible leader replica. Then the broker returns with an empty
// disk. It must not become the leader, because it has lost all records.
func TestUnregisteredBrokerReturns(t *testing.T) {
	inCluster(t, ClusterOptions{}, func(t *testing.T, cl *cluster) {
		cl.kill(3, false)
		// Wait until the controller has fenced broker 3, before broker 2 is killed. Without broker 3, the ISR still has min.insync.replicas
		// members, so broker 3 does not become an eligible leader replica. Without broker 2, the ISR is too small, so broker 2 becomes an
		// eligible leader replica.
		synctest.Wait()
		cl.kill(2, false)
		synctest.Wait()
		cl.expect("after two kills", "t", "1 [1] [2]", "1 [1] [2]", "1 [1] [2]")
		if _, err := cl.brokers[1].c.UnregisterBroker(t.Context(), 2); err != nil {
			t.Fatal(err)
		}
		cl.brokers[2].last = LastRun{}
		cl.start(2)
		wait.Pass(time.Second)
		if !cl.brokers[1].c.Image().Active(2) {
			t.Error("broker 2 has returned, but it is fenced")
		}
		cl.expect("after the return", "t", "1 [1] []", "1 [1] []", "1 [1] []")
	})
}

// TestLastLeaderLosesDisk ends all brokers. Broker 2 was the last leader, and returns with an empty disk. If it became the leader again, the
// other brokers would delete all their records. So the partition must wait for an unclean election, which must choose another replica. A
// partition without other replicas must not wait.
func TestLastLeaderLosesDisk(t *testing.T) {
	for name, clean := range map[string]bool{"killed": false, "stopped": true} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, ClusterOptions{}, func(t *testing.T, cl *cluster) {
				c := cl.brokers[1].c
				for _, topic := range []struct {
					name, unclean string
					replicas      []int32
				}{{"consistent", "false", []int32{2, 3, 1}}, {"available", "true", []int32{2, 3, 1}}, {"single", "false", []int32{2}}} {
					create(t, c, NewTopic{Name: topic.name, Partitions: -1, ReplicationFactor: -1, Assignments: assigned(topic.replicas),
						Configs: map[string]string{uncleanLeaderElection: topic.unclean, minInsyncReplicas: "1"}})
				}
				for _, id := range []int32{1, 3, 2} {
					cl.kill(id, clean)
					synctest.Wait()
				}
				cl.expect("without brokers", "consistent", "-1 [] [2]")
				cl.brokers[2].last, cl.brokers[2].emptyDisk = LastRun{}, true
				cl.start(2)
				wait.Pass(time.Second)
				cl.expect("after the return of broker 2", "consistent", "-1 [] []")
				cl.expect("after the return of broker 2", "available", "-1 [] []")
				cl.expect("after the return of broker 2", "single", "2 [2] []")
				cl.start(3)
				wait.Pass(time.Second)
				cl.expect("after the return of broker 3", "consistent", "-1 [] []")
				cl.expect("after the return of broker 3", "available", "3 [3] []")
				errs, rev := c.ElectLeaders(t.Context(), []TopicPartition{{"consistent", 0}}, ElectUnclean)
				if errs[0] != nil {
					t.Errorf("the unclean election returns the error %v", errs[0])
				}
				await(t, c, rev)
				cl.expect("after the unclean election", "consistent", "3 [3] []")
			})
		})
	}
}

// TestOldCopyOfLogDirectories restarts a broker after a clean shutdown. It is an eligible leader replica. But if its log directories are an
// old copy, it lacks records. So it must not stay in the ELR, although the old copy also comes from a clean shutdown.
func TestOldCopyOfLogDirectories(t *testing.T) {
	for name, tt := range map[string]struct {
		age  int64 // how much older the broker epoch in the log directories is
		want string
	}{
		"the log directories of the last run": {0, "1 [1] [2]"},
		"an old copy":                         {1, "1 [1] []"},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, ClusterOptions{}, func(t *testing.T, cl *cluster) {
				for _, id := range []int32{3, 2} { // TestUnregisteredBrokerReturns explains why broker 2 becomes an eligible leader replica
					cl.kill(id, true)
					synctest.Wait()
				}
				cl.expect("after two shutdowns", "t", "1 [1] [2]", "1 [1] [2]", "1 [1] [2]")
				cl.brokers[2].last.Epoch -= tt.age
				cl.start(2)
				wait.Pass(time.Second)
				if !cl.brokers[1].c.Image().Active(2) {
					t.Error("broker 2 has returned, but it is fenced")
				}
				cl.expect("after the return", "t", tt.want, tt.want, tt.want)
			})
		})
	}
}

// TestLeaveISR lets broker 3 leave the ISR of all its partitions. Broker 3 stays the leader of a partition that no other broker can
// lead.
func TestLeaveISR(t *testing.T) {
	inCluster(t, ClusterOptions{}, func(t *testing.T, cl *cluster) {
		n, err := cl.brokers[3].c.LeaveISR(t.Context(), func(string, int32) bool { return true })
		if n != 3 || err != nil {
			t.Errorf("LeaveISR has changed %d partitions, error %v; want 3 partitions", n, err)
		}
		wait.Pass(10 * time.Second)
		cl.expect("after LeaveISR", "t", "1 [1 2] []", "2 [2 1] []", "1 [1 2] []")
		cl.expect("after LeaveISR", "one", "3 [3] []")
		if !cl.brokers[1].c.Image().Active(3) {
			t.Error("broker 3 is fenced")
		}
	})
}
