//go:build synctests && long

package bubble

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/integration/wait"
	"blumfeld/internal/election"
)

const noBalance = "blumfeld.balance.enable=false"

// ledger has the acknowledged values of each partition.
type ledger struct {
	*nodes
	values map[string]map[int32][]string
}

func newLedger(c *nodes) *ledger { return &ledger{c, map[string]map[int32][]string{}} }

// write adds a record to some partitions, in a transaction if there is an id for it.
func (l *ledger) write(txnID, topic string, partitions ...int32) {
	l.T.Helper()
	opts := []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner())}
	if txnID != "" {
		opts = append(opts, kgo.TransactionalID(txnID))
	}
	cl := l.Client(opts...)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(l.T.Context(), wait.Limit)
	defer cancel()
	if txnID != "" {
		l.Check(cl.BeginTransaction())
	}
	if l.values[topic] == nil {
		l.values[topic] = map[int32][]string{}
	}
	for _, p := range partitions {
		value := fmt.Sprint(len(l.values[topic][p]))
		l.Check(cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: p, Value: []byte(value)}).FirstErr())
		l.values[topic][p] = append(l.values[topic][p], value)
	}
	if txnID != "" {
		l.Check(cl.EndTransaction(ctx, kgo.TryCommit))
	}
}

// check wants each partition to take a write, and to serve all its records.
func (l *ledger) check() {
	l.T.Helper()
	for topic, partitions := range l.values {
		for p := range partitions {
			l.write("", topic, p)
			want := partitions[p]
			cl := l.Client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {p: kgo.NewOffset().AtStart()}}), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
			ctx, cancel := context.WithTimeout(l.T.Context(), wait.Limit)
			var got []string
			for !slices.Contains(got, want[len(want)-1]) && ctx.Err() == nil {
				cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
			}
			cancel()
			cl.Close()
			if !slices.Equal(got, want) {
				l.T.Errorf("%s-%d has %v, want %v", topic, p, got, want)
			}
		}
	}
}

func (c *nodes) backup() (file string) {
	var saved strings.Builder
	file = filepath.Join(c.T.TempDir(), "backup")
	c.Check(metadata.WriteBackup(c.T.Context(), c.quorum.data, &saved))
	c.Check(os.WriteFile(file, []byte(saved.String()), 0o600))
	return file
}

// rebuild loses the metadata of the stopped nodes, and starts the first one after `restore`, or without a file after `recover`.
func (c *nodes) rebuild(file string) (output string) {
	c.T.Helper()
	c.running.Wait()
	c.quorum.data.Close()
	c.quorum = newQuorum(nil)
	for _, n := range c.node[1:] {
		c.Check(n.disk.RemoveAll(dataDir + "/__cluster_metadata-0"))
		c.Check(n.disk.RemoveAll(dataDir + "/cluster"))
	}
	config := c.config(0)
	config.Network = c.net.Host(ip(0))
	config.OpenStore = func(context.Context, string, int32, *slog.Logger) (store.Store, error) {
		return persistentStore{c.quorum.data}, nil
	}
	var out strings.Builder
	if file == "" {
		c.Check(broker.Recover(c.T.Context(), config, &out))
	} else {
		c.Check(broker.Restore(c.T.Context(), config, file, &out))
	}
	c.run(0)
	token := c.token(0)
	for i := 1; i < len(c.node); i++ {
		c.invite(i, 0, token)
	}
	c.Admin = c.Client()
	return out.String()
}

func (c *nodes) giveUp(id int32) {
	c.T.Helper()
	wait.For(c.T, func() error {
		out, err := (&kmsg.UnregisterBrokerRequest{BrokerID: id}).RequestWith(c.T.Context(), c.Client())
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(out.ErrorCode)
	})
}

func (c *nodes) wantNoLeader() {
	c.T.Helper()
	wait.Pass(15 * time.Second)
	for t := range c.image().Topics() {
		for i, p := range t.Partitions {
			if p.Leader != metadata.NoLeader {
				c.T.Errorf("broker %d leads %s-%d, although a missing broker can have more", p.Leader, t.Name, i)
			}
		}
	}
}

func withAndWithoutBackup(t *testing.T, size int, test func(c *ledger, backup func() string)) {
	for _, command := range []string{"restore", "recover"} {
		t.Run(command, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := joinedNodes(t, size, noBalance, "offsets.topic.num.partitions=4", "transaction.state.log.num.partitions=4")
				test(newLedger(c), map[string]func() string{"restore": c.backup, "recover": func() string { return "" }}[command])
			})
		})
	}
}

// The cluster goes on after the backup, and after the first node has stopped. This node then gets the new metadata.
func TestLogsOfAllBrokersDecide(t *testing.T) {
	withAndWithoutBackup(t, 4, func(c *ledger, backup func() string) {
		ctx, admin := c.T.Context(), kadm.NewClient(c.Admin)
		for _, name := range []string{"behind", "unclean", "grown"} {
			c.CreateTopicOn(c.Admin, name, []int32{1, 2, 3})
			c.write("txn", name, 0)
		}
		c.AlterConfig(c.Admin, kmsg.ConfigResourceTypeTopic, "unclean", "unclean.leader.election.enable", "true")
		c.CreateTopicOn(c.Admin, "moved", []int32{1})
		c.write("", "moved", 0)
		file := backup()

		_, err := admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{"moved": {0: {4}}})
		c.Check(err)
		wait.Until(c.T, "the move has ended", func() bool {
			moved, _ := c.image().Topic("moved")
			return slices.Equal(moved.Partitions[0].Replicas, []int32{4})
		})
		_, err = admin.CreatePartitions(ctx, 2, "grown")
		c.Check(err)
		c.Stop(0)
		c.CreateTopicOn(c.Client(), "later", []int32{4}, []int32{2}, []int32{3})
		for name, partitions := range map[string][]int32{"behind": {0}, "unclean": {0}, "moved": {0}, "grown": {0, 1, 2}, "later": {0, 1, 2}} {
			c.write("txn", name, partitions...)
		}
		c.Check(kadm.NewClient(c.Client()).CommitAllOffsets(ctx, "group", kadm.Offsets{"later": {0: {Topic: "later", At: 1, LeaderEpoch: -1}}}))
		schema := c.register(1, "later-value", 1)
		c.Stop(1)
		c.Kill(2)
		c.Kill(3)

		c.rebuild(file)
		c.run(1, 2)
		c.wantNoLeader()
		if _, err := kadm.NewClient(c.Client()).CreateTopic(ctx, 1, 1, nil, "new"); !errors.Is(err, kerr.InvalidReplicationFactor) {
			c.T.Errorf("a new topic, whose name the missing broker can have: %v", err)
		}
		c.run(3)
		c.write("txn", "behind", 0)
		c.check()
		offsets, err := kadm.NewClient(c.Client()).FetchOffsets(ctx, "group")
		if o, _ := offsets.Lookup("later", 0); err != nil || o.At != 1 {
			c.T.Errorf("the group has the offsets %v, %v", offsets, err)
		}
		var found schemaEntry
		if c.askURL("GET", "http://"+c.Addrs()[0]+"/subjects/later-value/versions/1", nil, &found); found.ID != schema.ID {
			c.T.Errorf("the schema is %+v, want the id %d", found, schema.ID)
		}
	})
}

// The shutdown can leave all partitions offline in the backup, and the restored node is a single node, which has no active
// controller to elect their leaders.
func TestRestoreOfLastMemberFromOfflineBackup(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newLedger(joinedNodes(t, 2, noBalance))
		c.Stop(1)
		c.giveUp(2)
		c.CreateTopicOn(c.Client(), topic, []int32{1})
		c.write("", topic, 0)
		c.Stop(0)
		c.takeOffline(topic)
		file := c.backup()
		for range 2 { // so that the log has later leader epochs than the backup
			c.run(0)
			c.write("", topic, 0)
			c.Stop(0)
		}

		c.rebuild(file)
		c.write("", topic, 0)
		c.check()
	})
}

// takeOffline completes the controlled shutdown of the only replica. The last broker does not wait for that.
func (c *nodes) takeOffline(name string) {
	t, _ := c.image().Topic(name)
	offline, _ := election.Apply(t.Partitions[0], election.Change{
		LeavesISR: func(int32) bool { return true },
		Eligible:  func(int32) bool { return false },
	})
	_, _, err := c.quorum.data.Txn(c.T.Context(), nil, []store.Op{store.Put(metadata.PartitionKey(t.ID, 0), offline.Encode())})
	c.Check(err)
}

// The first rebuild discards the roster, and assigns the partition only to node 1, whose log is outdated.
func TestRebuildDuringUnfinishedRebuild(t *testing.T) {
	withAndWithoutBackup(t, 3, func(c *ledger, backup func() string) {
		c.CreateTopicOn(c.Admin, topic, []int32{1, 2, 3})
		c.write("", topic, 0)
		c.Stop(0)
		c.write("", topic, 0)
		c.Kill(1)
		c.Kill(2)
		c.rebuild("")
		c.Stop(0)

		file := backup()
		if file != "" { // the backup alone must suffice
			c.Check(c.node[0].disk.RemoveAll(dataDir + "/cluster"))
		}
		c.rebuild(file)
		c.wantNoLeader()
		c.run(1, 2)
		c.check()
		wait.Until(c.T, "the list of awaited brokers is removed", func() bool {
			_, err := c.node[0].disk.Stat(dataDir + "/cluster/awaited.json")
			return err != nil
		})
	})
}

func TestRebuildWaitsUntilBrokersAreGivenUp(t *testing.T) {
	for _, returning := range [][]int{nil, {1, 4}} { // the last machine is a newcomer, which must not get the id of an awaited broker
		t.Run(fmt.Sprint(returning), func(t *testing.T) {
			withAndWithoutBackup(t, 3, func(c *ledger, backup func() string) {
				c.CreateTopicOn(c.Admin, "shared", []int32{3, 2, 1})
				c.CreateTopicOn(c.Admin, "own", []int32{1})
				file := backup()
				c.write("", "shared", 0)
				c.write("", "own", 0)
				open := c.Client(kgo.TransactionalID("open"))
				c.Check(open.BeginTransaction())
				c.Produce(open, "own", "never committed")
				open.Close()
				c.Killed(0, 1, 2)
				if out := c.rebuild(file); !strings.Contains(out, "brokers [2 3]") || !strings.Contains(out, "blumfeld cluster unregister") {
					c.T.Errorf("the output does not say for whom the partitions wait:\n%s", out)
				}
				c.Kill(0) // the wait outlasts a restart
				c.run(0)
				for _, i := range returning {
					c.run(i)
				}
				if returning == nil {
					c.giveUp(2)
				}
				c.wantNoLeader()
				c.giveUp(3)
				c.check()
			})
		})
	}
}

// The logs have the epochs that followed the first restore, but the node that gets the same backup again has no log.
func TestSameBackupTwice(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newLedger(joinedNodes(t, 2, noBalance))
		c.CreateTopicOn(c.Admin, topic, []int32{2})
		file := c.backup()
		for range 2 {
			c.Stop(1)
			c.run(1)
			c.write("", topic, 0)
			c.Killed(0, 1)
			c.rebuild(file)
			c.run(1)
			c.check()
		}
	})
}

// The first broker has begun as a single node, whose directory cannot prove anything.
func TestOldCopyOfAnyJoinedBroker(t *testing.T) {
	for victim := range 2 {
		t.Run(fmt.Sprint("broker ", victim+1), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := newLedger(joinedNodes(t, 4, noBalance))
				c.CreateTopicOn(c.Admin, topic, []int32{int32(victim + 1), 4})
				c.write("", topic, 0)
				old := c.node[victim].disk.Clone()
				c.write("", topic, 0)
				c.Stop(3)
				c.Stop(victim)
				c.node[victim].disk = old
				c.run(victim)
				c.wantNoLeader()
				c.run(3)
				c.Check(c.tryUnclean())
				c.check()
			})
		})
	}
}
