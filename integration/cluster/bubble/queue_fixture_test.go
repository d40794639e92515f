//go:build synctests && long

package bubble

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/cli"
	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
	"blumfeld/integration/wait"
	"blumfeld/internal/lib/background"
)

const (
	queueGroup = "workers"
	// With longBackoff, a released record waits beyond the end of a test.
	longBackoff  = "share.retry.backoff.ms=3600000"
	shortBackoff = "share.retry.backoff.ms=20000"
)

// fewPartitions keeps the internal topics small, which saves CPU.
func fewPartitions(properties ...string) []string {
	return append(properties, "offsets.topic.num.partitions=3", "share.coordinator.state.topic.num.partitions=3",
		"transaction.state.log.num.partitions=1")
}

// workQueue is a share group with key order. A record is named by its value, whose first letter is its key: a1, a2, b1.
type workQueue struct {
	*nodes
	stopWorker func() // nil before the first worker

	mu        sync.Mutex
	delivered []string // since the last call of want
}

func newWorkQueue(c *nodes, settings ...string) *workQueue {
	q := &workQueue{nodes: c}
	q.configure(append(settings, "share.ordering=key", "share.auto.offset.reset=earliest")...)
	return q
}

// startWorkQueue starts a single node with the topic and the group.
func startWorkQueue(t *testing.T, settings ...string) *workQueue {
	c := newSingleNode(t, fewPartitions("log.cleaner.backoff.ms=500")...)
	c.StartAll()
	c.CreateTopicOn(c.Admin, topic, []int32{1})
	return newWorkQueue(c, settings...)
}

func (q *workQueue) configure(settings ...string) {
	q.T.Helper()
	q.Check(q.command("cluster config set --group " + queueGroup + " " + strings.Join(settings, " ")))
}

// command runs the CLI. The error contains its output.
func (c *nodes) command(line string) error {
	var out logBuffer
	in := &call.Call{Terminal: &terminal.Terminal{Out: &out, Err: &out}, Dial: c.Dial}
	if cli.Execute(c.T.Context(), in, strings.Fields(line+" -b "+strings.Join(c.Brokers(), ","))) != 0 {
		return fmt.Errorf("%s: %s", line, &out)
	}
	return nil
}

func (q *workQueue) produce(names string) {
	q.T.Helper()
	cl := q.Client()
	defer cl.Close()
	q.produceWith(cl, names)
}

// produceWith writes a batch for each record.
func (q *workQueue) produceWith(cl *kgo.Client, names string) {
	q.T.Helper()
	for name := range strings.FieldsSeq(names) {
		r := &kgo.Record{Topic: topic, Key: []byte(name[:1]), Value: []byte(name)}
		q.Check(cl.ProduceSync(q.T.Context(), r).FirstErr())
	}
}

// work replaces the worker by one that releases the named records and accepts all others.
func (q *workQueue) work(failing ...string) { q.workWith(kgo.AckRelease, failing...) }

func (q *workQueue) workWith(failure kgo.AckStatus, failing ...string) {
	q.stop()
	member := q.Client(kgo.ShareGroup(queueGroup), kgo.ConsumeTopics(topic))
	q.stopWorker = sync.OnceFunc(background.Go(func(ctx context.Context) {
		defer member.Close()
		for ctx.Err() == nil {
			member.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
				q.mu.Lock()
				defer q.mu.Unlock()
				q.delivered = append(q.delivered, string(r.Value))
				if slices.Contains(failing, string(r.Value)) {
					r.Ack(failure)
				} else {
					r.Ack(kgo.AckAccept)
				}
			})
		}
	}))
	q.T.Cleanup(q.stopWorker) // runs before the client's cleanup
}

// stop makes the worker leave the group.
func (q *workQueue) stop() {
	if q.stopWorker != nil {
		q.stopWorker()
	}
}

// want waits for the next deliveries, and checks that no others follow at once. The order of different keys is not
// defined, so names must be sorted by key.
func (q *workQueue) want(names string) {
	q.T.Helper()
	count := func() int {
		q.mu.Lock()
		defer q.mu.Unlock()
		return len(q.delivered)
	}
	for end := time.Now().Add(wait.Limit); count() < len(strings.Fields(names)) && time.Now().Before(end); {
		wait.Pass(100 * time.Millisecond)
	}
	wait.Pass(3 * time.Second)

	q.mu.Lock()
	got := q.delivered
	q.delivered = nil
	q.mu.Unlock()
	slices.SortStableFunc(got, func(a, b string) int { return cmp.Compare(a[0], b[0]) })
	if strings.Join(got, " ") != names {
		q.T.Fatalf("delivered %v, want [%s]", got, names)
	}
}

// getStuck leaves a1 in its backoff, a2 blocked and b1 finished, in this order in the log.
func (q *workQueue) getStuck() {
	q.T.Helper()
	q.work("a1")
	q.produce("a1 a2 b1")
	q.want("a1 b1")
}

func (q *workQueue) trim(offset int64) {
	q.T.Helper()
	before := kadm.Offsets{topic: {0: {Topic: topic, At: offset}}}
	out, err := kadm.NewClient(q.Admin).DeleteRecords(q.T.Context(), before)
	q.Check(err)
	q.Check(out.Error())
}

// setting returns a property of the group, or "" if DescribeConfigs lacks it.
func (q *workQueue) setting(key string) (value string) {
	q.T.Helper()
	in := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: queueGroup, ConfigNames: []string{key}},
	}}
	out, err := in.RequestWith(q.T.Context(), q.Admin)
	q.Check(err)
	for _, c := range out.Resources[0].Configs {
		value = *c.Value
	}
	return value
}

func (q *workQueue) wantLogged(node int, text string) {
	q.T.Helper()
	if !strings.Contains(q.Log(node), text) {
		q.T.Errorf("node %d has not logged %q", node+1, text)
	}
}
