// Package audit implements a node's audit log: who changed what, and who was refused. It owns the event format and the
// files, and does not depend on the APIs that produce events or on other nodes.
//
// # Design
//
// The goal is a record of every administrative change that a client without permissions can neither erase nor use to
// slow the node down. Events therefore go to one of three streams, each with its own share of the disk budget:
//
//   - changes has one line for each administrative change that took effect, or may have. [Log.Record] waits until these
//     lines are durable, so an acknowledged change survives a power loss.
//   - routine has the changes that applications make, or are permitted to make, all the time.
//   - refused has failed authentication, and denied and failed requests.
//
// Clients can repeat the last two kinds at will, so an aggregator limits each to a fixed number of lines per minute, and
// nobody waits for them.
//
// A stream is a sequence of numbered JSON Lines files. Files are never renamed, so readers and log shippers need no
// coordination with the writer.
//
// Invariants:
//
//   - One goroutine does all writes, and holds no lock during I/O. Log.mu is a leaf lock.
//   - A full or hung disk never fails a request, because an operator must be able to repair the cluster. Lines wait in
//     a bounded buffer, and an event reports how many did not fit.
//   - The events of one process have distinct times, so a time identifies a position for paging.
package audit
