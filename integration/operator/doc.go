// Package operator owns the operator histories: seeded scripts of what people and accidents do to a cluster, their run over real processes
// under a light load, and the laws that must hold.
//
//   - (a) An acknowledged record that some disk still has is served, or kept and named, until deletion or compaction removes it or the
//     operator accepts its loss. Committed offsets and schemas count as records.
//   - (b) Two halves of a cluster that can reach each other never both acknowledge writes, unless the operator has forced that. An old
//     disk that knows no member, or was cut off, may do so until one calls it.
//   - (c) If the status is well, every partition takes a write and serves its records.
//   - (d) If it is not well, following its advice makes it well.
//   - (e) The records of a tiered topic move to the bucket, where no loss of disks and no election excuses them. A drill serves them too.
//     After a clean stop of a cluster that is well, the bucket has them all. In the end it has no orphan.
//   - (f) A mirror reaches the records of its source at the same offsets, and the offset of its group. It stops only after a loss or a deletion.
//     It has each record that a new policy or retention lets the source keep.
//     What the copy has served stays, or is kept and named after the operator has asked for a new copy.
//   - (g) A promotion succeeds when it is repeated. Then law (a) holds in the new cluster for all that the old one serves; after a forced one,
//     for all that was copied.
//
// It must not know the inside of a broker. It has what an operator has: the commands, the output of the nodes, clients, and the files.
//
// script.go, generate.go, ledger.go and doubts.go are pure. actions.go has the table of actions, and check.go follows the status.
// pair.go has the actions of a history with two clusters, and copies.go their laws.
package operator
