//go:build synctests && long

package commands

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/cli/call"
	"blumfeld/integration/wait"
)

// fillForMove writes 4 MB to partition 0, in batches so small that a throttle can pause between them.
func (c *target) fillForMove(topic string) {
	c.t.Helper()
	client := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(1<<18))
	var records []*kgo.Record
	for range 20 {
		records = append(records, &kgo.Record{Topic: topic, Value: make([]byte, 200_000)})
	}
	if err := client.ProduceSync(c.t.Context(), records...).FirstErr(); err != nil {
		c.t.Fatal(err)
	}
}

// awaitNoThrottle waits until neither a topic nor broker 1 has a throttle.
func (c *target) awaitNoThrottle(topic string) {
	c.t.Helper()
	admin := kadm.NewClient(c.client())
	wait.For(c.t, func() error {
		topics, err := admin.DescribeTopicConfigs(c.t.Context(), topic)
		if err != nil {
			return err
		}
		for _, config := range topics[0].Configs {
			if strings.Contains(config.Key, ".throttled.") && config.MaybeValue() != "" {
				return fmt.Errorf("%s is %s", config.Key, config.MaybeValue())
			}
		}
		if out := c.cluster("config").want(0).out; strings.Contains(out, "throttled.rate") || strings.Contains(out, "log.dirs.io") {
			return fmt.Errorf("the broker has a throttle:\n%s", out)
		}
		return nil
	})
}

func TestClusterMove(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		topic, n := c.placedTopic("move", 6, 1, "3"), len(c.brokers)
		c.cluster("move").want(call.Usage, `no topics specified`)
		c.cluster("move no-such-topic").want(call.NotFound)
		c.cluster("move %s --to 9", topic).want(call.NotFound, `no broker 9`)
		c.cluster("move %s --to 1,1", topic).want(call.Usage, `specified twice`)
		c.cluster("move %s --replicas 0", topic).want(call.Usage)
		c.cluster("move %s --throttle fast", topic).want(call.Usage, `50MB`)
		c.cluster("move %s --replicas %d", topic, n+1).want(call.Failed, fmt.Sprintf(`needs %d replicas, but has only %d`, n+1, n))
		c.cluster("move %s --replicas 1", topic).want(0, `No reassignments needed`)
		c.cluster("move %s --list --json", topic).want(0, `\A\[\]\n\z`)
		if n == 1 {
			c.cluster("move %s --off 1", topic).want(call.Failed, `has only 0`)
			return
		}
		c.fillForMove(topic)
		c.cluster("move %s --to 1", topic).want(call.Usage, `^4 moves, .* to copy`, `acks=all will fail .*: `+topic, `Add --yes`)
		c.runAs(types("y\n"), clusterArgs("move %s --to 1", topic)...).want(0, `\[#{30}\] 100% 4 of 4 moves`, `Finished 4 moves`)
		c.awaitPlacement(topic, func(p kadm.PartitionDetail) bool { return slices.Equal(p.Replicas, []int32{1}) })
		c.awaitCluster("move "+topic+" -p 0 --to 3,1,2 --dry-run", 0, `-0 +1 +3,1,2 `)
		var plan []struct{ To []int32 }
		c.cluster("move %s --dry-run --json", topic).decode(&plan)
		// The topics of other tests break the tie between brokers 2 and 3.
		if text := fmt.Sprint(plan); len(plan) != 4 || strings.Count(text, "[2]") != 2 || strings.Count(text, "[3]") != 2 {
			t.Errorf("the plan for even counts is %v", plan)
		}
		c.cluster("move %s --replicas 2 --yes", topic).want(0, `-0 +1 +1,[23] +3\.8 MiB$`, `^100% 6 of 6 moves, 3.8 MiB of 3.8 MiB$`)
		c.awaitPlacement(topic, func(p kadm.PartitionDetail) bool { return len(p.ISR) == 2 })
		c.awaitCluster("move "+topic+" --to 3 --dry-run", call.Failed, `lower --replicas`)
		c.awaitCluster("move "+topic+" -p 0 --to 3 --dry-run", 0, `-0 +1,[23] +3 `)
		c.cluster("move %s --off 1 --yes", topic).want(0)
		c.awaitPlacement(topic, func(p kadm.PartitionDetail) bool { return len(p.ISR) == 2 && !slices.Contains(p.Replicas, 1) })
	})
}

// TestClusterMoveThrottled is the only test that throttles a shared cluster, because the rates belong to the brokers.
func TestClusterMoveThrottled(t *testing.T) {
	test := func(t *testing.T, c *target) {
		topic := c.placedTopic("throttled", 1, 1, "1")
		c.cluster("move %s --to 1 --yes", topic).want(0)
		c.awaitPlacement(topic, func(p kadm.PartitionDetail) bool { return slices.Equal(p.Replicas, []int32{1}) })
		c.fillForMove(topic)
		var dirs []struct {
			Broker   int32
			Path     string
			Replicas []struct{ Bytes int64 }
		}
		c.until(clusterArgs("dirs %s --json", topic), `"bytes":40\d{5}\}`).decode(&dirs)
		if dirs[1].Broker != 1 {
			t.Fatal("this test needs two log.dirs on broker 1")
		}
		from, to := dirs[0].Path, dirs[1].Path
		if len(dirs[0].Replicas) == 0 {
			from, to = to, from
		}
		c.cluster("move %s --broker 1 --to-dir /nowhere", topic).want(call.NotFound, `no log directory "/nowhere"`)
		c.moveSlowly(topic, fmt.Sprintf("--broker 1 --off-dir %s --to-dir %s/", from, to), ` +1:`+from+` +1:`+to+` `)
		c.awaitCluster("dirs "+topic, 0, `^1 +`+to+` +`+topic+`-0 +3.8 MiB$`)
		c.awaitCluster("dirs", 0, `^1 +`+to+` +online +\d+ `)
		if len(c.brokers) > 1 {
			c.moveSlowly(topic, "--to 2", ` +1 +2 `)
			c.awaitPlacement(topic, func(p kadm.PartitionDetail) bool { return p.Leader == 2 })
			c.cluster("move %s --to 1 --throttle 1GB --yes", topic).want(0)
			c.awaitNoThrottle(topic)
		}
	}
	if *against != "" {
		each(t, test)
	} else {
		eachOwn(t, test, "log.dirs=/memory/a,/memory/b")
	}
}

// moveSlowly starts a move that takes hours, interrupts the command, and cancels the move. Then it starts the move again, and speeds it up.
func (c *target) moveSlowly(topic, goal, row string) {
	c.t.Helper()
	slow := c.start(user{}, clusterArgs("move %s %s --throttle 1KB --yes", topic, goal)...)
	wait.Until(c.t, "the command shows its progress", func() bool { return strings.Contains(slow.err.String(), "% 0 of 1 move") })
	slow.interrupt()
	slow.wait().want(call.Interrupted, `The reassignment continues`)
	c.awaitEverywhere("move --list "+topic, row)
	c.cluster("move %s --replicas 1", topic).want(call.Failed, `already being reassigned`)
	c.awaitCluster("status", 0, `moving: .*`+topic)
	c.cluster("move %s --cancel", topic).want(call.Usage, row, `Add --yes`)
	c.cluster("move %s --cancel --yes", topic).want(0, `^Canceled 1 move`)
	c.awaitEverywhere("move --list "+topic, `No reassignments in progress`)
	c.awaitNoThrottle(topic)

	c.cluster("move %s %s --throttle 1KB --detach --yes", topic, goal).want(0, `--follow to wait`)
	c.awaitEverywhere("move --list "+topic, row)
	c.cluster("move %s --follow --throttle 1GB", topic).want(0, `^Finished 1 move`)
	c.awaitNoThrottle(topic)
}

// lateConfigs is a connection to a broker that, like Apache Kafka, applies a change of configuration after its response.
type lateConfigs struct {
	net.Conn
	apply func(frame []byte)
}

func (c lateConfigs) Write(frame []byte) (int, error) {
	if kmsg.Key(binary.BigEndian.Uint16(frame[4:])) != kmsg.IncrementalAlterConfigs {
		return c.Conn.Write(frame)
	}
	c.apply(slices.Clone(frame))
	validateOnly := slices.Clone(frame)
	validateOnly[len(frame)-2] = 1 // the last field before the empty list of tags
	return c.Conn.Write(validateOnly)
}

func TestClusterMoveWaitsForItsThrottle(t *testing.T) {
	t.Parallel()
	test := func(goal string) func(*testing.T, *target) {
		return func(t *testing.T, c *target) {
			c.nodes.CreateTopicOn(c.client(), "orders", []int32{1})
			c.fillForMove("orders")
			var late sync.WaitGroup
			c.dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := c.nodes.Dial(ctx, network, address)
				return lateConfigs{conn, func(frame []byte) {
					late.Go(func() {
						<-time.After(3 * time.Second)
						conn, err := c.nodes.Dial(t.Context(), network, address)
						if err != nil {
							t.Error(err)
							return
						}
						defer conn.Close()
						if _, err = conn.Write(frame); err == nil {
							_, err = conn.Read(make([]byte, 1))
						}
						if err != nil {
							t.Error(err)
						}
					})
				}}, err
			}
			c.cluster("move orders %s --throttle 1KB --detach --yes", goal).want(0)
			late.Wait()
			c.awaitEverywhere("move --list", `^orders-0 `)
		}
	}
	t.Run("to a directory", func(t *testing.T) {
		own(t, true, test("--broker 1 --to-dir /memory/b"), "log.dirs=/memory/a,/memory/b")
	})
	t.Run("to a broker", func(t *testing.T) { own(t, false, test("--to 2")) })
}

// awaitEverywhere waits until a command succeeds with each broker as its seed.
func (c *target) awaitEverywhere(line, pattern string) {
	c.t.Helper()
	for _, address := range c.brokers {
		c.awaitCluster(line+" -b "+address, 0, pattern)
	}
}

func TestClusterMoveCancelledByOthers(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		c.nodes.CreateTopicOn(c.client(), "orders", []int32{1})
		c.fillForMove("orders")
		slow := c.start(user{}, clusterArgs("move orders --to 2 --throttle 1KB --yes")...)
		c.awaitEverywhere("move --list", `^orders-0 `)
		if _, err := kadm.NewClient(c.client()).AlterPartitionAssignments(t.Context(), kadm.AlterPartitionAssignmentsReq{"orders": {0: nil}}); err != nil {
			t.Fatal(err)
		}
		slow.wait().want(call.Failed, `orders-0 did not complete`)
		c.awaitNoThrottle("orders")
	})
}
