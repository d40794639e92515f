//go:build history

package promises

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/members"
	"blumfeld/integration/process"
	"blumfeld/integration/wait"
	"blumfeld/integration/workload"
)

var seed = flag.Uint64("seed", 1, "seed of the random choices of the clients; 0: a random seed")

// TestUpdate updates the nodes of a cluster to today's version, one after the other, while clients work. At the end all nodes are killed. No
// acknowledged record, transaction, committed offset or schema may be lost.
//
// A node can go back as long as another node has the old program. If today's format is newer, it rises with the last update.
func TestUpdate(t *testing.T) {
	today := today.binary
	args := append(process.Overrides(append(members.BrokerSettings(true), "group.min.session.timeout.ms=1000",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms=500", "log.segment.bytes=1048576")...), "--log-level", "info")

	third := ofFormat(3)
	t.Run("three nodes from format 3", func(t *testing.T) {
		u := startUpdate(t, third, must(process.Cluster(third.binary, t.TempDir(), 3, args...))(t))
		u.replace(0, today, u.Stop)
		u.replace(1, today, u.Kill)
		u.replace(0, third.binary, u.Kill)
		u.replace(2, today, u.Stop)
		u.replace(1, third.binary, u.Stop)
		u.replace(0, today, u.Stop)
		u.finish(1, u.Stop)
	})
	t.Run("six nodes with one role each from format 3", func(t *testing.T) { // the nodes 0 to 2 are brokers, the others are controllers
		u := startUpdate(t, third, must(process.ClusterWithControllers(third.binary, t.TempDir(), 3, 3, args...))(t))
		for _, i := range []int{0, 3, 1, 4, 2} {
			u.replace(i, today, u.Stop)
		}
		u.replace(4, third.binary, u.Kill)
		u.replace(5, today, u.Stop)
		u.finish(4, u.Stop)
	})
	t.Run("a single node from format 3", func(t *testing.T) {
		u := startUpdate(t, third, singleNode(t, third.binary, args...))
		u.finish(0, u.Kill)
	})

	fromEach(t, "a single node", func(t *testing.T, old version) {
		u := startUpdate(t, old, singleNode(t, old.binary, args...))
		u.finish(0, u.Kill)
	})
	fromEach(t, "three nodes", func(t *testing.T, old version) {
		u := startUpdate(t, old, must(process.Cluster(old.binary, t.TempDir(), 3, args...))(t))
		u.replace(0, today, u.Stop)
		u.replace(1, today, u.Kill)
		u.replace(0, old.binary, u.Kill)
		u.replace(2, today, u.Stop)
		u.replace(1, old.binary, u.Stop)
		u.replace(0, today, u.Kill)
		u.finish(1, u.Stop)
	})
	// Until the last node is upgraded, the others must sync without the journal, which the old version would ignore.
	t.Run("three nodes from format 6 that add --durable", func(t *testing.T) {
		old := ofFormat(6)
		u := startUpdate(t, old, must(process.Cluster(old.binary, t.TempDir(), 3, args...))(t))
		for i := range u.Options {
			u.Options[i].Args = append(slices.Clone(u.Options[i].Args), "--durable")
		}
		u.replace(0, today, u.Stop)
		u.replace(1, today, u.Kill)
		if u.hasJournal(0) || u.hasJournal(1) {
			t.Fatal("a node uses the journal before the cluster has format 7")
		}
		u.restart(2, today, u.Stop)
		u.awaitFormat(old)
		u.work()
		for i := range u.Options {
			wait.Until(t, fmt.Sprintf("node %d uses the journal", i+1), func() bool { return u.hasJournal(i) })
		}
		u.check()
	})
	fromEach(t, "three joined nodes", func(t *testing.T, old version) { updateJoined(t, old) })
	fromEach(t, "three joined nodes with logins", func(t *testing.T, old version) { updateJoined(t, old, withLogins...) })
}

// update is a cluster during an update, with its clients.
type update struct {
	*nodes
	old     version
	cl      *kgo.Client
	writers *writers
	txns    *workload.Run // transactions, also with offsets of groups
	groups  *members.Run  // groups of all kinds
	archive *archive      // from format 5 on

	founders []*process.Broker // the first processes, which give a new cluster their own format
}

// idleGroup has an offset that only the old program has written.
const idleGroup, idleOffset = "idle", 7

// startUpdate starts the nodes and the clients.
func startUpdate(t *testing.T, old version, options []process.Options) *update {
	const topic, partitions = "replicated", 6
	chosen := cmp.Or(*seed, rand.Uint64())
	t.Logf("-seed %d", chosen)
	if old.format >= 5 {
		options = withTier(t, options)
	}
	u := &update{nodes: startNodes(t, options), old: old}
	u.cl, u.founders = u.client(), slices.Clone(u.Processes)
	minISR := min(int(u.replicas), 2)
	topicID := u.createTopic(u.cl, topic, partitions, "min.insync.replicas", fmt.Sprint(minISR))
	if old.format >= 5 {
		u.archive = startArchive(u.nodes)
	}
	u.writers = startWriters(u.nodes, topic, partitions)
	u.txns = must(workload.Start(t.Context(), workload.Options{Brokers: u.brokers(), Replicas: u.replicas, MinInsyncReplicas: minISR,
		Seed: chosen, Count: func(string) {}, Errorf: t.Errorf}))(t)
	t.Cleanup(u.txns.Close)
	u.groups = must(members.Start(t.Context(), members.Options{Brokers: u.brokers(), Replicas: u.replicas, MinInsyncReplicas: minISR,
		Seed: chosen, Reliable: true, Errorf: t.Errorf}))(t)
	t.Cleanup(u.groups.Close)
	u.work()

	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Group, commit.Topics = idleGroup, []kmsg.OffsetCommitRequestTopic{{Topic: topic, TopicID: topicID,
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: idleOffset, LeaderEpoch: -1}}}}
	wait.For(t, func() error {
		resp, err := commit.RequestWith(t.Context(), u.cl)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
	return u
}

// work waits until all replicas are in sync, and all kinds of clients have made progress.
func (u *update) work() {
	u.t.Helper()
	u.writers.progress()
	check(u.t, u.groups.Settle())
	for range 5 {
		select {
		case <-u.txns.Ending():
		case <-limited(u.t).Done():
			u.t.Fatalf("no transaction has ended within %v", wait.Limit)
		}
	}
	if u.archive != nil {
		u.archive.grow()
	}
	u.awaitInSync(u.cl)
}

// replace ends a node and starts it with another program. The format must not rise.
func (u *update) replace(i int, program string, end func(...int) error) {
	u.t.Helper()
	u.restart(i, program, end)
	u.work()
	for n, b := range u.Processes {
		if !slices.Contains(u.founders, b) && hasRaisedFormat(b) {
			u.t.Fatalf("node %d has raised the format too early", n+1)
		}
	}
}

func (u *update) restart(i int, program string, end func(...int) error) {
	u.t.Helper()
	name := "old"
	if program == today.binary {
		name = "new"
	}
	u.t.Logf("%s: node %d gets the %s program", time.Now().Format(time.TimeOnly), i+1, name)
	check(u.t, end(i))
	if u.replicas > 1 {
		u.writers.progress()
	}
	u.Options[i].Binary = program
	check(u.t, u.Start(u.t.Context(), i))
}

// finish updates the last node. A newer format must rise, and lock the old program out. With the same format, a node can still go back.
func (u *update) finish(last int, end func(...int) error) {
	u.restart(last, today.binary, end)
	u.awaitFormat(u.old)
	u.work()

	// The last broker and the last node differ if the nodes have one role each.
	for _, i := range slices.Compact([]int{int(u.replicas) - 1, len(u.Options) - 1}) {
		if !u.old.raised() {
			u.replace(i, u.old.binary, u.Stop)
			u.replace(i, today.binary, u.Stop)
			continue
		}
		u.restart(i, today.binary, func(...int) error {
			check(u.t, u.Stop(i))
			u.wantRefusal(i, u.old.binary)
			return nil
		})
		u.work()
	}
	u.check()
}

func (u *update) hasJournal(i int) bool {
	return len(must(filepath.Glob(filepath.Join(u.Options[i].Dir, "journal-*")))(u.t)) > 0
}

func hasRaisedFormat(b *process.Broker) bool {
	return regexp.MustCompile(fmt.Sprintf(`the cluster now uses a newer format.* format=%d\b`, today.format)).MatchString(b.Stderr())
}

// awaitFormat waits until all nodes have today's format, after an update from `old`.
func (n *nodes) awaitFormat(old version) {
	if !old.raised() {
		return
	}
	for i, b := range n.Processes {
		wait.Until(n.t, fmt.Sprintf("node %d logs the new format", i+1), func() bool { return hasRaisedFormat(b) })
	}
}

func (n *nodes) wantRefusal(i int, old string) {
	options := n.Options[i]
	options.Binary = old
	exit, err := process.Run(limited(n.t), options)
	if err != nil || exit.Code != 1 || !strings.Contains(exit.Stderr, "written by a newer version of") {
		n.t.Fatalf("the old program on node %d: exit code %d, error %v; want a refusal because of the format\n%s", i+1, exit.Code, err, exit.Stderr)
	}
}

// check kills all nodes and starts them again. Then it ends the clients, and compares the data of the cluster with their histories.
func (u *update) check() {
	t := u.t
	u.crash()
	u.work()
	u.writers.check()
	if u.archive != nil {
		u.archive.promote()
	}
	anomalies := must(u.groups.Finish())(t).Anomalies
	for _, a := range anomalies[:min(len(anomalies), 20)] {
		t.Error(a)
	}
	result := must(u.txns.Finish())(t)
	result.Check(t.Errorf)
	t.Logf("%d transactions committed, %d aborted", result.Outcomes[1], result.Outcomes[2])

	fetch := kmsg.NewPtrOffsetFetchRequest()
	fetch.Group = idleGroup
	resp, err := fetch.RequestWith(t.Context(), u.client()) // u.cl may have connections to killed nodes
	if err != nil || len(resp.Topics) != 1 || resp.Topics[0].Partitions[0].Offset != idleOffset {
		t.Errorf("the idle group has the offsets %+v, error %v; want offset %d", resp, err, idleOffset)
	}
}
