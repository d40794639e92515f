//go:build synctests && long

package commands

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/cli/call"
	"blumfeld/integration/wait"
)

// commitOffsets gives a group without members offsets for the first partitions of a topic.
func (c *target) commitOffsets(group, topic string, offsets ...int64) {
	c.t.Helper()
	var all kadm.Offsets
	for p, offset := range offsets {
		all.AddOffset(topic, int32(p), offset, -1)
	}
	admin := kadm.NewClient(c.client())
	wait.For(c.t, func() error { return admin.CommitAllOffsets(c.t.Context(), group, all) })
}

// wantOffsets checks the offsets of a group, like "[3 5]".
func (c *target) wantOffsets(group, want string) {
	c.t.Helper()
	var described struct{ Partitions []struct{ Offset int64 } }
	c.until([]string{"group", "describe", group, "--json"}).decode(&described)
	var offsets []int64
	for _, p := range described.Partitions {
		offsets = append(offsets, p.Offset)
	}
	if got := fmt.Sprint(offsets); got != want {
		c.t.Fatalf("the group %s has the offsets %s, want %s", group, got, want)
	}
}

// joinStreams adds a member to a streams group, and returns when it has its tasks.
func (c *target) joinStreams(group, topic string) (leave func()) {
	c.t.Helper()
	client := c.client(kgo.ClientID("worker"))
	beat := func(in *kmsg.StreamsGroupHeartbeatRequest) (*kmsg.StreamsGroupHeartbeatResponse, error) {
		in.Group, in.MemberID = group, "streams-member"
		coordinator := kadm.NewClient(client).FindGroupCoordinators(c.t.Context(), group)[group]
		if coordinator.Err != nil {
			return nil, coordinator.Err
		}
		out, err := in.RequestWith(c.t.Context(), client.Broker(int(coordinator.NodeID)))
		if err != nil {
			return nil, err
		}
		return out, kerr.ErrorForCode(out.ErrorCode)
	}
	in := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	in.ProcessID, in.RebalanceTimeoutMillis = new("process"), 60_000
	in.ActiveTasks, in.StandbyTasks, in.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	in.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{topic}}},
	}
	wait.For(c.t, func() error {
		out, err := beat(in)
		if err != nil || len(out.ActiveTasks) > 0 {
			return err
		}
		in = kmsg.NewPtrStreamsGroupHeartbeatRequest()
		in.MemberEpoch = out.MemberEpoch
		return fmt.Errorf("the member has no tasks: %+v", out)
	})
	return func() {
		in := kmsg.NewPtrStreamsGroupHeartbeatRequest()
		in.MemberEpoch = -1
		wait.For(c.t, func() error { _, err := beat(in); return err })
	}
}

// Each type of group is shown with its member, refuses changes while it has one, and is then reset and deleted.
func TestGroupTypes(t *testing.T) {
	consumer := func(c *target, topic string, opts ...kgo.Opt) func() {
		return c.client(append(opts, kgo.ClientID("worker"), kgo.ConsumeTopics(topic))...).Close
	}
	for kind, join := range map[string]func(c *target, group, topic string) (leave func()){
		"classic": func(c *target, group, topic string) func() {
			return consumer(c, topic, kgo.ConsumerGroup(group), kgo.DisableAutoCommit())
		},
		"consumer": func(c *target, group, topic string) func() {
			return consumer(c, topic, kgo.ConsumerGroup(group), kgo.DisableAutoCommit(), kgo.ServerSideBalancer(), kgo.Balancers(kgo.RangeBalancer()))
		},
		"share":   func(c *target, group, topic string) func() { return consumer(c, topic, kgo.ShareGroup(group)) },
		"streams": (*target).joinStreams,
	} {
		t.Run(kind, func(t *testing.T) {
			each(t, func(t *testing.T, c *target) {
				orders, group := c.hourlyTopic("orders", 2), c.name("billing")
				describe := []string{"group", "describe", group}
				leave := join(c, group, orders)
				c.until(describe, `^Type: +`+kind+`$`, `^State: +Stable$`, `^Members: +1$`, `^worker +\S+ +\S+ +`+orders+`:0,1\b`, `^`+orders+` +1 +\S+ +10 `)
				c.until(append(describe, "--json"), `"client_id":"worker",`, `"assigned":\[\{"topic":"`+orders+`","partitions":\[0,1\]\}\],"standby":\[\]`)
				c.until([]string{"group", "list", "--type", kind, "--state", "stable", "--topic", orders}, `\A.*\n`+group+` +`+kind+` +Stable +1 +\S+ +`+orders+`\n\z`)
				c.run("group", "reset", group, "--to", "earliest", "-t", orders, "-y").want(call.Failed, `has 1 member`, `Stop its consumers`)
				c.run("group", "delete", group, "-y").want(call.Failed, `has 1 member`)
				c.run("group", "delete-offsets", group, "-t", orders, "-y").want(call.Failed, `stop those consumers`)
				if kind != "share" {
					c.until(describe, `^Lag: +20$`, `^`+orders+` +1 +- +10 +10 +worker$`)
				}

				leave()
				c.until(describe, `^State: +Empty$`)
				if *against == "" {
					c.until(describe, `^History since \d`, ` worker \(.{6}\) +\S+ +joined`, ` stable with 1 member; `, ` left after \d`)
					c.until(append(describe, "--json"), `"history":\{"since":"[^"]+","truncated":false,"events":\[\{"time":"[^"]+","event":"joined",`)
				}
				c.run("group", "reset", group, "--to", "4", "-t", orders, "-y").want(0, `^Reset 2 offsets`)
				c.until(describe, `^Lag: +12$`, `^`+orders+` +1 +4 +10 +6\b`)
				c.run("group", "reset", group, "--shift", "-1", "-t", orders+":1", "-y").want(0, `^`+orders+` +1 +4 +3 +-1$`)
				c.until([]string{"group", "list", "--json"}, `\{"name":"`+group+`","type":"`+kind+`","state":"Empty","member_count":0,"lag":13,"topics":\["`+orders+`"\],"total_lag":13\}`)
				prices := c.hourlyTopic("prices", 1)
				c.run("group", "reset", group, "--to", "1", "-t", prices, "-y").want(0)
				c.wantOffsets(group, "[4 3 1]")
				c.run("group", "delete-offsets", group, "-t", orders, "-y").want(0, `^Deleted 2 offsets`)
				c.wantOffsets(group, "[1]")
				c.run("group", "delete", group, "-y").want(0, `^Deleted group `+group+`\.$`)
				wait.For(t, func() error { return c.run(describe...).check(call.NotFound, `blumfeld group list`) })
			})
		})
	}
}

func TestGroupReset(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		orders, prices := c.hourlyTopic("orders", 3), c.hourlyTopic("prices", 1)
		c.run("topic", "trim", orders, "--before", "2", "-y").want(0)
		// The group has an offset in two of the three partitions of orders, and in prices.
		for i, tc := range []struct{ flags, want string }{
			{"--to earliest", "[2 2 0]"},
			{"--to latest", "[10 10 10]"},
			{"--to latest -t " + orders, "[10 10 10 7]"},
			{"--to 3 -t " + orders + ":1 -t " + prices, "[5 3 3]"},
			{"--to 1000 -t " + orders + ":0,2", "[10 6 10 7]"},
			{"--to 150m", "[8 8 8]"},
			{"--to 1m", "[10 10 10]"},
			{"--to 1960-01-01", "[2 2 0]"},
			{"--shift -4", "[2 2 3]"},
			{"--shift 1 -t " + orders, "[6 7 7]"},
			{"--shift 9223372036854775807", "[10 10 10]"},
			{"--to latest --dry-run", "[5 6 7]"},
		} {
			group := c.name(fmt.Sprint("group-", i))
			c.commitOffsets(group, orders, 5, 6)
			c.commitOffsets(group, prices, 7)
			c.run(append([]string{"group", "reset", group, "--yes"}, strings.Fields(tc.flags)...)...).want(0)
			c.wantOffsets(group, tc.want)
		}

		billing := c.name("billing")
		reset := func(args ...string) result { return c.run(append([]string{"group", "reset", billing}, args...)...) }
		reset("--to", "5", "-t", prices, "-y").want(call.NotFound, `--create`)
		c.run("group", "reset", "", "--to", "5", "-t", prices, "--create", "-y").want(call.NotFound)
		reset("--to", "5", "--create", "-y").want(call.Failed, `no offsets to reset`)
		reset("--to", "5", "-t", prices, "--create", "-y", "--json").want(0, `"partition":0,"old_offset":null,"new_offset":5\}`)
		reset("--to", "latest").want(call.Usage, `^`+prices+` +0 +5 +10 +\+5$`, `--yes`)
		reset("-y").want(call.Usage)
		reset("--to", "", "-y").want(call.Usage, `is empty`)
		reset("--shift", "many", "-y").want(call.Usage, `not a number`)
		reset("--to", "0", "-t", prices+":", "-y").want(call.Usage, `not a partition`)
		reset("--to", "0", "-t", prices+":1", "-y").want(call.NotFound, `no partition 1`)
		reset("--to", "0", "-t", c.name("missing"), "-y").want(call.NotFound, `does not exist`)
		c.runAs(types("\n"), "group", "reset", billing, "--to", "0").want(call.Failed, `Reset 1 offset of group `+billing+`\?`)
		c.wantOffsets(billing, "[5]")
		c.runAs(types("y\n"), "group", "reset", billing, "--to", "0").want(0)
		c.wantOffsets(billing, "[0]")
	})
}

func TestGroupDelete(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		orders, billing, hostile := c.hourlyTopic("orders", 2), c.name("billing"), c.name("a\x1b[2J\nb")
		c.commitOffsets(billing, orders, 1, 2)
		c.commitOffsets(hostile, orders, 1)
		const escaped = `\A[^\x1b]*a\\x1b\[2J\\nb[^\x1b]*\z`
		c.until([]string{"group", "list"}, escaped)
		c.until([]string{"group", "describe", hostile}, escaped)
		c.until([]string{"__complete", "group", "delete", "bil"}, `^`+billing+`$`)
		c.run("group", "list", "--type", "queue").want(call.Usage, `classic, consumer, share, streams`)

		c.run("group", "delete", billing, hostile).want(call.Usage, escaped, `^`+billing+` +classic +2 +`+orders+`$`)
		c.run("group", "delete", billing, c.name("missing"), "-y").want(call.NotFound)
		c.wantOffsets(billing, "[1 2]")
		c.runAs(types("y\n"), "group", "delete", billing, hostile).want(0, escaped, `^Deleted group `+billing)
		c.until([]string{"group", "list", "--topic", orders, "--json"}, `\A\[\]\n\z`)
	})
}

// A broker hangs, and the controller has not noticed it yet. Commands and the console show what the others know, and wait for it only once.
func TestReadsWithASilentBroker(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		c.run("topic", "create", "orders:3:1").want(0)
		groups := make(map[int32]string) // by coordinator
		for i := 0; len(groups) < 3; i++ {
			name := fmt.Sprint("group-", i)
			c.commitOffsets(name, "orders", 0, 0, 0)
			groups[c.nodes.Coordinator(c.client(), name)] = name
		}
		active := c.nodes.ActiveController()
		victim := (active + 1) % 3
		silent := fmt.Sprintf("broker %d did not respond", victim+1)
		c.brokers = c.brokers[active : active+1]
		c.until([]string{"group", "list"})
		c.nodes.Pause(victim)

		began := time.Now() // after about 6 s the other brokers take over the groups of the silent one
		c.run("topic", "list").want(0, `^orders`)
		c.run("topic", "describe", "orders", "--timeout", "1s").want(call.Unreachable, `^Records: +-$`, ` 0 +0 +0 B$`, ` - +- +-$`, `^warning: `+silent, `incomplete`)
		c.run("group", "list", "--timeout", "1s").want(call.Unreachable, `^`+groups[int32(active+1)]+` `, silent)
		c.run("group", "describe", groups[int32(victim+1)], "--timeout", "1s").want(call.Unreachable, `cannot determine whether`)
		c.run("group", "reset", groups[int32(active+1)], "--to", "0", "-y", "--timeout", "1s").want(call.Unreachable, `nothing was changed`)
		c.run("topic", "trim", "orders", "--all", "-y", "--timeout", "1s").want(call.Unreachable, `nothing was deleted`)
		if took := time.Since(began); took > 5500*time.Millisecond {
			t.Errorf("five commands that wait 1 s each took %v", took)
		}

		began = time.Now()
		request, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+c.brokers[0]+"/console/", nil)
		c.nodes.Check(err)
		request.SetBasicAuth("user", consolePassword)
		response, err := (&http.Transport{DialContext: c.dial, DisableKeepAlives: true}).RoundTrip(request)
		c.nodes.Check(err)
		defer response.Body.Close()
		page, err := io.ReadAll(response.Body)
		c.nodes.Check(err)
		if took := time.Since(began); took > 7*time.Second || strings.Count(string(page), silent) != 1 || !strings.Contains(string(page), "topic?name=orders") {
			t.Errorf("after %v, the overview is\n%s", took, page)
		}
		c.nodes.Resume(victim)
	}, "broker.session.timeout.ms=60000")
}

// The only replica of a partition is on a dead broker.
func TestPartitionWithoutALeader(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		c.run("topic", "create", "orders:3:1").want(0)
		c.commitOffsets("billing", "orders", 0, 0, 0)
		c.nodes.AwaitInSync(c.client(), "__consumer_offsets")
		c.nodes.Kill(2)
		c.brokers = c.brokers[:2]
		for _, broker := range c.brokers {
			c.until([]string{"topic", "describe", "orders", "--json", "-b", broker}, `"records":null`, `"leader":null,"replicas":\[3\]`)
		}
		c.until([]string{"group", "describe", "billing"}, `^orders +\d +0 +- +- `, `^orders +\d +0 +0 +0 `)
		c.run("group", "reset", "billing", "--to", "latest", "-y").want(call.Failed, `LEADER_NOT_AVAILABLE`, `nothing was changed`)
		c.run("topic", "trim", "orders", "--all", "-y").want(call.Failed, `no reachable leader`)
		c.run("topic", "delete", "orders", "-y").want(0)
	})
}

func TestLagWithoutCommits(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		orders, billing := c.hourlyTopic("orders", 3), c.name("billing")
		c.commitOffsets(billing, orders, 7)
		c.run("topic", "trim", orders, "--before", "4", "-p", "2").want(call.Usage, `have not yet consumed all of these records: `+billing)
		c.run("topic", "trim", orders, "--before", "4", "-p", "2", "-y").want(0)
		c.until([]string{"group", "describe", billing}, `^Lag: +19$`, `^No commit: +2 partitions with 16 records`, ` 0 +7 +10 +3 .*\n.* 1 +- +10 +10 .*\n.* 2 +- +10 +6 `)
		c.until([]string{"group", "describe", billing, "--json"}, `"lag":3,.*"total_lag":19,`, `"uncommitted":.*"partition":2,"offset":null,"end_offset":10,"lag":6\}\]`)
		c.until([]string{"group", "list", "-t", orders}, `^`+billing+` .* 19 `)
		c.until([]string{"topic", "describe", orders}, `^`+billing+` +Empty +19$`)
		c.until([]string{"topic", "describe", orders, "--json"}, `"lag":3,"total_lag":19`)
		c.run("group", "reset", billing, "--to", "latest", "-y").want(0, `Skipping 2 partitions`)
		c.wantOffsets(billing, "[10]")
	})
}

// The group goes on reading prices.
func TestGroupDeleteOffsets(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		orders, prices, billing := c.hourlyTopic("orders", 3), c.hourlyTopic("prices", 1), c.name("billing")
		c.commitOffsets(billing, orders, 1, 2, 3)
		c.commitOffsets(billing, prices, 4)
		c.client(kgo.ConsumerGroup(billing), kgo.ConsumeTopics(prices), kgo.DisableAutoCommit())
		c.until([]string{"group", "describe", billing}, `^State: +Stable$`)
		remove := func(args ...string) result {
			return c.run(append([]string{"group", "delete-offsets", billing}, args...)...)
		}
		remove("-y").want(call.Usage, `--topic`)
		remove("-t", orders, "-t", prices, "-y").want(call.Usage, `one topic`)
		remove("-t", orders+":x", "-y").want(call.Usage, `not a partition`)
		remove("-t", "", "-y").want(call.NotFound, `no offset`)
		remove("-t", orders+":0,3", "-y").want(call.NotFound, `partition 3`)
		remove("-t", orders).want(call.Usage, `^`+orders+` +2 +3$`, `--yes`)
		remove("-t", orders+":1", "-y", "--json").want(0, `"partition":1,"old_offset":2,"new_offset":null`)
		c.wantOffsets(billing, "[1 3 4]")
		remove("-t", orders, "-y").want(0, `^Deleted 2 offsets`)
		c.wantOffsets(billing, "[4]")
		c.until([]string{"group", "describe", billing}, `^Lag: +6$`)
	})
}
