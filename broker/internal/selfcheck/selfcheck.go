// Package selfcheck provides a broker's contribution to the cluster status. It owns the findings derived from the
// broker's in-memory state and computes them on demand. It does not depend on the caller or on connections to other
// nodes.
package selfcheck

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/admin"
	"blumfeld/broker/config"
	"blumfeld/broker/replica"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/status"
	"blumfeld/security/acl"
)

// TopicFilter reports whether the one who asks may know a topic.
type TopicFilter = func(topic string) bool

// Broker has the parts that are checked.
type Broker struct {
	Controller *controller.Controller
	Set        *replica.Set
	Readiness  func() status.Readiness
	Values     func(*metadata.Image) config.Values
	// Unreached returns those of some brokers that do not answer this one. It can take a second.
	Unreached func(context.Context, []int32) []int32
	// Refresh renews what the checks know. It can take half a second, and can be nil.
	Refresh func(context.Context)
	// Checks add the findings of further parts. They must not wait for a disk or the network.
	Checks []func(*status.Verdict, TopicFilter)
}

// Serve is the handler of rpc.ReportHealth.
func (b *Broker) Serve(ctx context.Context, _ rpc.Call, rights rpc.Rights) (any, []byte, error) {
	if b.Refresh != nil {
		b.Refresh(ctx)
	}
	r := b.report(func(topic string) bool { return rights.May(acl.Describe, acl.Topic(topic)) })
	if r.Controller >= 0 && r.Reason == "" { // otherwise the cause is known, and dead brokers may not be fenced
		b.checkLinks(ctx, &r)
	}
	return r, nil, nil
}

func (b *Broker) checkLinks(ctx context.Context, r *status.Report) {
	var others []int32
	for _, other := range b.Controller.Image().Brokers() {
		if other.ID != r.Node && !other.Fenced && other.Sick == "" {
			others = append(others, other.ID)
		}
	}
	for _, id := range b.Unreached(ctx, others) {
		r.Problems.Add("link_broken", "no response to requests", []string{fmt.Sprintf("from broker %d to broker %d", r.Node, id)},
			"Restore connectivity between these brokers. Until then, transactions and schema requests may stall.", status.Repair(r.Node), status.Repair(id))
	}
}

func (b *Broker) report(sees TopicFilter) status.Report {
	image := b.Controller.Image()
	r := status.Report{Readiness: b.Readiness(), ClusterID: image.ClusterID(), Controller: b.Controller.Leader()}
	r.Durable = config.Durable.Of(b.Values(image))
	digest := fnv.New64a()
	var failed, awaited []string
	for t := range image.Topics() {
		if !sees(t.Name) {
			continue
		}
		digest.Write(t.ID[:])
		for i, p := range t.Partitions {
			fmt.Fprintln(digest, p.Leader, p.LeaderEpoch, p.PartitionEpoch) // each change of the replicas raises the last
			if p.Leader == r.Node && r.Reason == "" {                       // a disk that hangs can block the Set
				if _, err := b.Set.Get(t.Name, int32(i)); errors.Is(err, kerr.KafkaStorageError) {
					failed = append(failed, fmt.Sprintf("%s-%d", t.Name, i))
				}
			} else if p.Leader == metadata.NoLeader && slices.Contains(p.Replicas, r.Node) {
				r.Leaderless = append(r.Leaderless, status.Leaderless{
					Place: admin.Place{Topic: t.Name, Partition: int32(i)},
					Lost:  slices.Contains(p.Awaited, r.Node), Empty: slices.Contains(p.BeganEmpty, r.Node), Electing: electing(p, r.Node),
				})
				if r.Reason == "" && electing(p, r.Node) && b.Set.BlocksElection(t, int32(i)) {
					awaited = append(awaited, fmt.Sprintf("%s-%d", t.Name, i))
				}
			}
		}
	}
	r.Digest = digest.Sum64()
	r.Problems.Add("log_offline", fmt.Sprintf("log is offline on its leader, broker %d", r.Node), failed,
		"Check the broker's log output, repair the files, and restart the broker.", status.Repair(r.Node), status.Restart(r.Node))
	r.Problems.Add("log_offline", fmt.Sprintf("election is waiting for a log that broker %d cannot open", r.Node), awaited,
		"Check the broker's log output, free disk space, memory or file descriptors, and restart the broker.",
		status.Repair(r.Node), status.Restart(r.Node))
	for _, check := range b.Checks {
		check(&r.Verdict, sees)
	}
	return r
}

// electing reports whether a replica is complete, or takes part in the choice of the longest log.
func electing(p metadata.PartitionState, id int32) bool {
	if complete := slices.Concat(p.ISR, p.ELR); len(complete) > 0 {
		return slices.Contains(complete, id)
	}
	unreadable := slices.ContainsFunc(p.Offers, func(o metadata.Offer) bool { return o.Replica == id && o.End < 0 })
	return slices.Contains(p.Crashed, id) && len(p.Awaited) == 0 && !unreadable
}

// Facts describes the cluster as this broker's metadata has it. It has no directories or transactions, and no voter is
// missing.
func (b *Broker) Facts(sees TopicFilter) status.Facts {
	image, r := b.Controller.Image(), b.report(sees)
	h := &admin.Health{
		Layout: &admin.Layout{ClusterID: r.ClusterID}, Quorum: &admin.Quorum{Leader: r.Controller}, Draining: image.Draining(), MinISR: make(map[string]int),
	}
	for _, v := range b.Controller.Voters() {
		h.Quorum.Voters = append(h.Quorum.Voters, admin.Voter{ID: v.NodeID})
	}
	for _, known := range image.Brokers() {
		n := &admin.Node{Broker: admin.Broker{ID: known.ID}, State: admin.Up}
		if known.Fenced {
			n.State, n.Fenced = admin.Down, true
		}
		if known.Awaited() {
			n.Port = -1
		}
		h.Nodes = append(h.Nodes, n)
	}
	values := b.Values(image)
	for t := range image.Topics() {
		if sees(t.Name) {
			h.MinISR[t.Name] = config.TopicMinInSyncReplicas.Of(values, t.Configs)
			addTopic(h, t)
		}
	}
	if len(h.Moves) == 0 { // otherwise the moves say whose they are
		h.Automatic = values.Balance(image.BrokerConfigs(""), image.Joined()).Automatic
	}
	f := status.Facts{Health: h, Reports: map[int32]status.Report{r.Node: r}, Unready: make(map[int32]status.Readiness)}
	if r.Reason != "" {
		f.Unready[r.Node] = r.Readiness
	}
	return f
}

func addTopic(h *admin.Health, t *metadata.Topic) {
	topic := &admin.Topic{Name: t.Name}
	for i, state := range t.Partitions {
		p := &admin.Partition{Topic: t.Name, ID: int32(i), Leader: state.Leader, Replicas: state.Replicas, ISR: state.ISR}
		topic.Partitions = append(topic.Partitions, p)
		if state.Reassigning() {
			without := func(ids []int32) []int32 {
				return slices.DeleteFunc(slices.Clone(state.Replicas), func(id int32) bool { return slices.Contains(ids, id) })
			}
			h.Moves = append(h.Moves, admin.Move{Place: p.Place(), From: without(state.Adding), To: without(state.Removing)})
			h.Automatic = h.Automatic || state.Automatic
		}
	}
	h.Topics = append(h.Topics, topic)
}
