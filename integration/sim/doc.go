// Package sim implements a deterministic cluster simulation. It runs all brokers in one goroutine, with a simulated
// clock and random faults, so every failure can be reproduced from its seed. The package owns the cluster invariants
// and checks them after every step. It does not depend on the host's clock, files or network.
//
// # Real and simulated components
//
// Each broker runs the production code for partitions, logs, the inventory, fetch sessions, the Produce, Fetch and
// DeleteRecords handlers, registration and heartbeats (package member), and the controller, including the active
// controller's tasks. Only components that use clocks, goroutines or connections are replaced:
//
//   - The network delays, duplicates and drops messages, and can be partitioned in one or both directions.
//   - The metadata store is a single [store.Mem] that represents a quorum of voters.
//   - Each disk is a [vfs.Mem], which can fill up and loses all unsynced data on power loss.
//   - Wall clocks differ between nodes and jump by hours in either direction. Monotonic clocks differ only in rate.
//   - The loops that send fetches, ISR proposals and log end reports are reimplemented without goroutines.
//
// Half of the seeds use a compacted topic. In those runs, producers also write tombstones and transactions, and
// replicas outside the ISR are throttled.
//
// With [Options.Balance], the active controller also runs reassignments from package balance, with a fourth broker and
// a short repair delay. The cluster must then converge to a stable, balanced assignment.
//
// Code that blocks on the metadata store runs as a coroutine; see [task].
//
// # Invariants
//
//   - Each leader epoch has one leader.
//   - A record that was acknowledged with acks=all, or was visible to consumers, remains at its offset on every
//     electable replica. It appears only once despite producer retries.
//   - For a compacted topic, every electable replica gives a read_committed consumer the correct last stable offset and
//     the correct latest value for each key.
//   - Once DeleteRecords is acknowledged, no electable replica has the deleted records.
//   - An in-sync replica's high watermark never decreases.
//   - A leader never reports a sequence gap to an idempotent producer.
//   - Once the faults stop, all replicas catch up, producers can write, and all logs are identical.
//   - The controller elects a replica that is missing committed records only if every complete replica restarted after
//     an unclean shutdown.
//   - A replica that lost its disk, its directory or a segment, or that restarts on a stale disk, is not elected until
//     it is back in sync. If the stale disk is recent enough to be indistinguishable from a power loss, a longer log
//     wins the election.
//   - No other fault causes a broker to report a lost log.
//
// As in Kafka, some fault combinations lose records, such as disk loss on all in-sync replicas. The simulation avoids
// them (see safeWithout), and ends the run if one occurs anyway.
//
// # Tiered storage
//
// With [Options.Tiered], brokers also run the production uploader, reader and janitor. The bucket can be unavailable,
// slow or full, throttle requests, reject or stall one request type, and apply a write after reporting it as failed.
// The simulated operator disables and enables tiered storage, triggers unclean elections, restores metadata, rolls all
// hosts back to a snapshot, and recovers from the loss of all disks. These runs continue after data loss (see
// [timeline]) and check additional invariants:
//
//   - Every committed record that is neither deleted nor expired can be fetched with its original bytes and transaction
//     outcome.
//   - Only committed records are uploaded, and replicas retain their producer state, except after a power loss.
//   - Once a pointer covers a record, the record remains at its offset and is recoverable at any time.
//   - The tier manifest that a pointer references is complete, and no key is written with two different contents.
//   - Uploads never wait for a deletion, nor for a listing once the leader has read the bucket's state. Garbage
//     collection never waits for a write.
//   - After a broker's final uploads at shutdown, its stable records are recoverable.
//   - Once the faults stop, all stable records are uploaded and no other objects remain.
//
// The simulation never restores a backup taken before the topic was deleted or tiered storage was disabled, and the old
// cluster is always down during a takeover.
//
// # Target bugs
//
// The checks are designed to detect these bugs:
//
//   - The high watermark advances past an in-sync replica's log end offset, or while the ISR is smaller than
//     min.insync.replicas. Its calculation includes a joining replica too late or excludes a leaving replica too early.
//   - A follower truncates to its high watermark. The leader fails to report divergence. A new leader does not start
//     its epoch.
//   - A stale metadata image reverts an ISR change. A fenced broker joins the ISR.
//   - After an unclean restart, a replica remains in the ELR, leads in its old epoch, or is unfenced too early. The ELR
//     ignores min.insync.replicas. An ineligible replica is elected. Two leaders share an epoch.
//   - A write is acknowledged before its last record is committed, or after another leader overwrote it. A consumer
//     reads uncommitted records.
//   - A follower keeps replicating after missing a tombstone or marker that compaction removed.
//
// # Reproducing a failure
//
// A failing test prints the seed, the last steps, and a command that reproduces the failure with fewer fault types.
package sim
