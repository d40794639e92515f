// Package powerloss owns the clients of the power-loss tests, and the rules for what these clients may observe. It
// must not know the broker, or how a test cuts the power.
//
// The clients run scripts with raw requests, so a script decides the transaction protocol and each transaction
// boundary. Committed offsets count as records of __consumer_offsets. The rules are:
//
//   - A transaction has one outcome. The response to EndTxn and every read_committed fetch agree on it, in all
//     partitions, on all replicas and at all times. It commits only if its producer has requested that.
//   - A record that was acknowledged or read stays at its offset. It may be lost only if all its replicas lose power
//     and its topic lacks flush.messages=1. This includes the records of committed transactions.
//   - No retry duplicates a record, and no producer id is issued twice.
//   - The log start offset is at least what DeleteRecords has acknowledged, and at most what it has requested.
//   - OffsetFetch returns the last committed record of the group in __consumer_offsets.
//   - A share group receives each record that is in the log at the end.
//   - Without an operator, all replicas return to the ISR with the same records, and no transaction stays open.
package powerloss
