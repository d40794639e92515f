//go:build system

package cluster

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

// joined is a cluster whose nodes come with --join, in the order of their indexes.
type joined struct{ *nodes }

const (
	// With the two internal topics, a cluster has 50 partitions. So five brokers can have equal shares.
	writtenPartitions, filledPartitions = 5, 35

	filled     = "filled-beforehand"
	secretText = "nobody-else-may-read-this "
	// wasRemoved is in the last line of a node that the cluster has removed.
	wasRemoved = "was removed from its cluster"
)

// newJoined starts the first of the nodes. `first` are properties that only this one has.
func newJoined(t *testing.T, network network, hosts []string, first ...string) *joined {
	t.Helper()
	args := append(overrides("offsets.topic.num.partitions=5", "transaction.state.log.num.partitions=5"), "--log-level", "info")
	options, err := process.JoinedOn(hosts, binary, t.TempDir(), args...)
	if err != nil {
		t.Fatal(err)
	}
	c := &joined{nodesWith(t, network, options)}
	c.Defaults = []kgo.Opt{kgo.RequestRetries(math.MaxInt32), kgo.RetryTimeout(wait.Limit)} // coordinators move, and some seeds do not run
	c.options[0].Args = append(c.options[0].Args, overrides(first...)...)
	c.Start(0)
	c.awaitReady(0)
	return c
}

func newJoinedHere(t *testing.T, size int) *joined {
	t.Helper()
	return newJoined(t, loopback{}, slices.Repeat([]string{"127.0.0.1"}, size))
}

// command runs the program, and returns its output.
func (c *joined) command(args ...string) (out []byte, err error) {
	var log strings.Builder
	cmd := exec.CommandContext(c.T.Context(), binary, args...)
	cmd.Stderr = &log
	if out, err = cmd.Output(); err != nil {
		return nil, fmt.Errorf("blumfeld %s: %w: %s", strings.Join(args, " "), err, &log)
	}
	return out, nil
}

func (c *joined) writeToken() {
	c.T.Helper()
	c.Check(c.run.WriteToken(c.T.Context(), 0))
}

// join starts a newcomer, and waits until it serves.
func (c *joined) join(i int) {
	c.T.Helper()
	began := time.Now()
	c.Start(i)
	c.awaitReady(i)
	c.T.Logf("node %d serves %v after its start", i+1, time.Since(began).Round(time.Millisecond))
}

// joinAll lets all nodes join under load, and waits until the cluster tolerates the loss of any node that it can.
func (c *joined) joinAll() *Writers {
	c.T.Helper()
	cl := c.ImpatientProducer()
	c.createTopic(topic, writtenPartitions)
	w := c.StartWriters(cl, writtenPartitions)
	c.writeToken()
	for i := 1; i < len(c.options); i++ {
		c.join(i)
	}
	if len(c.options) >= 3 {
		c.awaitVoters(3)
		c.awaitReplicas(3)
	}
	return w
}

// fill writes the same amount to each partition of the topic `filled`.
func (c *joined) fill(cl *kgo.Client) {
	c.T.Helper()
	var records []*kgo.Record
	for p := range int32(filledPartitions) {
		records = append(records, &kgo.Record{Topic: filled, Partition: p, Value: []byte(strings.Repeat(secretText, 1000))})
	}
	c.Check(cl.ProduceSync(c.T.Context(), records...).FirstErr())
}

// ask gives up a broker that does not answer.
func (c *joined) ask(in kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(c.T.Context(), 5*time.Second)
	defer cancel()
	return c.Admin.Request(ctx, in)
}

// createTopic gives a topic the default factor. It also works while the client takes a dead broker for the controller.
func (c *joined) createTopic(name string, partitions int32) {
	c.T.Helper()
	in := kmsg.NewPtrCreateTopicsRequest()
	in.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: partitions, ReplicationFactor: -1}}
	wait.For(c.T, func() error {
		out, err := c.ask(in)
		if err == nil {
			err = kerr.ErrorForCode(out.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
		}
		if errors.Is(err, kerr.TopicAlreadyExists) { // by an attempt that has timed out
			return nil
		}
		return err
	})
}

// awaitVoters waits until the cluster has n voters that all have their vote, and none of them is unwanted. It returns their indexes.
func (c *joined) awaitVoters(n int, unwanted ...int) (voters []int) {
	c.T.Helper()
	in := kmsg.NewPtrDescribeQuorumRequest()
	in.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	wait.For(c.T, func() error {
		answer, err := c.ask(in)
		if err != nil {
			return err
		}
		out := answer.(*kmsg.DescribeQuorumResponse)
		if len(out.Topics) == 0 {
			return fmt.Errorf("DescribeQuorum: %w", kerr.ErrorForCode(out.ErrorCode))
		}
		listed := out.Topics[0].Partitions[0].CurrentVoters
		voters = nil
		for _, v := range listed {
			if i := int(v.ReplicaID) - 1; v.LogEndOffset >= 0 && !slices.Contains(unwanted, i) {
				voters = append(voters, i)
			}
		}
		if len(voters) != n || len(listed) != n {
			return fmt.Errorf("the voters are %+v, want %d that run, without the indexes %v", listed, n, unwanted)
		}
		return nil
	})
	return voters
}

// awaitLayout waits until all partitions have a leader and `factor` replicas in sync, and the topics pass a further check.
func (c *joined) awaitLayout(factor int, check func([]kmsg.MetadataResponseTopic) error) {
	c.T.Helper()
	wait.For(c.T, func() error {
		answer, err := c.ask(kmsg.NewPtrMetadataRequest())
		if err != nil {
			return err
		}
		topics := answer.(*kmsg.MetadataResponse).Topics
		for _, t := range topics {
			for _, p := range t.Partitions {
				if p.Leader < 0 || len(p.Replicas) != factor || len(p.ISR) != factor {
					return fmt.Errorf("%s-%d has the leader %d, the replicas %v and the ISR %v", *t.Topic, p.Partition, p.Leader, p.Replicas, p.ISR)
				}
			}
		}
		return check(topics)
	})
}

// awaitReplicas is awaitLayout for a cluster in which some brokers must have no replica.
func (c *joined) awaitReplicas(factor int, empty ...int) {
	c.T.Helper()
	c.awaitLayout(factor, func(topics []kmsg.MetadataResponseTopic) error {
		for _, t := range topics {
			for _, p := range t.Partitions {
				if slices.ContainsFunc(p.Replicas, func(id int32) bool { return slices.Contains(empty, int(id)-1) }) {
					return fmt.Errorf("%s-%d still has the replicas %v", *t.Topic, p.Partition, p.Replicas)
				}
			}
		}
		return nil
	})
}

// awaitBalance waits until each broker is within 10 % of the mean. The planner ignores differences of so few bytes.
func (c *joined) awaitBalance() {
	c.T.Helper()
	n := len(c.options)
	var shares map[string][]float64
	c.awaitLayout(3, func(topics []kmsg.MetadataResponseTopic) error {
		shares = map[string][]float64{"replicas": make([]float64, n), "leaders": make([]float64, n)}
		for _, t := range topics {
			for _, p := range t.Partitions {
				shares["leaders"][p.Leader-1]++
				for _, id := range p.Replicas {
					shares["replicas"][id-1]++
				}
			}
		}
		for what, counts := range shares {
			sum := 0.0
			for _, count := range counts {
				sum += count
			}
			if slices.ContainsFunc(counts, func(count float64) bool { return 10*math.Abs(count*float64(n)-sum) > sum }) {
				return fmt.Errorf("the brokers have %v %s", counts, what)
			}
		}
		return nil
	})
	c.T.Logf("the brokers have %v", shares)
}

// configure sets a property of all brokers, even during an election.
func (c *joined) configure(key, value string) {
	c.T.Helper()
	in := kmsg.NewPtrIncrementalAlterConfigsRequest()
	in.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
	}}
	wait.For(c.T, func() error {
		out, err := c.ask(in)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(out.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode)
	})
}

// awaitRepair stands for the 15 minutes after a loss, and calls `meanwhile`. With a short time from the start, a busy machine could make the
// cluster replace a living voter just when the test takes another one away. It returns the new voters.
func (c *joined) awaitRepair(lost int, meanwhile ...func()) (voters []int) {
	c.T.Helper()
	c.configure("blumfeld.repair.after.ms", "2000")
	for _, do := range meanwhile {
		do()
	}
	c.awaitVoters(3, lost)
	c.awaitReplicas(3, lost)
	c.configure("blumfeld.repair.after.ms", "900000")
	return c.awaitVoters(3, lost)
}

// drain starts the drain of a running broker.
func (c *joined) drain(i int) {
	c.T.Helper()
	// The command refuses while a broker is still fenced. It can also time out and take effect.
	wait.For(c.T, func() error {
		select {
		case <-c.brokers[i].Exited():
			return nil
		default:
			_, err := c.command("cluster", "drain", strconv.Itoa(i+1), "--yes", "--detach", "-b", c.options[i].Addr())
			return err
		}
	})
}

// awaitDrained waits for the end of a node that was ready, and checks that it cannot return.
func (c *joined) awaitDrained(i int) {
	c.T.Helper()
	b := c.brokers[i]
	wait.Receive(c.T, b.Exited())
	if code, _ := b.Stop(c.T.Context()); code != 0 || !strings.Contains(b.Stderr(), wasRemoved) {
		c.T.Errorf("the drained node %d has ended with the exit code %d, want 0 and a line with %q", i+1, code, wasRemoved)
	}
	c.wantRefused(i)
}

// wantRefused starts a node that the cluster has removed.
func (c *joined) wantRefused(i int) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), wait.Limit)
	defer cancel()
	var exit process.Exit
	c.Check(c.network.On(i, func() (err error) { exit, err = process.Run(ctx, c.options[i]); return err }))
	if exit.Code != 1 || !strings.Contains(exit.Stderr, wasRemoved) {
		c.T.Errorf("the start of the removed node %d gives %+v, want the exit code 1 and a line with %q", i+1, exit, wasRemoved)
	}
	if _, err := os.Stat(c.authorityFile(i)); !errors.Is(err, os.ErrNotExist) {
		c.T.Errorf("the removed node %d still has the key of the authority: %v", i+1, err)
	}
}

func (c *joined) authorityFile(i int) string {
	return filepath.Join(c.options[i].Dir, "cluster", "authority.pem")
}

// past is what the first broker has beside its records when the first newcomer arrives.
type past struct {
	c         *joined
	committed int64       // the last offset that the group has read
	txn       *kgo.Client // has an open transaction
}

// makePast needs running writers. `opts` are for the producer of the transaction.
func (c *joined) makePast(opts ...kgo.Opt) *past {
	c.T.Helper()
	p := &past{c: c, txn: c.Producer(append(opts, kgo.TransactionalID("open"), kgo.TransactionTimeout(15*time.Minute))...)}
	_, p.committed = c.readInGroup()
	c.createTopic(filled, filledPartitions)
	c.Check(p.txn.BeginTransaction())
	c.Produce(p.txn, filled, "before")
	c.fill(c.Producer(kgo.ProducerBatchCompression(kgo.NoCompression())))
	return p
}

// commit ends the transaction.
func (p *past) commit() {
	p.c.T.Helper()
	p.c.Produce(p.txn, filled, "after")
	p.c.Check(p.txn.EndTransaction(p.c.T.Context(), kgo.TryCommit))
}

// check comes after commit.
func (p *past) check() {
	c := p.c
	c.T.Helper()
	if first, _ := c.readInGroup(); first != p.committed+1 {
		c.T.Errorf("the group continues at offset %d, want %d", first, p.committed+1)
	}
	reader := c.Client(kgo.ConsumeTopics(filled), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	defer reader.Close()
	limit, cancel := context.WithTimeout(c.T.Context(), wait.Limit)
	defer cancel()
	for read, whole := "", map[int32]bool{}; read != "before after " || len(whole) < filledPartitions; {
		for _, r := range reader.PollFetches(limit).Records() {
			if strings.HasPrefix(string(r.Value), secretText) {
				whole[r.Partition] = true
			} else {
				read += string(r.Value) + " "
			}
		}
		if len(read) > len("before after ") || limit.Err() != nil {
			c.T.Fatalf("the transaction has the records %q, and %d partitions have their old records", read, len(whole))
		}
	}
}
