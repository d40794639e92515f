package classic

// Config has the settings of a group.
type Config struct {
	InitialRebalanceDelayMs int32 // group.initial.rebalance.delay.ms
	MaxSize                 int   // group.max.size, a number of members
}

// JoinRequest is a JoinGroup request. The group keeps its byte slices, so the caller must not change them.
type JoinRequest struct {
	MemberID             string
	NewMemberID          string  // the id of the member if MemberID is empty
	InstanceID           *string // set for a static member (KIP-345)
	ClientID, ClientHost string
	SessionTimeoutMs     int32
	RebalanceTimeoutMs   int32 // JoinGroup v0 has no rebalance timeout; then this is the session timeout
	ProtocolType         string
	Protocols            []Protocol // in the member's order of preference
	Reason               string
	// RequireKnownMemberID makes a new dynamic member join twice. The first response only gives it an id (KIP-394, since v4).
	RequireKnownMemberID bool
	// SupportsSkipAssignment means that the response can tell a returning static leader not to compute an assignment (KIP-814,
	// since v9).
	SupportsSkipAssignment bool
	// MinInitialDelayMs raises Config.InitialRebalanceDelayMs if this is the first member of an Empty group, and so its leader.
	MinInitialDelayMs int32
}

// JoinResponse is the response to a JoinRequest. Generation is -1 if Err is set.
type JoinResponse struct {
	Err                    error
	Generation             int32
	ProtocolType, Protocol *string
	Leader, MemberID       string
	SkipAssignment         bool
	Members                []JoinedMember // only the leader gets them
}

// JoinedMember is a member in the leader's JoinResponse.
type JoinedMember struct {
	ID         string
	InstanceID *string
	Metadata   []byte // for the chosen protocol
}

// SyncRequest is a SyncGroup request. Before v5 ProtocolType and Protocol are nil, and then they are not checked.
type SyncRequest struct {
	MemberID               string
	InstanceID             *string
	Generation             int32
	ProtocolType, Protocol *string
	Assignments            map[string][]byte // by member id; only the leader sends them
}

// SyncResponse is the response to a SyncRequest.
type SyncResponse struct {
	Err                    error
	ProtocolType, Protocol *string
	Assignment             []byte
}

// Sender names the member that sends a request, and its generation.
type Sender struct {
	MemberID   string
	InstanceID *string
	Generation int32
}

// LeavingMember names a member by its id. An administrator removes a static member by its instance id alone, with MemberID "".
type LeavingMember struct {
	MemberID   string
	InstanceID *string
	Reason     string
}

// LeftMember is the result for a LeavingMember.
type LeftMember struct {
	MemberID   string
	InstanceID *string
	Err        error
}

// Answer is the response to a JoinRequest or a SyncRequest.
type Answer struct {
	To       any // the argument `to` of the call that the group answers
	Response any // a JoinResponse or a SyncResponse
}
