// Package cluster manages a node's cluster membership. It owns the node's metadata store, registration, heartbeats,
// controller role and voter list. [Joinable] and [Member] implement [Node]. The package does not depend on clients,
// groups or transactions.
package cluster

import (
	"context"
	"log/slog"

	"blumfeld/broker/api"
	"blumfeld/broker/cluster/member"
	"blumfeld/broker/config"
	"blumfeld/broker/door"
	"blumfeld/broker/logdirs"
	"blumfeld/broker/network"
	"blumfeld/broker/peer"
	"blumfeld/broker/replica"
	"blumfeld/broker/server"
	"blumfeld/broker/settings"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/audit"
	"blumfeld/security/certs"
)

// Options configure a Node. It calls only the functions that its roles need.
type Options struct {
	Values       config.Values
	Network      network.Network
	Certificates map[string]*certs.Source // of each listener with TLS
	OpenStore    func(ctx context.Context, dir string, nodeID int32, logger *slog.Logger) (store.Store, error)
	OpenVoter    func(context.Context, VoterOptions) (Voter, error)
	LearnVoters  func(ctx context.Context, servers []string, o VoterOptions) ([]string, error)
	OpenRemote   func(context.Context, ClusterStoreOptions) (Store, error)
	HasVoter     func(dir string) bool
	DiscardVoter func(dir string) error
	// CheckTLS returns an error if the node cannot use the stores of a dynamic configuration.
	CheckTLS func(config.Values) error
	Doors    door.Doors
	AuditLog *audit.Log          // records joining nodes; can be nil
	NoRoom   func(brokers int64) // see balance.Options
	// Image returns the newest metadata, or nil while the node has none.
	Image func() *metadata.Image
	Join  JoinOptions // only for a node without a list of voters
	// Ready answers /readyz on the controller listener.
	Ready  func() error
	Logger *slog.Logger
}

// Broker has the parts of a broker that joins.
type Broker struct {
	Endpoints []metadata.Endpoint
	Dirs      *logdirs.Dirs
	Set       *replica.Set
	Live      *settings.Live
	Server    *server.Server
	// Replication says whether the leaders answer. It can be nil.
	Replication interface{ Unanswered() bool }
}

// Node is a node's membership. The caller uses the first group of methods once, in their order.
type Node interface {
	// OpenStore opens the metadata store, which the caller must close. dirsID returns the cluster id in the log
	// directories.
	OpenStore(ctx context.Context, dirsID func() string) (store.Store, error)
	// StartController starts the controller, which the caller must close. A new cluster gets the id clusterID, or a
	// random one.
	StartController(ctx context.Context, clusterID string) (*controller.Controller, error)
	// Connect gives the handlers their ways to other nodes.
	Connect(deps *api.Deps, brokers *peer.Brokers)
	// Join adds a broker to the metadata and opens its partitions.
	Join(ctx context.Context, b Broker) error
	// Admit returns when the cluster sends clients to the broker, which must serve them by now.
	Admit(ctx context.Context) error
	// Leave gives the partitions to other leaders, so that the end of the server interrupts no client.
	Leave()
	// Stop ends everything except what the metadata store needs.
	Stop()
	// Close ends the rest. The caller must close the metadata store first.
	Close()

	// Alone reports whether there is no other node. It can change to false.
	Alone() bool
	// Clustered returns a channel that is closed when Alone is false.
	Clustered() <-chan struct{}
	// Peers makes connections to other nodes.
	Peers() peer.Nodes
	// Epoch returns the broker epoch of the registration.
	Epoch() int64
	// Contact returns the evidence that no other broker has replaced this one as a leader.
	Contact() *replica.Contact
	// Sync waits until the controller knows all changes from before the call.
	Sync(ctx context.Context) error
	// Ready returns why the node cannot serve clients, or nil. It asks no other node. A broker that has lost the
	// controllers but reaches the other brokers is still ready: its clients can still write and read.
	Ready() error
	// LeaveFailedLogs lets other brokers lead the partitions whose log directory has failed.
	LeaveFailedLogs(ctx context.Context) error
}

// New returns the Node that the configuration describes. It opens the controller listeners, if the node needs them.
func New(o Options, listeners config.Listeners) (Node, error) {
	dialers, err := newDialers(o, listeners)
	if err != nil {
		return nil, err
	}
	n := node{membership: newMembership(o), opts: o, id: settings.NodeID(o.Values), listeners: listeners, dialers: dialers}
	if !n.configured {
		return newJoinable(n), nil
	}
	m := &Member{node: n}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	if o.Values.HasRole("controller") {
		if m.role, err = newControllerRole(o, listeners); err != nil {
			return nil, err
		}
		m.role.warnIfOpen(listeners)
	}
	return m, nil
}

// node has what all parts of a Node need.
type node struct {
	membership
	opts       Options
	id         int32
	listeners  config.Listeners
	dialers    dialers
	controller *controller.Controller
	epoch      int64
}

func (n *node) startController(ctx context.Context, s store.Store, clusterID string, o *controller.ClusterOptions) (_ *controller.Controller, err error) {
	n.controller, err = settings.StartNodeController(ctx, s, n.opts.Values, clusterID, o, n.opts.CheckTLS, n.opts.Logger)
	return n.controller, err
}

// joining returns the broker as package member needs it.
func (n *node) joining(b Broker) member.Broker {
	return member.Broker{
		Me: metadata.Broker{ID: n.id, Rack: config.BrokerRack.Of(n.opts.Values), Endpoints: b.Endpoints, Incarnation: logdirs.RandomID(),
			Dirs: n.opts.Values.LogDirs(), CordonedDirs: config.CordonedLogDirs.Of(n.opts.Values),
		},
		Controller: n.controller, Inventory: b.Dirs.Inventory, Set: b.Set, Opening: b.Live.Opening,
	}
}

// Epoch implements Node.
func (n *node) Epoch() int64 { return n.epoch }

// Peers implements Node.
func (n *node) Peers() peer.Nodes {
	v := n.opts.Values
	return peer.Nodes{
		Dialer: n.dialers.brokers, Controllers: n.dialers.controllers,
		NodeID: n.id, Listener: n.listeners.InterBroker, Image: n.controller.Image, Voters: n.controller.Voters,
		// A response can exceed replica.fetch.response.max.bytes by one batch. The batch is smaller than the request in
		// which it arrived, and socket.request.max.bytes limits this request.
		MaxResponse: int32(min(int64(config.SocketRequestMaxBytes.Of(v))+int64(config.ReplicaFetchResponseMaxBytes.Of(v)), 1<<30)),
	}
}
