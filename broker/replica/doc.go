// Package replica owns the partitions that this broker hosts. For each partition it knows the leader, the in-sync
// replicas and how far each replica has copied. From these facts it computes the high watermark. It also keeps the
// requests that wait for more records, for a flush or for a commit. All its state is in memory and can be rebuilt from
// the logs on disk and the metadata image.
//
// The package does not know the wire protocol: requests, responses, connections and client ids belong to broker and
// broker/api. It does not decide metadata: it applies the images that the controller publishes.
//
// # Types
//
// [Set] is the registry. It finds a [Partition] by topic and number. It applies an image, which creates, deletes and
// reconfigures partitions. Only then does it publish the image. So every partition of [Set.Image] is already served.
// In Apache Kafka, a broker can list a partition before its leader serves the partition. A record that a client then
// sends with acks=0 is lost.
//
// [Partition] is one replica: a [logstore.Log] and its role. Writes go through [Partition.Append] and
// [Partition.AppendMarker], reads through [Partition.Fetch]. [WaitAll] waits until appended batches are flushed and
// committed.
//
// On a leader, the package isr decides which followers count for the high watermark, and [Partition.ProposeISR] proposes
// changes. On a follower, [Partition.NextPosition] returns the position at which the replica continues, and [Partition.Take] takes the
// leader's answer. The package replication has the rules for both.
//
// Each replica compacts its log by itself. If the leader has removed a tombstone or a marker that a follower has not copied,
// this follower copies the whole log again. Such a follower lacks committed records, so it is neither in
// the ISR nor in the ELR. While it copies, the leader keeps its tombstones and markers.
//
// [Waiter] is a Fetch request that waits for more records in many partitions. Each append tells the waiters of its
// partition how many bytes became visible. For each waiter, this takes constant time and reads no records. [Watch] does the same for
// the idle partitions of a fetch session, across its requests.
//
// [Housekeeper] runs the periodic work, for example retention and checkpoints. [Cleaners] compact logs. [Set.Move]
// moves a replica to another log directory in the background. Until the move ends, the copy in the new directory is
// called the future log, as in Kafka.
//
// # Locks
//
// The lock order is Set.applyMu, Set.moveMu, Set.mu, Partition.following, Partition.mu, Partition.hw, then the locks of the
// log. Waiters are signalled while Partition.hw is held; a Waiter takes no lock, and that of a Watch is the last. A goroutine that holds Set.applyMu or
// Set.moveMu is allowed to wait for the end of a move, because a running move takes neither of these two locks. No
// goroutine holds Set.mu, Partition.mu or Partition.hw during network access, access to the metadata store or an fsync. No
// goroutine holds them while it opens, loads, deletes or flushes a log: an operation that needs a log's files first calls
// [logstore.Log.Load] or [logstore.Log.PrepareWrite], which keep the log awake for a while. A fetch without records to read calls neither.
// A follower holds Partition.following while it loads or truncates its log, which can include an fsync.
package replica
