package peer

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller/metadata"
)

// Brokers has the connections to the other brokers, for all requests except Fetch. A broker responds to the requests of a connection in their
// order. So requests that can wait long have their own connection, and do not delay other requests. Each Lane has one connection to each
// broker.
//
// If another broker hangs, the controller fences it after the session timeout. Then all requests to that broker fail immediately. So the
// end of a transaction does not wait longer than the session timeout. Without the fencing, it would wait for request.timeout.ms, which
// is usually longer.
type Brokers struct {
	timeout time.Duration // request.timeout.ms
	connect func(broker int32) Conn

	mu    sync.Mutex
	peers map[route]Conn // nil after the call of Close
}

// Conn is the part of a Peer that Brokers needs.
type Conn interface {
	Do(ctx context.Context, req kmsg.Request, lowest int16) (Response, error)
	Close()
}

// NewBrokers returns Brokers without connections. It calls `connect` at the first request of each lane to a broker.
func NewBrokers(timeout time.Duration, connect func(broker int32) Conn) *Brokers {
	return &Brokers{timeout: timeout, connect: connect, peers: make(map[route]Conn)}
}

// route identifies a connection.
type route struct {
	broker int32
	lane   Lane
}

// Lane is a kind of requests that has its own connections.
type Lane int8

const (
	PromptLane      Lane = iota // for requests that wait for no partition
	MarkerLane                  // for markers, which wait until the partitions of a transaction are committed
	StateLane                   // for the share coordinator, which waits until a partition of __share_group_state is committed
	LetterLane                  // for dead letters, which wait until a partition of a user's topic is committed
	LagLane                     // for the metrics, which give up early
	SchemaReadLane              // for the schema registry, when it catches up
	SchemaWriteLane             // for the schema registry, which waits until _schemas is committed
	FlushLane                   // for flushes of markers, which wait for the disk
)

// peer returns the connection for a lane to a broker.
func (o *Brokers) peer(to route) (Conn, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.peers == nil {
		return nil, ErrClosed
	}
	if o.peers[to] == nil {
		o.peers[to] = o.connect(to.broker)
	}
	return o.peers[to], nil
}

// Apply ends the connections to brokers that are fenced now. The next request to such a broker connects again.
func (o *Brokers) Apply(image *metadata.Image) {
	o.mu.Lock()
	var gone []Conn
	for to, p := range o.peers {
		if b, ok := image.Broker(to.broker); !ok || b.Fenced {
			gone = append(gone, p)
			delete(o.peers, to)
		}
	}
	o.mu.Unlock()
	for _, p := range gone {
		p.Close()
	}
}

// Close ends all requests and connections.
func (o *Brokers) Close() {
	o.mu.Lock()
	peers := o.peers
	o.peers = nil
	o.mu.Unlock()
	for _, p := range peers {
		p.Close()
	}
}

// Ask sends a request to another broker. The response is valid until out.Release is called.
func (o *Brokers) Ask(ctx context.Context, broker int32, lane Lane, in kmsg.Request, lowest int16) (out Response, err error) {
	p, err := o.peer(route{broker, lane})
	if err != nil {
		return out, err
	}
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	return p.Do(ctx, in, lowest)
}

// AskTxnCoordinator is api.Deps.AskTxnCoordinator.
func (o *Brokers) AskTxnCoordinator(ctx context.Context, broker int32, in *kmsg.AddPartitionsToTxnRequest) (*kmsg.AddPartitionsToTxnResponse, error) {
	out, err := o.Ask(ctx, broker, PromptLane, in, 4)
	if err != nil {
		return nil, err
	}
	return out.Body.(*kmsg.AddPartitionsToTxnResponse), nil // not released, because the caller keeps it
}

// AskLeader is api.Deps.AskLeader.
func (o *Brokers) AskLeader(ctx context.Context, broker int32, in *kmsg.ListOffsetsRequest) (*kmsg.ListOffsetsResponse, error) {
	out, err := o.Ask(ctx, broker, PromptLane, in, in.Version)
	if err != nil {
		return nil, err
	}
	return out.Body.(*kmsg.ListOffsetsResponse), nil // not released, because the caller keeps it
}
