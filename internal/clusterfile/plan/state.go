package plan

import (
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/admin"
	"blumfeld/security/acl"
)

// State is what a cluster has of the sections that a file uses. It is complete: a resource that the caller cannot
// describe is unknown rather than absent, so reading the state fails instead.
type State struct {
	// Brokers counts the registered brokers, including those that are down.
	Brokers int
	// DefaultReplicasFit is true if there is one broker, and its default replication factor is known to be 1.
	DefaultReplicasFit bool
	// Topics has the declared topics that exist and, for pruning, all others.
	Topics map[string]*Topic
	// Groups has the declared groups and, for pruning, all others with a configuration.
	Groups   map[string]admin.Settings
	Subjects map[string]Subject
	Users    map[string]User
	Quotas   []admin.Quota
	Access   Access
}

// Topic is an existing topic.
type Topic struct {
	*admin.Topic
	// Replicas is the lowest replication factor of a partition, once the running reassignments have completed.
	Replicas int
	Settings admin.Settings
	Mirrored bool
	// MissingRecords counts the seed records that a run would write.
	MissingRecords int
}

// Subject is the registry's state of a declared subject.
type Subject struct {
	Exists        bool
	Compatibility sr.CompatibilityLevel // 0: the subject inherits its level
	Versions      []int                 // the version number of each declared schema; 0 if it is not registered
}

// User is an existing SCRAM user.
type User struct {
	Credentials []admin.Credential
	Password    PasswordState
}

// PasswordState is the result of authenticating with the declared password.
type PasswordState int

// The states of a password.
const (
	Unverified PasswordState = iota
	Matches
	Differs
)

// Access describes authorization in the cluster.
type Access struct {
	Enabled bool
	ACLs    []acl.Binding
	// SuperUsers is empty if the broker does not disclose super.users. Apache Kafka never does.
	SuperUsers []string
	// AllowIfNone has the possible values of allow.everyone.if.no.acl.found.
	AllowIfNone []bool
	// ClusterOperations are the caller's permissions on the cluster, as the broker reports them.
	ClusterOperations []acl.Operation
}
