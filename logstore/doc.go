// Package logstore implements the on-disk storage of partitions: appends, reads, truncation, retention, compaction and
// crash recovery. A [Dir] is one log directory, a [Log] is the log of one partition, and a [Slice] is a range of
// batches returned by a read.
//
// The package owns the files of a log directory and does not depend on cluster metadata or the network. Callers supply
// topic configurations, leader epochs and high watermarks. All file access goes through [blumfeld/logstore/vfs]. The
// file formats are implemented by [blumfeld/protocol/batch], [blumfeld/logstore/index], [blumfeld/logstore/epoch] and
// [blumfeld/logstore/producer], and the compaction rules by [blumfeld/logstore/compact]. This package decides when
// files are written and synced.
//
// A crash means a host failure or power loss, which can lose unsynced writes. A kill terminates only the process and
// loses no writes.
//
// # Design notes
//
//	flush.go          flushing and the recovery point
//	journal.go        the write-ahead journal, which makes many logs durable with one sync
//	recover.go        recovery after an unclean shutdown
//	truncate.go       truncation
//	swap.go           replacing segments after compaction
//	unload.go         unloading idle logs
//	dir_manifest.go   the log directory manifest and write ordering
//	offsets.go        the high watermark and last stable offset
//	lineage.go        leadership terms, which replicas use to detect divergence
//	future.go         moving a log between log directories
//
// # Files
//
// File names and formats are the same as in Apache Kafka. Kafka's tools can read our directories, and this package can
// read Kafka's directories. Integers are big-endian.
//
//	<dir>/.lock                              flock of the process that uses the directory
//	<dir>/meta.properties                    node.id, cluster.id, directory.id, version=1; see also kafkaGuard
//	<dir>/.kafka_cleanshutdown               written by Close, removed before the first change
//	<dir>/log-manifest                       (+) state of each log; the next four files are exported from it
//	<dir>/journal-<salt>                     (+) recent appends that flush.messages required to be durable
//	<dir>/recovery-point-offset-checkpoint   recovery point of each log
//	<dir>/log-start-offset-checkpoint        start offset of each log, unless it is 0
//	<dir>/replication-offset-checkpoint      high watermark of each log
//	<dir>/cleaner-offset-checkpoint          first dirty offset of each compacted log
//	<dir>/<topic>-<partition>.<id>-delete/   a deleted log, pending removal
//	<dir>/<topic>-<partition>.<id>-stray/    a log that no replica uses
//	<dir>/<topic>-<partition>.<id>-future/   a log being moved into this directory
//	<dir>/<topic>-<partition>/               a partition directory, or a symlink to one
//	  <base offset, 20 digits>.log           record batches in wire format, with no bytes between them
//	  <base>.index                           (last offset of a batch - base) int32, position of the batch int32
//	  <base>.timeindex                       largest timestamp so far int64, (last offset of its batch - base) int32
//	  <base>.txnindex                        aborted transactions whose markers are in the .log; see index/txns.go
//	  <base>.<topic ID>-<generation>.owner   (+) identifies the log that created the segment; see owner.go
//	  <offset>.snapshot                      producer state before that offset; see producer/snapshot.go
//	  leader-epoch-checkpoint                start offset of each leader epoch
//	  purge-checkpoint                       (+) tracks removed tombstones and markers; see purge.go
//	  partition.metadata                     topic ID, and the mirror generation of a mirrored log
//	  *.deleted, *.tmp                       left by a deletion or an atomic replacement; removed when the log opens
//	  *.cleaned, *.swap                      new segments made by compaction; see swap.go
//	  *.stray                                (+) files that do not belong to the log; see load_scan.go
//	  <end offset>.cut                       (+) marks a stray that holds truncated records; see stray_copy.go
//
// Files marked (+) do not exist in Kafka.
//
// The offset index has about one entry per index.interval.bytes. A .log file may have blocks preallocated beyond its
// length, in proportion to its size. An active segment of at most 4 KiB may be "bare": it has no index files and no
// snapshot at its end.
//
// # Invariants
//
// Test builds assert the in-memory invariants at run time; see invariants.go.
//
//   - Appends are atomic for readers and for recovery. A batch is written with one pwrite, and the log end offset
//     advances only afterward. A failed write is undone before the error is returned.
//   - Each segment begins where the last batch of the previous one ends, so compaction keeps at least that batch's
//     header. Kafka's compaction may not, and [Log.FillGaps] fills the resulting gaps after an import. A gap beyond a
//     segment's range of 2^31 offsets remains, and is replicated to followers.
//   - Everything below the recovery point is durable. Before such data is rewritten, the recovery point is lowered in
//     memory and on disk.
//   - A log whose files match the fingerprint in the manifest remains unloaded until its first use, even after a crash.
//     For other logs, startup after a clean shutdown reads only the last few KiB and the transaction indexes, and
//     writes nothing. The clean-shutdown file is removed before the first change; a leader epoch without records is not
//     a change.
//   - read_committed consumers never see aborted records. An aborted transaction is indexed before the last stable
//     offset passes its marker, and remains indexed as long as it has records. A missing or invalid transaction index
//     is rebuilt from the batches.
//   - The bytes of a Slice are immutable until Release. Files are reference counted, deletion only unlinks them, and
//     truncation copies a file that has readers.
//   - Only bytes in the page cache are served from a mapping, and only the kernel reads them, when it writes to a
//     connection. Indexes are not mapped: recent entries are in memory, and older ones are read with pread. If another
//     process truncates a file, readers therefore get an error instead of SIGBUS.
//   - A batch read from disk is verified before it is served; see verify.go.
//   - An idle log is flushed and unloaded after one to two minutes. Logs have no goroutines, and a Dir has at most one.
//     [OpenFiles] limits open files and mappings.
//   - Sizes read from files are untrusted. No allocation exceeds the file size, and files that are read whole also have
//     a fixed size limit.
//
// # Transactions
//
// A transaction ends only with a [Marker] from the transaction coordinator. All other transaction state is derived from
// the batches. The first batch of a transaction requires a [Verification]. A transaction remains open even if its first
// records are deleted, in which case the last stable offset equals the log start offset.
//
// # Errors
//
// Errors meant for clients wrap a Kafka error from package kerr. While the disk is full or only the reserved space is
// free, appends fail with [ErrNoSpace]; see also [Log.Trim]. An I/O error that is not transient (see [IsTransient])
// takes the affected [Dir] offline. Errors that wrap [ErrNoSpace], [ErrOffline] or [ErrClosed] also wrap
// kerr.KafkaStorageError. Corruption never takes a directory offline: the reader gets kerr.CorruptMessage, and the file
// and position are logged once; see [Log.Damage].
//
// # Lock order
//
// Readers use atomics and take locks only briefly. Locks are acquired in this order:
//
//	Log.compaction.mu      held for a whole compaction pass; closing the log aborts the pass first
//	Log.flushes            queue of callers that share the next flush
//	Log.flusher.mu         serializes flushes, truncations, swaps, unloading and closing; held across fsync
//	Dir.journal.commits    queue of logs that share the next journal frame
//	Dir.journal.writeMu    held while a frame is written and synced; its holder never takes Log.mu
//	Log.mu                 the writer lock; appends hold it across fsync only after a failed write
//	Log.residency.loadMu   held while the files of an unloaded log are read
//	Dir.manifest.commits   queue of callers that share the next manifest commit
//	Log.residency.mu       references to the loaded state; only Dir.mu is taken under it
//	Log.purge.mu           purge state; held while its file is first read
//	segment.mu             size, indexes and file handles of a segment; not held while records are read
//	OpenFiles.mu           segments with open files; its holder takes segment.mu only with TryLock
//
// The leaf locks are Dir.mu, dirJournal.mu, logOffsets.mu, corruptionReports.mu, handle.mu, diskSpace.mu, worker.mu,
// groupCommit.mu, journalQueue.mu and epoch.Cache.mu. Dir.cleanFileMu, Dir.metaMu and Dir.nameMu each serialize one
// kind of sync, and block only the callers that need it.
//
// A log that is being opened is not shared yet, so its locks are exempt from this order.
//
// # Tests
//
// These tests cover the guarantees in docs/reference/durability.md:
//
//   - A power loss loses only whole, unflushed batches at the end, and flush.messages and flush.ms are honored:
//     TestHistories, which simulates power loss at arbitrary points and keeps a subset of the unsynced writes.
//   - Writers share an fsync: TestGroupCommit, TestOneSyncForManyLogs.
//   - The journal is bounded and restores only current records: TestJournalIsBounded,
//     TestReplayRestoresNothingThatWasRemoved, and TestHistories, which crashes before each journal write.
//   - Truncated records neither reappear below the log start offset nor mix with new batches:
//     TestTruncatedTxnStaysGone, TestTornHeaderAfterTruncation.
//   - Full disks: TestDiskFull, TestReserveHolds, TestTrim, TestTrimSurvivesCrashes.
//   - I/O errors, missing files and corruption: TestEveryFault, TestFailedSync, TestShortfall, TestFlippedBit.
//   - The manifest: TestDamagedManifest, TestCopyInTwoPasses, TestCostFollowsChange, and TestHistories, which crashes
//     before each manifest write.
//   - Unloaded logs: TestSummaryHidesNoLoss, TestLossInSleep, TestEveryFaultOfSleepingLog, and TestHistories, which
//     compares them with a full load.
//   - Crashes during compaction or retention: TestCleanSurvives, TestCleanIO. testdata/io.txt lists the write order.
//   - Followers that miss tombstones or diverge: TestPurgeLimits, TestPurgeSurvivesCrashes,
//     testdata/follower-epochs.txt.
//
// The following command runs random histories for five minutes. To reproduce a failure, pass its seed with -seed.
//
//	go test -tags invariants,long ./logstore -run TestHistories -v -for 5m
package logstore
