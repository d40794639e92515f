// Package adminevents describes Kafka requests and extension RPCs as audit events. It owns the list of APIs that make
// administrative changes, and the choice of values that are safe to record. It does not depend on the handlers or on
// the audit log's files.
//
// Events are derived from the request and the response that the client received, so a handler cannot report one result
// and record another. Fields are copied one by one, so a secret is recorded only if this package names it. Errors are
// recorded by their code, because a message can quote a secret value.
package adminevents

import (
	"fmt"
	"iter"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/audit"
)

// Describer returns the events of a request. They have no Actor. out may lack results, whose outcome is then unknown.
type Describer func(in kmsg.Request, out kmsg.Response) iter.Seq[audit.Event]

// ForAPI returns the Describer of an API, or nil if it makes no administrative changes.
func ForAPI(key kmsg.Key) Describer {
	switch key {
	case kmsg.CreateTopics:
		return describer(createTopics)
	case kmsg.DeleteTopics:
		return describer(deleteTopics)
	case kmsg.CreatePartitions:
		return describer(createPartitions)
	case kmsg.DeleteRecords:
		return describer(deleteRecords)
	case kmsg.AlterConfigs:
		return describer(alterConfigs)
	case kmsg.IncrementalAlterConfigs:
		return describer(incrementalAlterConfigs)

	case kmsg.CreateACLs:
		return describer(createACLs)
	case kmsg.DeleteACLs:
		return describer(deleteACLs)
	case kmsg.AlterUserSCRAMCredentials:
		return describer(alterCredentials)
	case kmsg.AlterClientQuotas:
		return describer(alterQuotas)
	case kmsg.CreateDelegationToken:
		return describer(createToken)
	case kmsg.RenewDelegationToken:
		return describer(renewToken)
	case kmsg.ExpireDelegationToken:
		return describer(expireToken)

	case kmsg.DeleteGroups:
		return describer(deleteGroups)
	case kmsg.LeaveGroup:
		return describer(removeMembers)
	case kmsg.OffsetCommit:
		return describer(alterOffsets)
	case kmsg.OffsetDelete:
		return describer(deleteOffsets)
	case kmsg.AlterShareGroupOffsets:
		return describer(alterShareOffsets)
	case kmsg.DeleteShareGroupOffsets:
		return describer(deleteShareOffsets)

	case kmsg.ElectLeaders:
		return describer(electLeaders)
	case kmsg.AlterPartitionAssignments:
		return describer(reassign)
	case kmsg.AlterReplicaLogDirs:
		return describer(moveLogs)
	case kmsg.WriteTxnMarkers:
		return describer(endTransactions)
	case kmsg.UpdateFeatures:
		return describer(updateFeatures)
	case kmsg.UnregisterBroker:
		return describer(unregisterBroker)
	case kmsg.UnregisterController:
		return describer(unregisterController)
	case kmsg.AddRaftVoter:
		return describer(addVoter)
	case kmsg.RemoveRaftVoter:
		return describer(removeVoter)
	}
	return nil
}

// change is an event without its result.
type change struct {
	action, resourceType, resource string
	values                         values
	routine                        bool
}

type values = map[string]string

// emit reports a change and its Kafka error code.
type emit func(c change, code int16)

// describer adapts a function for one request type. Events are produced one at a time, because a request can have
// millions of items.
func describer[In kmsg.Request, Out kmsg.Response](describe func(In, Out, emit)) Describer {
	return func(in kmsg.Request, out kmsg.Response) iter.Seq[audit.Event] {
		return func(yield func(audit.Event) bool) {
			more := true
			describe(in.(In), out.(Out), func(c change, code int16) {
				e := c.event(code)
				if e.Result == audit.Unknown && expiresImmediately(in) {
					e.Result = audit.Failed
				}
				more = more && yield(e)
			})
		}
	}
}

// expiresImmediately reports whether the handler reports a timeout without attempting the request.
func expiresImmediately(in kmsg.Request) bool {
	switch kmsg.Key(in.Key()) {
	case kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.ElectLeaders, kmsg.AlterPartitionAssignments:
		return in.(kmsg.TimeoutRequest).Timeout() <= 0
	}
	return false
}

// Interrupted reports whether an event's error can also mean that a broker gave up waiting for a change that it had
// already begun.
func Interrupted(e audit.Event) bool {
	switch e.Error {
	case kerr.NotCoordinator.Message, kerr.CoordinatorNotAvailable.Message, kerr.NotLeaderForPartition.Message:
		return true
	}
	return false
}

func (c change) event(code int16) audit.Event {
	e := audit.Event{
		Action:       c.action,
		ResourceType: c.resourceType,
		Resource:     c.resource,
		Values:       c.values,
		Routine:      c.routine,
		Result:       resultOf(code),
	}
	if code != 0 {
		e.Error = kerr.TypedErrorForCode(code).Message
	}
	return e
}

func resultOf(code int16) audit.Result {
	switch kerr.ErrorForCode(code) {
	case nil:
		return audit.Success
	case kerr.RequestTimedOut, kerr.UnknownServerError, kerr.KafkaStorageError:
		return audit.Unknown
	case kerr.ClusterAuthorizationFailed, kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed,
		kerr.DelegationTokenAuthorizationFailed, kerr.DelegationTokenOwnerMismatch:
		return audit.Denied
	}
	return audit.Failed
}

// results has the error codes of a response by item, because responses need not follow the order of their requests.
type results[K comparable] struct {
	whole int16 // the top-level error code, which applies to items without their own
	items map[K]int16
}

func (r *results[K]) set(item K, code int16) {
	if r.items == nil {
		r.items = make(map[K]int16)
	}
	if earlier, ok := r.items[item]; !ok || earlier != 0 { // a rejected duplicate must not hide a success
		r.items[item] = code
	}
}

func (r *results[K]) of(item K) int16 {
	if code, ok := r.items[item]; ok {
		return code
	}
	if r.whole != 0 {
		return r.whole
	}
	return kerr.UnknownServerError.Code
}

// Word returns the name of one of kmsg's constants as the CLI spells it, such as alter-configs.
func Word(constant fmt.Stringer) string {
	return strings.ReplaceAll(strings.ToLower(constant.String()), "_", "-")
}

// orElse returns *s, or fallback if s is nil.
func orElse(s *string, fallback string) string {
	if s == nil {
		return fallback
	}
	return *s
}
