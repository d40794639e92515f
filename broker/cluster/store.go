package cluster

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"time"

	"blumfeld/broker/config"
	"blumfeld/controller/store"
)

// Store is the metadata store of a node in a cluster.
type Store interface {
	store.Store
	// Leader returns the node id of the active controller, or -1 if this node knows none.
	Leader() int32
	// SetVoters replaces the list of voters by a newer list. The argument `addresses` has the host:port of each voter by its node id, and
	// `revision` is the revision of the metadata at which a request changed the list.
	SetVoters(addresses map[int32]string, revision int64) error
}

// ClusterStoreOptions are the options of a Store.
type ClusterStoreOptions struct {
	NodeID int32
	Voters []config.Voter
	Logger *slog.Logger
	Dial   func(ctx context.Context, address string) (net.Conn, error) // connects to a voter
	// Accept gets the id that the voters have given to their quorum, before the store is open. Its error ends the attempt. It can be nil.
	Accept func(quorum uint64) error
}

// Voter is the metadata store of a node with the role controller.
type Voter interface {
	Store
	// Leading reports whether this node leads the store. It is then the active controller.
	Leading() bool
	// LeaderChanged returns a channel that is closed when there is a new leader, or no leader.
	LeaderChanged() <-chan struct{}
	// NodeAt asks the process at the address of a controller listener for its node id.
	NodeAt(ctx context.Context, address string) (id int32, err error)
	// VoterProgress asks all voters for their progress; see controller.ClusterOptions.
	VoterProgress(ctx context.Context) map[int32]int64
	// RemoveVoter removes a voter from the store. If the store refuses to remove the voter, RemoveVoter returns the reason.
	RemoveVoter(ctx context.Context, id int32) (reason string, err error)
}

// managedVoter is what a Voter that is opened with VoterOptions.Managed must be able to do.
type managedVoter interface {
	Voter
	// Voting returns the node ids of the voters that have a vote now, in ascending order.
	Voting() []int32
	// Seated returns the same, and the nodes that still wait for their vote.
	Seated() []int32
	// Resign returns when this node does not lead. It fails if no other node has a vote.
	Resign(ctx context.Context) error
	// Removed returns a channel that is closed when the cluster has removed a managed voter. Then all calls fail, and Close discards its files.
	Removed() <-chan struct{}
}

// VoterOptions are the options of a Voter.
type VoterOptions struct {
	ClusterStoreOptions
	Dir string
	// ElectionTimeout is how long the voter bears with a silent leader.
	ElectionTimeout time.Duration
	// Managed means that the cluster chooses its voters. Voters is then the list in the metadata, and VotersRevision is its revision. An
	// empty disk never creates a cluster, and the disk of a removed voter is emptied and gives store.ErrRemoved.
	Managed        bool
	VotersRevision int64
	// NoVote is told whether this member, while it waits for its first leader, lacks a vote. It can be nil.
	NoVote func(bool)
	// Serve begins to pass the connections of the other voters from the controller listener to the server.
	Serve func(*http.Server)
	// ServeClients begins to pass connections from the controller listener to the server. These are the connections of nodes
	// without a voter, such as nodes that are only brokers.
	ServeClients func(ConnServer)
	// Moved is called before OpenVoter returns, if the metadata must get this voter's address. `list` has the voters of its disk, with this address.
	Moved func(list []config.Voter)
	// ClusterID returns the cluster id in the log directories, or "" if they have none yet.
	ClusterID func() string
}

// electionTimeout is the longer of Kafka's two timeouts, because raft has one for both purposes.
func electionTimeout(v config.Values) time.Duration {
	return config.Millis(max(config.ControllerQuorumFetchTimeoutMs.Of(v), config.ControllerQuorumElectionTimeoutMs.Of(v), 1))
}

// ConnServer serves the connections of a listener until the listener is closed.
type ConnServer interface{ Serve(net.Listener) error }
