package admin

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// pingTime is how long a broker may take for a request that needs no work.
const pingTime = 2 * time.Second

// findHome sends a request to all seeds at once, so that one that hangs costs no time. The first to answer becomes the home.
func (c *Client) findHome(ctx context.Context, request func() kmsg.Request) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var asking sync.WaitGroup
	var mu sync.Mutex
	c.home = nil
	for range c.kafka.SeedBrokers() { // franz-go takes the seeds in turn
		asking.Go(func() {
			answer := c.kafka.RequestSharded(ctx, request())[0]
			mu.Lock()
			defer mu.Unlock()
			if c.home != nil {
				return
			}
			if err = answer.Err; err == nil {
				c.home = c.kafka.Broker(int(answer.Meta.NodeID))
				cancel()
			}
		})
	}
	asking.Wait()
	return err
}

// survey is Metadata for work that must not wait for a broker that hangs. From then on the client asks only the brokers that have answered a
// ping. The result also has the others, which the cluster has not fenced yet.
func (c *Client) survey(ctx context.Context, topics []string) (*Metadata, error) {
	if c.home == nil {
		if err := c.findHome(ctx, func() kmsg.Request { return metadataRequest([]string{}) }); err != nil {
			return nil, err
		}
	}
	m, err := c.Metadata(ctx, topics)
	if err != nil {
		return nil, err
	}
	ping, cancel := context.WithTimeout(ctx, pingTime)
	defer cancel()
	gaps := c.gaps
	answers := askAll[*kmsg.ApiVersionsResponse](ping, c, func() kmsg.Request { return apiVersionsRequest() })
	c.gaps = gaps
	c.brokers = slices.DeleteFunc(slices.Clone(m.Brokers), func(b Broker) bool { return answers[b.ID] == nil })
	return m, ctx.Err()
}

func (c *Client) reaches(broker int32) bool {
	return slices.ContainsFunc(c.brokers, func(b Broker) bool { return b.ID == broker })
}

func apiVersionsRequest() *kmsg.ApiVersionsRequest {
	in := kmsg.NewPtrApiVersionsRequest()
	in.ClientSoftwareName, in.ClientSoftwareVersion = "blumfeld", "1" // a broker refuses empty ones
	return in
}

// BrokerState says whether a broker works.
type BrokerState string

const (
	Up     BrokerState = "up"
	Silent BrokerState = "silent" // the cluster takes it for alive, but it does not answer this client
	Down   BrokerState = "down"   // fenced
)

// Node is a broker that is registered or has replicas.
type Node struct {
	Broker          // only the id, if the cluster does not tell more
	State           BrokerState
	Replicas, Leads int
	Fenced          bool `json:"-"` // then it is registered, even if it has no address for this listener
}

// Layout has all brokers, also the dead ones, and all topics.
type Layout struct {
	ClusterID string
	Nodes     []*Node // sorted by id
	Topics    []*Topic
}

// Node returns the broker with this id.
func (l *Layout) Node(id int32) (*Node, error) {
	if i := slices.IndexFunc(l.Nodes, func(n *Node) bool { return n.ID == id }); i >= 0 {
		return l.Nodes[i], nil
	}
	return nil, errorf(kerr.BrokerIDNotRegistered, "the cluster has no broker %d", id)
}

// Layout returns the brokers and the topics. A broker that hangs delays it by two seconds.
func (c *Client) Layout(ctx context.Context) (*Layout, error) {
	m, err := c.survey(ctx, nil)
	if err == nil && len(c.brokers) > 0 && seemsOutdated(m) {
		c.home = c.kafka.Broker(int(c.brokers[0].ID))
		m, err = c.survey(ctx, nil)
	}
	if err != nil {
		return nil, err
	}
	return c.LayoutOf(ctx, m)
}

// seemsOutdated reports whether an ISR has an unlisted broker beside others. A broker that cannot learn its successors leaves itself out like this.
func seemsOutdated(m *Metadata) bool {
	unlisted := func(id int32) bool { return !slices.ContainsFunc(m.Brokers, func(b Broker) bool { return b.ID == id }) }
	return slices.ContainsFunc(m.Topics, func(t *Topic) bool {
		return slices.ContainsFunc(t.Partitions, func(p *Partition) bool { return len(p.ISR) > 1 && slices.ContainsFunc(p.ISR, unlisted) })
	})
}

// LayoutOf adds the dead brokers to the result of Metadata. It asks no other broker, so a broker is Silent only if an earlier read has found it so.
func (c *Client) LayoutOf(ctx context.Context, m *Metadata) (*Layout, error) {
	in := kmsg.NewPtrDescribeClusterRequest()
	in.IncludeFencedBrokers = true
	out, err := c.askHome(ctx, in)
	if err != nil {
		return nil, err
	}
	l := &Layout{ClusterID: m.ClusterID, Topics: m.Topics}
	nodes := make(map[int32]*Node)
	node := func(b Broker, state BrokerState) *Node {
		if nodes[b.ID] == nil {
			nodes[b.ID] = &Node{Broker: b, State: state}
			l.Nodes = append(l.Nodes, nodes[b.ID])
		}
		return nodes[b.ID]
	}
	for _, b := range out.(*kmsg.DescribeClusterResponse).Brokers {
		if b.IsFenced {
			node(Broker{b.NodeID, b.Host, b.Port, text(b.Rack)}, Down).Fenced = true
		}
	}
	for _, b := range c.brokers {
		if c.silent[b.ID] == nil && b.Host != "" { // only a seed that is fenced or removed has no host
			node(b, Up)
		}
	}
	for _, b := range m.Brokers {
		node(b, Silent)
	}
	for _, b := range out.(*kmsg.DescribeClusterResponse).Brokers { // Metadata leaves out a broker that has handed over all its work
		node(Broker{b.NodeID, b.Host, b.Port, text(b.Rack)}, Down)
	}
	for _, t := range m.Topics {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				n := node(Broker{ID: id}, Down)
				n.Replicas++
				if id == p.Leader {
					n.Leads++
				}
			}
		}
	}
	slices.SortFunc(l.Nodes, func(a, b *Node) int { return cmp.Compare(a.ID, b.ID) })
	return l, nil
}

// Unregister makes the cluster forget a broker.
func (c *Client) Unregister(ctx context.Context, broker int32) error {
	answer, err := c.askHome(ctx, &kmsg.UnregisterBrokerRequest{BrokerID: broker})
	if err != nil {
		return err
	}
	out := answer.(*kmsg.UnregisterBrokerResponse)
	return refused(out.ErrorCode, out.ErrorMessage)
}

// refused is Refusal for the fields of a response.
func refused(code int16, message *string) error {
	return Refusal(kerr.ErrorForCode(code), text(message))
}
