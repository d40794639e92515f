//go:build history

package promises

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

// updateJoined updates three joined nodes from an old version, while clients write, register schemas and search through each node.
func updateJoined(t *testing.T, old version, args ...string) {
	args = append(process.Overrides("blumfeld.balance.enable=false"), args...) // or the cluster would undo the choice of a leader
	j := startJoined(t, old, must(process.Joined(old.binary, t.TempDir(), 3, args...))(t))
	for _, step := range []struct {
		node    int
		program string
		end     func(...int) error
	}{
		{0, today.binary, j.Stop},
		{1, today.binary, j.Kill},
		{0, old.binary, j.Kill}, // the others must not rely on what this node understood before
		{2, today.binary, j.Stop},
		{0, today.binary, j.Stop},
	} {
		j.workUnder(step.node) // so the node ends in the middle of registrations
		check(t, step.end(step.node))
		j.progress(slices.Delete(j.All(), step.node, step.node+1))
		j.Options[step.node].Binary = step.program
		j.comeBack(func() { check(t, j.Start(t.Context(), step.node)) }, step.node)
		// Each node leads once. So old nodes ask a new leader, and new nodes an old one.
		for _, leader := range j.All() {
			j.workUnder(leader)
		}
	}
	j.awaitFormat(old)
	j.comeBack(j.crash, j.All()...)
	j.workUnder(0)
	j.check()
}

// joined is a joined cluster with its clients.
type joined struct {
	*nodes
	old     version
	cl      *kgo.Client
	writers *writers
	end     func()

	returning [3]atomic.Bool // from the restart of a node of format 4 until it has served each client

	mu       sync.Mutex
	schemas  [3][]registered // that each node has acknowledged
	searches [3][2]int       // that each node has answered, to the old and to the new command
	failures [3]error        // the latest of each node
}

type registered struct {
	subject string
	schema
}

// searched is the number of partitions of the topic haystack. Each has one needle.
const searched = 6

func startJoined(t *testing.T, old version, options []process.Options) *joined {
	j := &joined{nodes: startNodes(t, options), old: old}
	j.cl = j.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	j.createTopic(j.cl, "replicated", 1, "min.insync.replicas", "2")
	j.createTopic(j.cl, "haystack", searched)
	for p := range int32(searched) {
		for _, value := range []string{"hay", fmt.Sprint("needle-", p), "hay"} {
			check(t, j.cl.ProduceSync(limited(t), &kgo.Record{Topic: "haystack", Partition: p, Value: []byte(value)}).FirstErr())
		}
	}
	if j.secure {
		j.addShop()
	}
	j.register(0, "shop-value", avro("First", ""))
	j.writers = startWriters(j.nodes, "replicated", 1)

	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	j.end = func() { cancel(); clients.Wait() }
	t.Cleanup(j.end)
	// The pace only leaves processor time to the nodes.
	repeat := func(node int, pace time.Duration, do func(ctx context.Context, node, round int) error) {
		for round, tick := 0, time.Tick(pace); ctx.Err() == nil; round++ {
			if err := do(ctx, node, round); err != nil {
				j.mu.Lock()
				j.failures[node] = err
				j.mu.Unlock()
			}
			<-tick
		}
	}
	for _, i := range j.All() {
		clients.Go(func() { repeat(i, 30*time.Millisecond, j.registerNext) })
		clients.Go(func() { repeat(i, 250*time.Millisecond, j.search) })
	}
	return j
}

// comeBack starts some nodes, and waits until they have caught up.
func (j *joined) comeBack(start func(), nodes ...int) {
	for _, i := range nodes {
		j.returning[i].Store(j.Options[i].Binary == ofFormat(4).binary)
		defer j.returning[i].Store(false)
	}
	start()
	j.awaitInSync(j.cl)
	j.progress(nodes)
}

// registerNext never repeats a schema, because that would hide the loss of its first copy.
func (j *joined) registerNext(ctx context.Context, node, round int) error {
	name := fmt.Sprintf("shop_%d_%d", node+1, round)
	r := registered{name + "-value", avro(name, "")}
	status, answer, err := j.registry(ctx, node, "POST", "/subjects/"+r.subject+"/versions", asText(r.schema))
	if status/100 == 4 { // no client would try again
		j.t.Error(err)
	}
	if err != nil {
		return err
	}
	var got schema
	if json.Unmarshal([]byte(answer), &got) != nil || got.ID == 0 {
		j.t.Errorf("node %d acknowledges a schema without an id: %s", node+1, answer)
	}
	r.ID = got.ID
	j.mu.Lock()
	defer j.mu.Unlock()
	j.schemas[node] = append(j.schemas[node], r)
	return nil
}

// search uses the old and the new command in turn. It may fail, but it must not succeed with a wrong result. Only a node of format 4 that has
// just returned may miss records: it searches its own replicas up to a high watermark that can still be old.
func (j *joined) search(ctx context.Context, node, round int) error {
	out, err := j.command(ctx, []string{j.old.binary, today.binary}[round%2], node, "", "search haystack needle")
	if err != nil {
		return err
	}
	lines, needles := strings.Count(out, "\n"), len(matches(`"(needle-\d)(")`, out))
	if lines == needles && needles < searched && j.returning[node].Load() {
		err := fmt.Errorf("node %d has just returned, and finds only %d of %d needles", node+1, needles, searched)
		j.t.Log(err)
		return err
	}
	if lines != searched || needles != searched {
		j.t.Errorf("a search through node %d does not find each of the %d needles once:\n%s", node+1, searched, out)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.searches[node][round%2]++
	return nil
}

// progress waits until some nodes have served each client. It returns the latest schema of each, whose registration began after the call.
func (j *joined) progress(nodes []int) (latest []registered) {
	j.t.Helper()
	j.mu.Lock()
	schemas, searches := j.schemas, j.searches
	j.mu.Unlock()
	for _, i := range nodes {
		wait.For(j.t, func() error {
			j.mu.Lock()
			defer j.mu.Unlock()
			added := j.schemas[i][len(schemas[i]):]
			if len(added) < 3 || j.searches[i][0] == searches[i][0] || j.searches[i][1] == searches[i][1] {
				return fmt.Errorf("node %d has %d more schemas, and %v searches after %v: %v", i+1, len(added), j.searches[i], searches[i], j.failures[i])
			}
			latest = append(latest, added[len(added)-1])
			return nil
		})
	}
	j.writers.progress()
	return latest
}

// workUnder lets a node lead _schemas. Within one of its epochs, each node must register schemas, and read those of the others.
func (j *joined) workUnder(leader int) {
	j.t.Helper()
	wait.Until(j.t, "an epoch that lasts", func() bool {
		epoch := j.elect(leader)
		latest := j.progress(j.All())
		for _, i := range j.All() {
			j.wantSchemas(i, latest)
			if j.secure {
				j.ask(http.StatusForbidden, i, "POST", "/subjects/shop-secret-value/versions", asText(avro("Secret", "")))
			}
		}
		return j.elect(leader) == epoch
	})
}

// elect returns the leader epoch when a node knows that it leads _schemas.
func (j *joined) elect(node int) (epoch int32) {
	j.t.Helper()
	const topic = "_schemas"
	id, admin, ctx := int32(node+1), kadm.NewClient(j.cl), limited(j.t)
	wait.For(j.t, func() error {
		req := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr(topic)}}}
		resp, err := req.RequestWith(ctx, j.cl.Broker(int(id)))
		if err != nil || len(resp.Topics[0].Partitions) == 0 {
			return errors.Join(errors.New("no metadata of "+topic), err)
		}
		p := resp.Topics[0].Partitions[0]
		switch {
		case p.Replicas[0] != id:
			_, err = admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{topic: {0: {id, id%3 + 1, (id+1)%3 + 1}}})
		case p.Leader != id:
			_, err = admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{topic: {0: {}}})
		default:
			epoch = p.LeaderEpoch
			return nil
		}
		return errors.Join(fmt.Errorf("node %d does not lead %s: %+v", id, topic, p), err)
	})
	return epoch
}

func (j *joined) wantSchemas(node int, all []registered) {
	j.t.Helper()
	for _, want := range all {
		var got, byID schema
		check(j.t, json.Unmarshal([]byte(j.ask(http.StatusOK, node, "GET", "/subjects/"+want.subject+"/versions/1", "")), &got))
		check(j.t, json.Unmarshal([]byte(j.ask(http.StatusOK, node, "GET", fmt.Sprint("/schemas/ids/", want.ID), "")), &byID))
		if got.ID != want.ID || got.Text != want.Text || byID.Text != want.Text {
			j.t.Fatalf("%v was acknowledged, but node %d has %v in its subject and %s under its id", want, node+1, got, byID.Text)
		}
	}
}

// check ends the clients. Each node must have all acknowledged schemas. No id may be given twice, also not to a schema whose answer was lost.
func (j *joined) check() {
	j.end()
	j.writers.check()
	acknowledged := slices.Concat(j.schemas[:]...)
	for _, i := range j.All() {
		var stored []schema
		check(j.t, json.Unmarshal([]byte(j.ask(http.StatusOK, i, "GET", "/schemas", "")), &stored))
		texts := map[int]string{}
		for _, s := range stored {
			if other, twice := texts[s.ID]; twice {
				j.t.Fatalf("node %d has the id %d for %s and for %s", i+1, s.ID, other, s.Text)
			}
			texts[s.ID] = s.Text
		}
		for _, r := range acknowledged {
			if texts[r.ID] != r.Text {
				j.t.Fatalf("%v was acknowledged, but node %d has %q under its id", r, i+1, texts[r.ID])
			}
		}
	}
	j.t.Logf("%d schemas were acknowledged; searches of each node and command: %v", len(acknowledged), j.searches)
}
