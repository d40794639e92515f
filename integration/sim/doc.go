// Package sim runs a whole cluster of brokers in one goroutine, with random faults and a clock of its own. It owns the promises of a
// cluster, and checks them after every step. One seed always gives the same steps, so every failure can be repeated. The package must not
// know the time, the files or the network of the machine on which it runs.
//
// # The real parts
//
// Each broker has its real partitions, logs, inventory, fetch sessions, handlers of Produce, Fetch and DeleteRecords, the real code of joining and heartbeats
// (package member), and its real controller with the duties of the active controller. The package replaces only the parts that have a
// clock, a goroutine or a connection:
//
//   - The network delivers, delays, doubles and loses messages, and it can be cut in one or both directions.
//   - The metadata store is one [store.Mem], which stands for a quorum of voters.
//   - The disk is a [vfs.Mem]. It can be full. In a power failure it loses all data that was not synced.
//   - The wall clocks differ between nodes, and jump by hours in both directions. The monotonic clocks only differ in speed.
//   - The loops that send fetches, propose in-sync replicas and offer log ends are written again here, without goroutines.
//
// With half of the seeds the topic is compacted. Then producers also write tombstones and transactions, and replicas outside the ISR are
// throttled.
//
// With [Options.Balance] the active controller also runs the real moves of package balance, with a fourth broker and a short time for repairs.
// Then the cluster must also end balanced, and stay as it is.
//
// Code that waits for the metadata store runs as a coroutine, see [task].
//
// # The checks
//
//   - A leader epoch has one leader.
//   - A record that was acknowledged with acks=all, or that a consumer could read, stays at its offset, on every replica that may become
//     the leader. The log has the record only once, although producers repeat their requests.
//   - In a compacted topic, each replica that may become the leader gives a read_committed consumer the right last stable offset and the
//     right last value of each key.
//   - After an acknowledged DeleteRecords, no replica that may become the leader has the deleted records.
//   - The high watermark of a replica in sync never moves back.
//   - A leader never tells an idempotent producer that earlier records of this producer are missing.
//   - When the faults end, all replicas get in sync, producers can write, and all logs are the same.
//   - The controller may elect a replica that lacks committed records only in one case: all replicas that had all committed
//     records have restarted without a clean shutdown.
//   - A replica that has lost its disk, its folder or a segment, or that returns with an old copy of its disk, never becomes the leader before it
//     is in sync again. If the copy is so recent that it looks like a power failure, a longer log wins the election.
//   - No other fault makes a broker report a lost log.
//
// Some combinations of faults can lose records, in Kafka too: for example, all in-sync replicas lose their disks. The simulation avoids
// such combinations, see safeWithout. If such a combination happens nevertheless, the run ends.
//
// # Tiered storage
//
// With [Options.Tiered] the brokers also run the real uploader, reader and janitor, on a bucket that is down, slow or full, throttles,
// refuses or stalls one kind of request, and whose failed writes arrive late.
// The user switches the tier off and on, elects unclean leaders, restores metadata, returns all machines to a snapshot, and
// recovers from the loss of all disks. Such a run goes on after a loss of records, see [timeline]. Its further checks are:
//
//   - Each committed record that is neither deleted nor expired can be fetched, with its bytes and the outcome of its transaction.
//   - Only committed records are uploaded, and replicas know their producers, except after a power failure.
//   - What a pointer has covered stays at its offset, and a recovery would find it at any time.
//   - The pointer's manifest is complete, and no key gets two contents.
//   - No upload waits for a deletion, or for a list once its leader has seen the bucket. No deletion of garbage waits for a write.
//   - After the last uploads of a broker that stops, a recovery would find its stable records.
//   - When the faults end, all stable records are uploaded, and no other object is left.
//
// No backup from before a deletion of the topic or a switch-off is restored, and the old cluster is dead at a take-over.
//
// # Which errors it finds
//
// The checks are built to find these errors within the 150 seeds of `make test`:
//
//   - The high watermark moves although an in-sync replica lacks the records, or while the ISR is smaller than min.insync.replicas. For the
//     high watermark, a joining replica counts too late, or a leaving replica stops counting too early.
//   - A follower truncates to its high watermark. The leader does not report that the logs diverge. A new leader does not begin its epoch.
//   - An older Image undoes a change of the ISR. A fenced broker joins the ISR.
//   - After an unclean restart a replica stays in the ELR, or leads in its old epoch, or is unfenced too early. The ELR ignores
//     min.insync.replicas. Any replica can be elected. Two leaders have the same epoch.
//   - A producer gets the acknowledgement when its last record is not committed yet, or after another leader has replaced the records. A
//     consumer reads records that are not committed.
//   - A follower continues although it has missed a tombstone or a marker that compaction has removed.
//
// # Repeat a failure
//
// A failed test prints the seed, the last steps, and a command that repeats the run with fewer kinds of faults.
package sim
