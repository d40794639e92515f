package groups

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/internal/mirrors"
	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
	"blumfeld/internal/private"
)

// Coordinators reaches the group coordinators of this cluster.
type Coordinators struct {
	NodeID int32
	Local  *group.Coordinator
	Image  func() *metadata.Image
	// Topic returns __consumer_offsets, which it creates if it is missing.
	Topic       func(context.Context) (*metadata.Topic, error)
	PartitionOf func(group string, partitions int) int32
	// Call returns the data of another broker's answer.
	Call func(ctx context.Context, broker int32, c private.Call) ([]byte, error)
}

// bytesPerCall is by sizeOf.
const bytesPerCall = 256 << 10

// request is the data of private.MirrorOffsets. It either reads or writes.
type request struct {
	Partitions []int32  `json:"partitions,omitempty"` // of __consumer_offsets
	Topics     []string `json:"topics,omitempty"`

	Write []entry `json:"write,omitempty"`
	Final bool    `json:"final,omitempty"`
}

// entry is an offset between brokers. JSON would change strings that are not UTF-8.
type entry struct {
	Group     []byte            `json:"g"`
	Topic     string            `json:"t"`
	Partition int32             `json:"p"`
	Offset    int64             `json:"o"`
	Epoch     int32             `json:"e"`
	Metadata  []byte            `json:"m,omitempty"`
	Began     int64             `json:"began,omitempty"` // of the copy for which it is written; if it was read, its claim
	Outcome   group.CopyOutcome `json:"outcome,omitempty"`
}

func newEntry(k key, p position, began int64) entry {
	return entry{[]byte(k.group), k.Topic, k.Partition, p.offset, p.epoch, []byte(p.metadata), began, ""}
}

func (e *entry) key() key {
	return key{string(e.Group), mirrors.Place{Topic: e.Topic, Partition: e.Partition}}
}

func (e *entry) position() position { return position{e.Offset, e.Epoch, string(e.Metadata)} }

// read notes the offsets of the coordinators that answer.
func (c *Coordinators) read(ctx context.Context, v *view) error {
	t, ok := c.Image().Topic(metadata.ConsumerOffsetsTopic)
	if !ok {
		return nil
	}
	requests := make(map[int32][]request)
	for n, p := range t.Partitions {
		if requests[p.Leader] == nil {
			requests[p.Leader] = []request{{Topics: v.Topics}}
		}
		r := &requests[p.Leader][0]
		r.Partitions = append(r.Partitions, int32(n))
	}
	found, err := c.askAll(ctx, requests)
	for _, e := range found {
		if k := e.key(); chosen(v.Spec, k.group) {
			v.here[k] = e.position()
			if state := copyOf(v.Image, k.Place); state != nil && state.Began == e.Began {
				v.own[k] = true
			} else if e.Began < 0 {
				v.copied[k.group] = true
			}
		}
	}
	return err
}

// write returns the changes that have an outcome.
func (c *Coordinators) write(ctx context.Context, changes []entry, final bool) ([]entry, error) {
	if len(changes) == 0 {
		return nil, nil
	}
	t, err := c.Topic(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot create %s: %w", metadata.ConsumerOffsetsTopic, err)
	}
	requests, room := make(map[int32][]request), make(map[int32]int)
	for _, e := range changes {
		leader := t.Partitions[c.PartitionOf(string(e.Group), len(t.Partitions))].Leader
		if room[leader] -= sizeOf(e.key(), e.position()); room[leader] < 0 {
			requests[leader], room[leader] = append(requests[leader], request{Final: final}), bytesPerCall
		}
		r := &requests[leader][len(requests[leader])-1]
		r.Write = append(r.Write, e)
	}
	return c.askAll(ctx, requests)
}

func (c *Coordinators) askAll(ctx context.Context, requests map[int32][]request) (all []entry, failed error) {
	var mu sync.Mutex
	var asking sync.WaitGroup
	for broker, list := range requests {
		asking.Go(func() {
			for _, r := range list {
				answer, err := c.ask(ctx, broker, r)
				mu.Lock()
				if all = append(all, answer...); err != nil {
					failed = fmt.Errorf("the group coordinator on broker %d: %w", broker, err)
				}
				mu.Unlock()
			}
		})
	}
	asking.Wait()
	return all, failed
}

func (c *Coordinators) ask(ctx context.Context, broker int32, r request) (answer []entry, err error) {
	switch broker {
	case metadata.NoLeader:
		return nil, kerr.CoordinatorNotAvailable
	case c.NodeID:
		return c.answer(ctx, r)
	}
	data, _ := json.Marshal(r)
	if data, err = c.Call(ctx, broker, private.New(private.MirrorOffsets, 0, nil, data)); err == nil {
		err = json.Unmarshal(data, &answer)
	}
	return answer, err
}

// Serve is the handler of private.MirrorOffsets.
func (c *Coordinators) Serve(ctx context.Context, call private.Call, _ private.Rights) (any, []byte, error) {
	var r request
	if json.Unmarshal(call.Data, &r) != nil {
		return nil, nil, kerr.InvalidRequest
	}
	answer, err := c.answer(ctx, r)
	data, _ := json.Marshal(answer)
	return struct{}{}, data, err
}

func (c *Coordinators) topicID(name string) (id group.TopicID) {
	if t, ok := c.Image().Topic(name); ok {
		id = t.ID
	}
	return id
}

func (c *Coordinators) answer(ctx context.Context, r request) (answer []entry, err error) {
	if len(r.Write) > 0 {
		return r.Write, c.store(ctx, r)
	}
	topics := make(map[string]group.TopicID, len(r.Topics))
	for _, name := range r.Topics {
		topics[name] = c.topicID(name)
	}
	found, err := c.Local.OffsetsOf(r.Partitions, topics)
	for _, o := range found {
		answer = append(answer, entry{[]byte(o.Group), o.Topic, o.Partition, o.Offset, o.LeaderEpoch, []byte(o.Metadata), o.Claim, ""})
	}
	return answer, err
}

// store sets the outcomes of r.Write.
func (c *Coordinators) store(ctx context.Context, r request) (failed error) {
	byGroup := make(map[string][]*entry)
	for i, e := range r.Write {
		byGroup[string(e.Group)] = append(byGroup[string(e.Group)], &r.Write[i])
	}
	waiting := make(map[string]<-chan group.CopyResponse, len(byGroup))
	for name, list := range byGroup {
		in := group.CopyRequest{Group: name, Final: r.Final}
		for _, e := range list {
			in.Offsets = append(in.Offsets, group.CopiedOffset{Began: e.Began, OffsetToCommit: group.OffsetToCommit{
				Topic: e.Topic, TopicID: c.topicID(e.Topic), Partition: e.Partition, Offset: e.Offset, LeaderEpoch: e.Epoch, Metadata: string(e.Metadata),
			}})
		}
		waiting[name] = c.Local.CopyOffsets(in)
	}
	for name, response := range waiting {
		select {
		case out := <-response:
			if out.Err != kerr.CoordinatorLoadInProgress && out.Err != kerr.NotCoordinator { // if these last, the next read reports them
				failed = cmp.Or(failed, out.Err)
			}
			for i, outcome := range out.Outcomes {
				byGroup[name][i].Outcome = outcome
			}
		case <-ctx.Done():
			return kerr.RequestTimedOut
		}
	}
	return failed
}
