// Package powerloss provides the clients for the power loss tests and owns the invariants on what they observe. It does
// not depend on the broker or on how power loss is simulated.
//
// The clients run scripts of raw requests, so a script controls the transaction protocol and every transaction
// boundary. Committed offsets are treated as records in __consumer_offsets. The invariants are:
//
//   - A transaction has a single outcome. The EndTxn response and every read_committed fetch agree on it, across all
//     partitions and replicas and at all times. A transaction commits only at its producer's request.
//   - A record that was acknowledged or read remains at its offset. It may be lost only if all of its replicas lose
//     power and its topic does not set flush.messages=1. This also applies to records in committed transactions.
//   - Retries do not duplicate records, and no producer ID is issued twice.
//   - The log start offset lies between the highest acknowledged and the highest requested DeleteRecords offset.
//   - OffsetFetch returns the group's last committed record in __consumer_offsets.
//   - A share group receives every record in the final log.
//   - An acknowledged schema keeps its ID, and no ID is issued twice.
//   - Without operator intervention, all replicas rejoin the ISR with identical records, and no transaction remains
//     open.
//
// With [Options.Durable], no power loss excuses a lost record or offset commit, so every transaction is whole. In
// addition, a share group never receives a record again once its acknowledgment has succeeded.
package powerloss
