package sim

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/api"
	"blumfeld/broker/fetcher"
	"blumfeld/broker/replica"
	"blumfeld/controller/metadata"
	"blumfeld/internal/lineage"
	"blumfeld/internal/replication"
	"blumfeld/protocol"
)

// link fetches the partitions that one other broker leads. In a real broker, a goroutine of the package `fetcher` does
// this.
type link struct {
	p       *process
	leader  int32
	session *fetcher.Session
	changes fetcher.Changes // since the last request; of two changes of a partition, the session sees only the second
	number  int             // of the last request; answers to earlier requests have no effect
	waiting bool            // for an answer
}

// fetchTimeout is replica.socket.timeout.ms.
const fetchTimeout = 3 * time.Second

// follow fetches from the leaders that the metadata names.
func (p *process) follow(image *metadata.Image) {
	changes := p.sources.Apply(image)
	for _, leader := range slices.Sorted(maps.Keys(changes)) {
		l := p.links[leader]
		if !p.sources.Has(leader) {
			if l != nil {
				l.number++
				delete(p.links, leader)
			}
			continue
		}
		if l == nil {
			l = &link{p: p, leader: leader, changes: make(fetcher.Changes), session: fetcher.NewSession(p.node.id, fetcher.Limits{
				PartitionMaxBytes: 1 << 20, MaxBytes: 1 << 20, MinBytes: 1, MaxWait: 500 * ms, MaxPause: 500 * ms,
			}, p.quota)}
			p.links[leader] = l
		}
		maps.Copy(l.changes, changes[leader])
		number := l.number
		if !l.waiting {
			l.fetch()
			continue
		}
		// The leader can hold back the answer to the current request for a long time. A new partition does not wait for
		// this answer: after 10 ms, the link sends a new request.
		p.after(10*ms, func() {
			if l.number == number {
				l.session.Reset()
				l.fetch()
			}
		})
	}
}

// fetch sends the next request.
func (l *link) fetch() {
	p := l.p
	l.session.Apply(l.changes)
	clear(l.changes)
	l.waiting = false
	l.number++
	number := l.number
	again := func() {
		if l.number == number {
			l.fetch()
		}
	}
	req, resume := l.session.Request(p.now(), p.epoch)
	if req == nil {
		if !resume.IsZero() {
			p.after(max(resume.Sub(p.now()), ms), again)
		}
		return
	}
	if unsaved := slices.Clone(l.session.Unsaved()); len(unsaved) > 0 {
		slices.SortFunc(unsaved, func(a, b *replica.Partition) int { return cmp.Compare(a.ID(), b.ID()) })
		p.after(p.c.latency(), func() {
			for _, r := range unsaved {
				replica.SaveFollowedStarts(r) // after an error, the session names the replica again
			}
		})
	}
	l.waiting = true
	sortTopics(req)
	p.c.call(p.node.id, l.leader, req, func(response kmsg.Response) {
		p.after(0, func() {
			if l.number != number {
				return
			}
			if _, err := l.session.Receive(p.now(), response.(*kmsg.FetchResponse)); err != nil {
				p.c.note("broker %d: fetch from broker %d: %v", p.node.id, l.leader, err)
				l.number++
				number = l.number
				p.after(20*ms, again)
				return
			}
			l.fetch()
		})
	})
	p.after(fetchTimeout, func() {
		if l.number == number {
			l.session.Reset()
			l.fetch()
		}
	})
}

// sortTopics gives the topics and partitions of a request a fixed order. The session keeps them in maps.
func sortTopics(req *kmsg.FetchRequest) {
	sent, terms := replication.TermsOf(req), make(map[place]lineage.ID)
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			terms[place{t.TopicID, p.Partition}] = sent.Next(&p)
		}
	}
	defer replication.SetTerms(req, func(topic [16]byte, partition int32) lineage.ID { return terms[place{topic, partition}] })
	slices.SortFunc(req.Topics, func(a, b kmsg.FetchRequestTopic) int { return bytes.Compare(a.TopicID[:], b.TopicID[:]) })
	for _, t := range req.Topics {
		slices.SortFunc(t.Partitions, func(a, b kmsg.FetchRequestTopicPartition) int { return cmp.Compare(a.Partition, b.Partition) })
	}
	slices.SortFunc(req.ForgottenTopics, func(a, b kmsg.FetchRequestForgottenTopic) int { return bytes.Compare(a.TopicID[:], b.TopicID[:]) })
	for _, t := range req.ForgottenTopics {
		slices.Sort(t.Partitions)
	}
}

// call sends a request to the broker that runs on a node now. If the broker answers, the function `answered` gets the
// response.
func (c *cluster) call(from, to int32, req kmsg.Request, answered func(kmsg.Response)) {
	p := c.node(to).process
	if p == nil {
		return // no broker runs on the node, so there is no response; the caller tries again after its timeout
	}
	c.deliver(from, to, func() {
		p.after(0, func() {
			p.serve(req, func(response kmsg.Response) { c.deliver(to, from, func() { answered(response) }) })
		})
	})
}

// ended returns a context that has ended. With this context, a handler does not wait: it answers immediately with the
// result that it has.
func ended() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

// serve runs the handler of a request.
func (p *process) serve(req kmsg.Request, respond func(kmsg.Response)) {
	if p.set.Image() == nil {
		return // the listener is not open yet
	}
	if produce, ok := req.(*kmsg.ProduceRequest); ok {
		req = received(produce)
	}
	reply := p.c.table.Lookup(req.Key()).Handle(context.Background(), p.deps, &api.Request{
		Request:  &protocol.Request{Header: protocol.Header{Key: req.Key(), Version: req.GetVersion()}, Body: req},
		Listener: listener, ClientHost: "client", LocalHost: "host", Received: p.now(),
	})
	if reply.Wait == nil {
		respond(p.body(reply))
		return
	}
	if _, deletes := req.(*kmsg.DeleteRecordsRequest); deletes { // it can wait for the metadata store
		p.await(req, func() { p.start(time.Second, func(ctx context.Context) { respond(reply.Wait(ctx).Response) }) })
		return
	}
	p.await(req, func() { respond(p.body(reply.Wait(ended()))) })
}

// received returns a copy of a request. The copy has its own records, because the handler changes the records that it
// gets.
func received(in *kmsg.ProduceRequest) *kmsg.ProduceRequest {
	out := *in
	out.Topics = slices.Clone(in.Topics)
	for i := range out.Topics {
		t := &out.Topics[i]
		t.Partitions = slices.Clone(t.Partitions)
		for j := range t.Partitions {
			t.Partitions[j].Records = slices.Clone(t.Partitions[j].Records)
		}
	}
	return &out
}

// body returns a response with its records.
func (p *process) body(reply api.Reply) kmsg.Response {
	out, ok := reply.Response.(*kmsg.FetchResponse)
	if !ok {
		return reply.Response
	}
	for i, topic := range reply.Records {
		for j := range topic {
			records, err := topic[j].AppendTo(nil)
			topic[j].Release()
			if err != nil {
				p.c.fail("broker %d cannot read records: %v", p.node.id, err)
			}
			out.Topics[i].Partitions[j].RecordBatches = records
		}
	}
	return out
}

// propose asks each partition that this broker leads whether its in-sync replicas must change, and sends the change to
// the controller. In a real broker, the fetcher's Proposer does this.
func (p *process) propose() {
	for _, partition := range p.hosted() {
		isr, from, ok := partition.ProposeISR(p.now())
		if !ok {
			continue
		}
		epochs := partition.ProposedEpochs()
		p.c.note("broker %d proposes ISR %v for %s-%d", p.node.id, isr, partition.Topic(), partition.ID())
		p.start(time.Second, func(ctx context.Context) {
			state, err := p.controller.AlterPartition(ctx, partition.TopicID(), partition.ID(), from, isr, epochs)
			if t := taskOf(ctx); t.ended {
				return
			} else if err != nil && p.c.now >= t.deadline {
				err = kerr.RequestTimedOut
			}
			partition.ISRDecided(state, err)
		})
	}
}
