package group

import (
	"time"

	"blumfeld/controller/group/classic"
	"blumfeld/controller/group/consumer"
)

// Config holds the broker properties for groups. The comments give Kafka's names.
type Config struct {
	classic.Config
	MinSessionTimeoutMs     int32 // group.min.session.timeout.ms
	MaxSessionTimeoutMs     int32 // group.max.session.timeout.ms
	OffsetMetadataMaxBytes  int   // offset.metadata.max.bytes
	OffsetsRetentionMs      int64 // offsets.retention.minutes, in ms
	OffsetsRetentionCheckMs int64 // offsets.retention.check.interval.ms; 0: offsets never expire
	// Upgrade and Downgrade come from group.consumer.migration.policy. With Upgrade, a classic group that has members can become a consumer group.
	// With Downgrade, a consumer group that has members can become a classic group.
	Upgrade, Downgrade bool
}

// DefaultConfig returns Apache Kafka's defaults.
func DefaultConfig() Config {
	return Config{
		Config:                  classic.Config{InitialRebalanceDelayMs: 3_000, MaxSize: 1<<31 - 1},
		MinSessionTimeoutMs:     6_000,
		MaxSessionTimeoutMs:     30 * 60_000,
		OffsetMetadataMaxBytes:  4096,
		OffsetsRetentionMs:      (7 * 24 * time.Hour).Milliseconds(),
		OffsetsRetentionCheckMs: (10 * time.Minute).Milliseconds(),
		Upgrade:                 true,
		Downgrade:               true,
	}
}

// The names of package classic that the users of a Coordinator need.
type (
	// Protocol is one way to divide the work between the members of a classic group.
	Protocol = classic.Protocol
	// JoinResponse is the response to a JoinRequest.
	JoinResponse = classic.JoinResponse
	// JoinedMember is a member in the leader's JoinResponse.
	JoinedMember = classic.JoinedMember
	// SyncResponse is the response to a SyncRequest.
	SyncResponse = classic.SyncResponse
	// LeavingMember names a member by its member id, by its instance id, or by both.
	LeavingMember = classic.LeavingMember
	// LeftMember is one member in a LeaveResponse.
	LeftMember = classic.LeftMember
)

// JoinRequest is a JoinGroup request. The Coordinator sets its field NewMemberID.
type JoinRequest struct {
	Group string
	classic.JoinRequest
	Origin
}

// SyncRequest is a SyncGroup request.
type SyncRequest struct {
	Group string
	classic.SyncRequest
}

// HeartbeatRequest is a Heartbeat request.
type HeartbeatRequest struct {
	Group string
	classic.Sender
	Origin
}

// LeaveRequest is a LeaveGroup request.
type LeaveRequest struct {
	Group   string
	Members []LeavingMember
}

// LeaveResponse is the response to a LeaveRequest. If Err is set, Members is empty.
type LeaveResponse struct {
	Err     error
	Members []LeftMember // in the order of the request
}

// TopicID is the id of a topic (KIP-516). The zero value means that the id is not known.
type TopicID = consumer.TopicID

// OffsetToCommit is the position of a group in one partition.
type OffsetToCommit struct {
	Topic       string
	TopicID     TopicID
	Partition   int32
	Offset      int64
	LeaderEpoch int32 // -1: not known
	Metadata    string
}

// CommitRequest is an OffsetCommit request. Generation -1 and MemberID "" come from an administrator, or from a consumer that
// does not join the group.
type CommitRequest struct {
	Group, MemberID string
	InstanceID      *string
	Generation      int32  // for a consumer or streams group: the member epoch
	OldVersion      bool   // the version of the request does not know consumer groups
	RetentionMs     *int64 // the time after which these offsets expire; nil: Config.OffsetsRetentionMs applies
	Offsets         []OffsetToCommit
	Origin
}

// CommitResponse has an error or nil for each offset of the request. The error is GroupIDNotFound if the request has a generation and the group
// does not exist. OffsetCommit before v9 has to report IllegalGeneration instead. A share group has no offsets. Its error wraps
// GroupIDNotFound, and all versions of OffsetCommit report this error.
type CommitResponse struct{ Errs []error }

// TxnCommitRequest is a TxnOffsetCommit request. Before v3 it has no member and no generation: MemberID is "", InstanceID is
// nil and Generation is -1.
type TxnCommitRequest struct {
	CommitRequest
	ProducerID int64
	Epoch      int16
	Guard      TxnGuard
}

// FetchRequest is the part of an OffsetFetch request for one group. If Topics is nil, it fetches all offsets. MemberID and MemberEpoch are for
// members of consumer and streams groups (KIP-848). Other groups ignore them. An administrator sends "" and -1.
type FetchRequest struct {
	Group       string
	Topics      map[string][]int32
	MemberID    string
	MemberEpoch int32
	// RequireStable asks for the error UnstableOffsetCommit if a transaction has a pending offset for the partition, or if a commit
	// for the partition is in flight (KIP-447).
	RequireStable bool
}

// FetchResponse is the response to a FetchRequest. Offsets are sorted by topic. Within a topic they have the order of the
// request, or are sorted by partition if the request fetches all offsets. A group that does not exist is not an error.
type FetchResponse struct {
	Err     error
	Offsets []CommittedOffset
}

// CommittedOffset is one offset of a FetchResponse. Offset and LeaderEpoch are -1 if nothing is committed.
type CommittedOffset struct {
	Topic       string
	Partition   int32
	Offset      int64
	LeaderEpoch int32
	Metadata    string
	Err         error
}

// Description is a group in DescribeGroups. A group that does not exist has State "Dead" and Err GroupIDNotFound.
// DescribeGroups before v6 omits the error.
type Description struct {
	Err   error
	Group string
	classic.Description
}

// ListFilter selects groups for ListGroups. An empty list selects all groups. The filter does not distinguish upper and lower case.
type ListFilter struct{ States, Types []string }

// Listing is a group in ListGroups.
type Listing struct {
	Group, ProtocolType, State string
	Type                       string // "classic", "consumer", "share" or "streams"
}

// TopicPartition names a partition.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// DeleteOffsetsRequest is an OffsetDelete request.
type DeleteOffsetsRequest struct {
	Group      string
	Partitions []TopicPartition
}

// DeleteOffsetsResponse is the response to a DeleteOffsetsRequest. Err is an error of the whole request, for example
// GroupIDNotFound or NonEmptyGroup. Otherwise Errs has GroupSubscribedToTopic or nil for each partition.
type DeleteOffsetsResponse struct {
	Err  error
	Errs []error
}
