package powerloss

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/wait"
)

// Options describes a cluster and its clients. Node i has the node id i+1.
type Options struct {
	Addrs              []string
	Dial               func(ctx context.Context, network, address string) (net.Conn, error)
	ReplicationFactor  int
	SegmentBytes       int  // of the topics with small segments
	FlushOffsets       bool // sets flush.messages=1 on __consumer_offsets
	ShareGroup         bool // a share group reads the topic Quiet
	Producers          []Protocol
	TransactionTimeout time.Duration
	IDsExpire          bool // transactional.id.expiration.ms is shorter than the test
	Durable            bool // the brokers run with --durable, so a power loss may lose nothing
	ExpectViolations   bool // violations do not fail the test; for tests of the checker
}

// Workload is a set of clients and their history. The clients keep their state while the cluster is down.
type Workload struct {
	t          *testing.T
	history    *history
	admin      *client
	producers  []*producer
	probe      *producer // for Finish
	shareGroup bool
	running    sync.WaitGroup

	expectViolations bool
}

// Start creates the topics in a new cluster, and starts a consumer for each. The clients end with the test.
func Start(t *testing.T, o Options) *Workload {
	h := &history{durable: o.Durable, partitions: map[string]*partition{}, producerIDs: map[int64]string{}}
	w := &Workload{t: t, history: h, admin: newClient(o), shareGroup: o.ShareGroup}
	w.expectViolations = o.ExpectViolations
	w.probe = &producer{name: "probe", protocol: Idempotent, client: w.admin, history: h}
	t.Cleanup(w.close)
	for i, protocol := range o.Producers {
		w.producers = append(w.producers, &producer{
			name: fmt.Sprintf("p%d-%v", i+1, protocol), protocol: protocol, timeout: o.TransactionTimeout,
			idExpires: o.IDsExpire, client: newClient(o), history: h,
		})
	}
	for i, topic := range topicNames {
		w.createTopic(o, topic, i)
	}
	// This creates __transaction_state.
	find := &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "any", CoordinatorType: 1}
	if _, err := w.admin.call(t.Context(), find.CoordinatorKey, find); err != nil {
		t.Fatal(err)
	}
	if o.ShareGroup {
		w.startShareConsumer(o)
	}
	w.await(w.inSync)
	for _, topic := range topicNames {
		w.startConsumer(o, topic, readCommitted)
	}
	w.startConsumer(o, Flushed, readUncommitted)
	return w
}

func (w *Workload) createTopic(o Options, name string, firstNode int) {
	p := &partition{
		flushed:   name == Flushed || (name == Offsets && o.FlushOffsets),
		compacted: name == Compacted || name == Offsets,
	}
	var assignment kmsg.CreateTopicsRequestTopicReplicaAssignment
	for i := range o.ReplicationFactor {
		node := (firstNode + i) % len(o.Addrs)
		p.replicas = append(p.replicas, node)
		assignment.Replicas = append(assignment.Replicas, int32(node+1))
	}
	w.history.partitions[name] = p

	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	topic.ReplicaAssignment = append(topic.ReplicaAssignment, assignment)
	set := func(key, value string) {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	set("min.insync.replicas", strconv.Itoa(min(2, o.ReplicationFactor)))
	set("message.timestamp.type", "LogAppendTime")
	if name != Quiet {
		set("internal.segment.bytes", strconv.Itoa(o.SegmentBytes))
	}
	if p.flushed {
		set("flush.messages", "1")
	}
	if name == Rolling && o.Durable {
		set("flush.messages", "1000") // must have no effect
	}
	if p.compacted {
		set("cleanup.policy", "compact")
		set("min.cleanable.dirty.ratio", "0.01")
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.Topics = 7, append(req.Topics, topic)
	wait.For(w.t, func() error { // the assignment is invalid until all brokers are registered
		resp, err := w.admin.call(w.t.Context(), "the controller", req)
		if err != nil {
			return err
		}
		p.topicID = resp.(*kmsg.CreateTopicsResponse).Topics[0].TopicID
		return nil
	})
}

func (w *Workload) startConsumer(o Options, topic string, isolation int8) {
	ctx := w.t.Context()
	w.running.Go(func() {
		c := consumer{newClient(o), w.history}
		defer c.client.close()
		err := c.tail(ctx, topic, isolation)
		if ctx.Err() == nil {
			w.history.failf("the consumer of %s: %v", topic, err)
		}
	})
}

func (w *Workload) close() {
	if w.t.Failed() {
		_, journal := w.history.report()
		w.t.Logf("history:\n%s", strings.Join(journal, "\n"))
	}
	w.running.Wait()
	w.admin.close()
	for _, p := range w.producers {
		p.client.close()
	}
}

// Run starts one script for each producer. It closes the channel when all have ended.
func (w *Workload) Run(scripts ...Script) <-chan struct{} {
	done := make(chan struct{})
	w.running.Go(func() {
		defer close(done)
		var producers sync.WaitGroup
		for i, script := range scripts {
			producers.Go(func() { w.producers[i].run(w.t.Context(), script) })
		}
		producers.Wait()
	})
	return done
}

// Reassign starts to move each replica of each topic to the next node. No script may be running. It needs
// [Options.Durable]: otherwise, which records a power loss may drop would depend on the progress of the reassignment.
func (w *Workload) Reassign() {
	for _, topic := range topicNames {
		p := w.history.partitions[topic]
		var target kmsg.AlterPartitionAssignmentsRequestTopicPartition
		for i, node := range p.replicas {
			p.replicas[i] = (node + 1) % len(w.admin.addrs)
			target.Replicas = append(target.Replicas, int32(p.replicas[i]+1))
		}
		req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic}}
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, target)
		if _, err := w.admin.call(w.t.Context(), "the controller", req); err != nil {
			w.t.Fatal(err)
		}
	}
}

// Sent returns the number of records and offset commits that the producers have sent.
func (w *Workload) Sent() int {
	w.history.mu.Lock()
	defer w.history.mu.Unlock()
	return len(w.history.records)
}

// PowerLost reports a power loss, before the nodes start again. The replicas on all other nodes must be in sync.
func (w *Workload) PowerLost(nodes ...int) { w.history.powerLost(nodes) }

// Logf adds a line to the history that a failed test prints.
func (w *Workload) Logf(format string, args ...any) { w.history.logf(format, args...) }
