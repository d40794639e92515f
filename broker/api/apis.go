package api

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/replica"
	"blumfeld/internal/doctor/evidence"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/protocol"
	"blumfeld/security/acl"
	"blumfeld/security/sasl"
)

// Request is a decoded request with information about its client.
type Request struct {
	*protocol.Request
	Identity
	// SASL is the authentication state, or nil on a listener without SASL. Reply.Wait must not use it.
	SASL       *sasl.Session
	Access            // set by API.Handle
	Listener   string // name of the listener on which the request arrived
	ClientHost string // address of the client, without port
	ClientPort uint16 // set only for the telemetry APIs
	LocalHost  string // host with which the client reaches this broker, without port
	Connection uint64 // connection ID, or 0 if unknown
	Received   time.Time
	Software   Software
	Evidence   *evidence.Conn // records client behavior for `blumfeld doctor`; nil unless sent by an application
	// Sender is the broker that opened the connection. It is non-nil only on a controller listener.
	Sender *Sender
	// Reserve blocks until it has reserved size more bytes of memory for the response. The connection frees them after
	// writing the response, and closes if Reserve fails. If Reserve is nil, there is no limit. See responseBudget.
	Reserve func(size int) error
	// Conversion limits the memory for down-conversion. Only Reply.Wait may use it. If it is nil, there is no limit.
	Conversion ConversionMemory

	quotaUsage *quotaUsage    // nil if no client quotas apply
	faults     *requestFaults // nil if no fault rule can match
	call       *rpc.Call      // set only while an extension RPC is being authorized
	auditing   *auditing      // nil unless the request's changes are recorded
}

// onControllerListener reports whether the request arrived on a controller listener.
func (r *Request) onControllerListener() bool { return r.Sender != nil }

// Sender identifies the broker that has opened a connection to the controller listener. It is the zero value until the
// first heartbeat arrives on this connection.
type Sender struct {
	BrokerID    int32
	BrokerEpoch int64
}

// Reply is the result of a handler. Exactly one of Response, Wait and Hangup is set, except that a Produce request with
// acks=0 can have an empty Reply, for which nothing is sent.
type Reply struct {
	Response kmsg.Response
	// Records[t][p] holds the records for Topics[t].Partitions[p] of a Fetch or ShareFetch response. The connection
	// releases them after writing the response.
	Records [][]replica.Slice
	// Wait completes a request that has to block, for example for new records. When the client disconnects or the
	// broker shuts down, ctx is canceled and Wait returns the result so far.
	Wait func(ctx context.Context) Reply
	// Hangup is the reason to close the connection. The connection first sends all earlier responses.
	Hangup error
	// Fault describes the fault rules that were applied to the request.
	Fault string
}

// API is a type of request that this broker serves.
type API struct {
	Key int16
	// Min and Max are the version range advertised by ApiVersions. Min matches Apache Kafka 3.9, and Max 4.4.0.
	Min, Max int16
	// Served is the lowest version actually served. Versions from Min to Served-1 are advertised but rejected as
	// unsupported; see Deps.Enabled.
	Served int16
	// Kafka4Min is the lowest version that Kafka 4 serves. Lower versions are legacy versions; see legacy.go.
	Kafka4Min int16
	Handle    func(ctx context.Context, d *Deps, r *Request) Reply

	unchecked func(context.Context, *Deps, *Request) Reply // Handle without the authorization rule
}

// Table returns the APIs served to clients, sorted by key. It is the single source of truth for ApiVersions and the
// request decoder. Each entry lists the key, Kafka 4's version range, the authorization rule and the handler.
func Table() []API {
	return []API{
		serve(0, 3, 13, perItem, produce).withLegacy(),
		serve(1, 4, 18, perItem, fetch).withLegacy(),
		serve(2, 1, 11, perItem, listOffsets).withLegacy(),
		serve(3, 0, 13, perItem, clusterMetadata),
		serve(8, 2, 10, onGroup(acl.Read), offsetCommit).withLegacy(),
		serve(9, 1, 10, perItem, offsetFetch).withLegacy(),
		serve(10, 0, 6, perItem, findCoordinator),
		serve(11, 0, 9, onGroup(acl.Read), joinGroup),
		serve(12, 0, 4, onGroup(acl.Read), heartbeat),
		serve(13, 0, 5, onGroup(acl.Read), leaveGroup),
		serve(14, 0, 5, onGroup(acl.Read), syncGroup),
		serve(15, 0, 6, perItem, describeGroups),
		serve(16, 0, 5, perItem, listGroups),
		serve(17, 0, 1, anyone, saslHandshake),
		serve(18, 0, 5, anyone, apiVersions),
		serve(19, 2, 7, perItem, createTopics).withLegacy(),
		serve(20, 1, 6, perItem, deleteTopics).withLegacy(),
		serve(21, 0, 2, perItem, deleteRecords),
		serve(22, 0, 5, inTransaction, initProducerID),
		serve(23, 2, 4, perItem, offsetForLeaderEpoch).withLegacy(),
		serve(24, 0, 5, inTransaction, addPartitionsToTxn),
		serve(25, 0, 4, inTransaction, addOffsetsToTxn),
		serve(26, 0, 5, inTransaction, endTxn),
		serve(27, 1, 2, onCluster(acl.ClusterAction, acl.Alter), writeTxnMarkers).withLegacy(),
		serve(28, 0, 6, inTransaction, txnOffsetCommit),
		serve(29, 1, 3, onCluster(acl.Describe), describeACLs).withLegacy(),
		serve(30, 1, 3, onCluster(acl.Alter), createACLs).withLegacy(),
		serve(31, 1, 3, onCluster(acl.Alter), deleteACLs).withLegacy(),
		serve(32, 1, 4, perItem, describeConfigs).withLegacy(),
		serve(33, 0, 2, perItem, alterConfigs),
		serve(34, 1, 2, onCluster(acl.Alter), alterReplicaLogDirs).withLegacy(),
		serve(35, 1, 5, logDirsRule, describeLogDirs).withLegacy(),
		serve(36, 0, 2, anyone, saslAuthenticate),
		serve(37, 0, 3, perItem, createPartitions),
		serve(38, 1, 3, perItem, createDelegationToken).withLegacy(),
		serve(39, 1, 2, perItem, renewDelegationToken).withLegacy(),
		serve(40, 1, 2, perItem, expireDelegationToken).withLegacy(),
		serve(41, 1, 3, perItem, describeDelegationToken).withLegacy(),
		serve(42, 0, 3, perItem, deleteGroups),
		serve(43, 0, 2, onCluster(acl.Alter), electLeaders),
		serve(44, 0, 1, perItem, incrementalAlterConfigs),
		serve(45, 0, 1, onCluster(acl.Alter), alterPartitionReassignments),
		serve(46, 0, 0, onCluster(acl.Describe), listPartitionReassignments),
		serve(47, 0, 0, onGroup(acl.Delete), offsetDelete),
		serve(48, 0, 1, onCluster(acl.DescribeConfigs), describeClientQuotas),
		serve(49, 0, 1, onCluster(acl.AlterConfigs), alterClientQuotas),
		serve(50, 0, 0, onCluster(acl.Describe), describeUserSCRAMCredentials),
		serve(51, 0, 0, onCluster(acl.Alter), alterUserSCRAMCredentials),
		serve(55, 0, 2, onCluster(acl.Describe), describeQuorum),
		serve(57, 0, 2, onCluster(acl.Alter), updateFeatures),
		serve(60, 0, 2, anyone, describeCluster),
		serve(61, 0, 0, perItem, describeProducers),
		serve(64, 0, 0, onCluster(acl.Alter), unregisterBroker),
		serve(65, 0, 0, perItem, describeTransactions),
		serve(66, 0, 2, perItem, listTransactions),
		serve(68, 0, 1, onGroup(acl.Read), consumerGroupHeartbeat),
		serve(69, 0, 1, perItem, consumerGroupDescribe),
		serve(71, 0, 0, anyone, getTelemetrySubscriptions),
		serve(72, 0, 0, anyone, pushTelemetry),
		serve(74, 0, 1, onCluster(acl.DescribeConfigs), listConfigResources),
		serve(75, 0, 0, perItem, describeTopicPartitions),
		serve(76, 1, 1, onGroup(acl.Read), shareGroupHeartbeat),
		serve(77, 1, 1, perItem, shareGroupDescribe),
		serve(78, 1, 2, onGroup(acl.Read), shareFetch),
		serve(79, 1, 2, onGroup(acl.Read), shareAcknowledge),
		serve(80, 0, 1, onCluster(acl.Alter), addRaftVoter),
		serve(81, 0, 0, onCluster(acl.Alter), removeRaftVoter),
		serve(83, 0, 0, onCluster(acl.ClusterAction), initializeShareGroupState),
		serve(84, 0, 0, onCluster(acl.ClusterAction), readShareGroupState),
		serve(85, 0, 1, onCluster(acl.ClusterAction), writeShareGroupState),
		serve(86, 0, 0, onCluster(acl.ClusterAction), deleteShareGroupState),
		serve(87, 0, 1, onCluster(acl.ClusterAction), readShareGroupStateSummary),
		serve(88, 0, 1, onGroup(acl.Read), streamsGroupHeartbeat),
		serve(89, 0, 1, perItem, streamsGroupDescribe),
		serve(90, 0, 1, perItem, describeShareGroupOffsets),
		serve(91, 0, 0, onGroup(acl.Read), alterShareGroupOffsets),
		serve(92, 0, 0, onGroup(acl.Delete), deleteShareGroupOffsets),
		serve(93, 0, 0, onGroup(acl.Read), streamsGroupTopologyDescriptionUpdate),
		serve(94, 0, 0, onCluster(acl.Alter), unregisterController),
	}
}

// ControllerTable returns the APIs served on a controller listener, sorted by key. Brokers authorize client requests
// before forwarding them, so ClusterAction suffices for the APIs listed explicitly here.
func ControllerTable() []API {
	table := append(adminAPIs(),
		serve(17, 0, 1, anyone, saslHandshake),
		serve(18, 0, 5, anyone, apiVersions),
		serve(36, 0, 2, anyone, saslAuthenticate),
		serve(55, 0, 2, onCluster(acl.Describe, acl.ClusterAction), describeQuorum),
		serve(60, 0, 2, onCluster(acl.Alter, acl.ClusterAction), describeCluster),
		serve(63, 0, 2, onCluster(acl.ClusterAction), brokerHeartbeat),
		serve(80, 0, 1, onCluster(acl.Alter, acl.ClusterAction), addRaftVoter),
		serve(81, 0, 0, onCluster(acl.Alter, acl.ClusterAction), removeRaftVoter),
		serve(94, 0, 0, onCluster(acl.Alter, acl.ClusterAction), unregisterController),
	)
	slices.SortFunc(table, func(a, b API) int { return int(a.Key - b.Key) })
	return table
}

// Index looks an API up by its key. The zero value is empty.
type Index struct{ byKey []*API }

// NewIndex returns an index of the table.
func NewIndex(table []API) Index {
	var x Index
	for i := range table {
		for len(x.byKey) <= int(table[i].Key) {
			x.byKey = append(x.byKey, nil)
		}
		x.byKey[table[i].Key] = &table[i]
	}
	return x
}

// Lookup returns the API with the key, or nil.
func (x Index) Lookup(key int16) *API {
	if key < 0 || int(key) >= len(x.byKey) {
		return nil
	}
	return x.byKey[key]
}

// Served returns the range of versions that the decoder accepts for the API with this key. It can be used as a
// protocol.Versions.
func (x Index) Served(key int16) (lowest, highest int16, ok bool) {
	a := x.Lookup(key)
	if a == nil {
		return 0, 0, false
	}
	return a.Served, a.Max, true
}

// respond returns a Reply with a response.
func respond(m kmsg.Response) Reply { return Reply{Response: m} }
