package api

import (
	"context"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/broker/internal/pace"
	"blumfeld/broker/replica"
	"blumfeld/broker/share/coordinator"
	"blumfeld/broker/share/leader"
	"blumfeld/broker/share/router"
	"blumfeld/broker/throttle"
	"blumfeld/controller"
	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
	"blumfeld/controller/txn"
	"blumfeld/internal/audit"
	"blumfeld/internal/clientmetrics/collector"
	"blumfeld/internal/doctor/evidence"
	"blumfeld/internal/fault/injector"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/lib/sizedpool"
	"blumfeld/internal/tier/uploader"
	"blumfeld/security/acl"
	"blumfeld/security/quota"
)

// Deps holds the dependencies of the handlers. It must not be modified after the first request.
type Deps struct {
	// Node identity and configuration.

	NodeID int32
	// Config is the static configuration. EffectiveConfig adds the dynamic overrides.
	Config config.Values
	// WasReset is true if `blumfeld reset` has run in this process.
	WasReset bool

	// Listeners.

	// InterBrokerListener is the name of the listener for traffic between brokers.
	InterBrokerListener string
	// ControllerListener is the name of the listener that serves ControllerTable, or "" if there is none.
	ControllerListener string
	// FurtherControllerListeners also serve ControllerTable, but are not used for outgoing connections.
	FurtherControllerListeners []string

	// Authorization.

	// Policy configures the authorizer. It is nil if there is none.
	Policy *acl.Policy
	// Audit logs denials. It may be nil.
	Audit *Audit
	// AuditLog records administrative changes and denials. It may be nil.
	AuditLog *audit.Log
	// CheckNode returns an error if a client of a controller listener is not a node. It is nil if only nodes can
	// connect.
	CheckNode func(listener string, who Identity, host string) error

	// Cluster metadata and membership.

	// Controller reads and updates the cluster metadata.
	Controller *controller.Controller
	// Recent waits for an image that includes every change committed before the call. It is nil on a single node. See
	// awaitCurrentMetadata.
	Recent func(context.Context) (*metadata.Image, error)
	// Alone reports whether this is still a single node. It is nil unless the node can be part of a cluster formed with
	// --join.
	Alone func() bool
	// Voters adds and removes voters. It is nil on a single node and on a broker-only node.
	Voters VoterChanges
	// Observer reports whether this controller has been removed from the voters. It may be nil.
	Observer func() bool
	// BrokenLinks returns a new slice of the failed connections to partition leaders. It is nil on a single node.
	BrokenLinks func() []BrokenLink

	// Partition data.

	// Partitions holds the local replicas. It is nil for admin requests on a controller listener.
	Partitions *replica.Set
	// Sessions caches the fetch sessions.
	Sessions *FetchSessions
	// ConvertedSets recycles the memory of Fetch responses in the old message formats. It may be nil.
	ConvertedSets *sizedpool.Pool
	// Tier manages the partitions' data in tiered storage. It is nil on a controller-only node.
	Tier *uploader.Uploader
	// Schemas validates produced records. It is nil on a controller-only node.
	Schemas Schemas

	// Groups and transactions.

	Groups      *group.Coordinator
	Txns        *txn.Coordinator
	Producers   *ProducerIDs             // allocates producer IDs
	Markers     Markers                  // writes transaction markers to local partitions
	Shares      *leader.Leader           // the share partitions that this broker leads
	ShareStates *coordinator.Coordinator // the local share coordinator
	ShareRouter *router.Router           // routes requests to the share coordinator on any broker

	// Requests to other nodes.

	// AskController forwards a request to the active controller. It may be nil.
	AskController func(ctx context.Context, in kmsg.Request) (kmsg.Response, error)
	// AskVoter sends a request to a controller. It is nil on a single node.
	AskVoter func(ctx context.Context, id int32, in kmsg.Request) (kmsg.Response, error)
	// AskLeader sends a ListOffsets request to the partitions' leader. It is nil on a single node.
	AskLeader func(ctx context.Context, broker int32, in *kmsg.ListOffsetsRequest) (*kmsg.ListOffsetsResponse, error)
	// AskTxnCoordinator sends a request to another broker's transaction coordinator. It is nil on a single node.
	AskTxnCoordinator func(
		ctx context.Context, broker int32, in *kmsg.AddPartitionsToTxnRequest,
	) (*kmsg.AddPartitionsToTxnResponse, error)

	// Limits and quotas.

	// FetchMaxBytes limits the size of the records in a Fetch response (fetch.max.bytes).
	FetchMaxBytes int
	// ResponseMaxBytes limits the in-memory size of responses that can be much larger than their requests. Exceeding it
	// closes the connection.
	ResponseMaxBytes int
	// Meters tracks client quota usage. If nil, client quotas are disabled.
	Meters *quota.Meters
	// LeaderQuota limits replication traffic for throttled partitions (leader.replication.throttled.rate).
	LeaderQuota *throttle.Quota
	// BalanceQuota limits replication traffic for automatic reassignments (blumfeld.balance.bytes.per.second). If nil,
	// there is no limit.
	BalanceQuota *throttle.Quota
	// Pace slows down reassignments while they degrade produce performance. It may be nil.
	Pace *pace.Pacer

	// Extensions and diagnostics.

	// Operations holds this node's handlers for the extension RPCs listed in operations.go.
	Operations map[rpc.Op]rpc.Handler
	// Evidence records client behavior for `blumfeld doctor`. It may be nil.
	Evidence *evidence.Ledger
	// ClientMetrics collects the metrics that clients push (KIP-714). It is nil on a controller-only node.
	ClientMetrics *collector.Collector
	// Faults holds the fault injection rules. It is nil unless fault injection was enabled at startup.
	Faults *injector.Set

	// Logging and time.

	Logger   *slog.Logger
	LogLevel *slog.LevelVar // the level of Logger, which admin clients can change (KIP-412)
	Now      func() time.Time
}
