// Package share implements record delivery for share groups (KIP-932). A share partition is one group's view of one
// partition. The partition leader keeps a [Window] for each share partition and persists it in a [Store], so that the
// next leader can resume from it.
//
// The package owns the delivery state machine, which is deterministic: callers pass in the time. It does not depend on
// logs, clocks, goroutines or the wire format.
//
// # Record states
//
// Available: the record can be delivered.
//   - A member acquires it → acquired. The delivery count increases.
//   - It is no longer in the log, or belongs to an aborted transaction → Archived.
//
// acquired: one member holds an exclusive lock on the record.
//   - The member accepts it → Acknowledged.
//   - The member reports the offset as a gap, such as a transaction marker → Archived.
//   - The member rejects it → Archiving if the group has a dead letter topic, otherwise Archived.
//   - The member releases it or leaves, or the lock expires → Available. A record that has reached
//     share.delivery.count.limit is treated as rejected instead. A release or an expired lock starts the group's retry
//     backoff, if it has one.
//   - The member renews the lock → still acquired, with a new lock timeout.
//
// Archiving: the record will not be redelivered, but its dead letter is not yet written (KIP-1191).
//   - The dead letter is written, or the write fails permanently → Archived.
//
// Acknowledged (processed by a member) and Archived (discarded without being accepted) are terminal states. The Window
// starts at the first record that is not in a terminal state.
//
// If the group has queue settings, a [queue.Index] decides which Available records can be acquired.
//
// # Invariants
//
//   - At most one member holds a record at a time.
//   - The Window's start offset never decreases.
//   - A record that was Available or acquired before a leader change is Available afterwards, so it may be delivered
//     twice but is never lost. The new leader does not count the interrupted delivery.
//   - The Archiving state is persisted before the dead letter is written. If the leader fails, its successor writes the
//     dead letter, possibly creating a duplicate.
package share
