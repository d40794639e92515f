// Package search owns the exhaustive test of replication. It must not know files, clocks or the network.
//
// A model of one partition calls the real packages lineage, replication, election, isr and epoch. It imitates what lies between them: the
// files of a log, a replica, its fetcher and its uploader. Each scope bounds the replicas, the steps and the faults. Within a scope, the test
// visits every order of the steps, and prints the shortest history that breaks a law. There a record is its value and its leader epoch, as in b3.
//
// # Laws
//
//   - terms: two logs with one term, or a log and the bucket, have equal records up to there, also deleted ones.
//   - confirmed: a follower confirms only records that equal its leader's.
//   - producers: each replica in the ISR or the ELR has its leader's producers. Without a tier it may forget those of deleted records.
//   - kept: an acknowledged record stays in a log, the bucket or a stray, until a user deletes it or a fault takes its last copy.
//   - complete: each replica in the ISR or the ELR has the committed records and log start. After a fault other than a kill, an election
//     outside these two lists can give them up.
//   - uploaded: a leader continues the bucket.
//   - cheap: without faults, deletions and a new format, nobody needs a stray or a comparison. Only a replica that cuts off a whole term syncs.
//   - heals: from each state, steps without faults or users reach equal logs in sync, or a wait for an unclean election after a lost disk.
//
// # Limits
//
// No scope tests a law where it is known not to hold:
//
//   - Metadata that has gone back is noticed at the start of each broker that has seen a later change. Otherwise nothing shows that a
//     record was acknowledged.
//   - Records without terms have the guesses of format 5, also after the format has risen. These miss a fork behind an equal last batch,
//     below a log start, or among truncated records that a power failure has given back to the next leader.
//   - A log with a recovered term continues the bucket if its batch at the bucket's end has the same epoch and checksum. A leader must
//     decide this while the bucket is down. To be wrong, it needs a repeated epoch, a lost lineage and a retried batch together.
//
// The model has one segment, one record in a batch, and at most four offsets. It fences a broker and commits an ISR at once. It has no
// compaction, transactions, mirrors, reassignments or full disks; integration/sim and the tests of logstore have those.
package search
