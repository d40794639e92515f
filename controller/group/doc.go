// Package group is the group coordinator. It owns the members of each group, the group's generation, the members' assignments and
// the group's offsets. It stores the members in a [store.Store], and the offsets in an [OffsetLog], which is the topic
// __consumer_offsets. The package must not know connections, the wire format of requests, or the format of the log's records.
//
// # Structure
//
// As in Kafka, a group belongs to one partition of the OffsetLog, and the leader of that partition coordinates the group. A call
// of [Coordinator.Lead] names the partitions that this process leads. The Coordinator loads their groups in the background,
// several partitions at a time. Until a partition is loaded, requests for its groups get COORDINATOR_LOAD_IN_PROGRESS.
//
// A [shard.Loop] owns the groups of all partitions and runs their state machines. It works in turns: each turn handles all
// requests that have arrived since the last turn. A turn never waits for the store or the log:
//   - Changes of members go into batches. Each batch writes the changes of as many groups as fit into one transaction of the
//     store. If the changes of a single group do not fit into one transaction, the group gets several transactions. While a
//     change waits for its batch, a later change of the same group replaces it.
//   - Commits of offsets go to the log at the end of the turn. Each partition gets all its commits in one append.
//
// The Coordinator sends a response only after the store or the log has the state that the response reports.
//
// Each group has a kind: classic, consumer, share or streams. The kind depends on the protocol of the members. The packages classic, consumer, share
// and streams have the state machines for the members. The last three of them use the package membership. Everything else is the same for all groups:
// the group ids, the partitions, the batches for the store, the offsets, their expiry, and the deletion of groups.
//
// The state machine of a group is pure. A step takes an event and the time, and changes the machine. It returns changes for the
// store and replies for the clients. The machine does not know the offsets. For a commit, it only decides whether the commit is
// allowed.
//
// # Classic groups
//
// The members of a classic group use JoinGroup, SyncGroup and Heartbeat. Package classic has the state machine of such a group, and describes its states.
// A group that has never had members, only offsets, is an empty classic group.
//
// # Consumer groups
//
// The members of a consumer group use the protocol of KIP-848. Package consumer has the state machine of such a group, and describes its states.
// An empty group changes its kind when a member joins with the other protocol, and keeps its offsets. A group with members changes its kind while
// its members run, if group.consumer.migration.policy allows it:
//   - A member with the consumer protocol joins a classic group → consumer group. The classic members keep their member ids and partitions. They
//     still send JoinGroup, SyncGroup and Heartbeat. Heartbeat gets REBALANCE_IN_PROGRESS when their partitions change.
//   - The last member with the consumer protocol leaves → classic group in PreparingRebalance.
//   - A classic static member takes the place of the last member with the consumer protocol → Stable classic group, with this member as its
//     leader. The state is PreparingRebalance if some members do not have their partitions yet, or if the JoinGroup has a version below 9: such
//     a member cannot become the leader without a rebalance.
//
// If the policy does not allow the change:
//   - ConsumerGroupHeartbeat to a classic group gets GROUP_ID_NOT_FOUND. With the policy "disabled", JoinGroup to a consumer group gets
//     INCONSISTENT_GROUP_PROTOCOL.
//   - A consumer group that has only classic members remains a consumer group.
//
// For the other requests:
//   - SyncGroup and Heartbeat of a member with the consumer protocol get UNKNOWN_MEMBER_ID. But LeaveGroup can remove a member with any protocol.
//   - A member with the consumer protocol names a member epoch in OffsetCommit instead of a generation. An old epoch is accepted for the
//     partitions that the member has owned since that epoch. Any other epoch than the member's current one gets STALE_MEMBER_EPOCH.
//
// # Share groups
//
// The members of a share group use the protocol of KIP-932. Package share has the state machine of such a group. A share group has no committed
// offsets: the share coordinator stores which records the group still needs. See [ShareStates]. So a share group never becomes a group of another
// kind, and no other group becomes a share group. As in Kafka, a share group does not expire.
//
// # Streams groups
//
// The members of a streams group are the threads of a Kafka Streams application. They use the protocol of KIP-1071. Package streams has the state
// machine of such a group. An empty classic group can become a streams group, and an empty streams group can become a classic group. In both cases
// the group keeps its offsets. The rules for commits are those of consumer groups. As in Kafka, LeaveGroup cannot remove a member.
//
// # History and faults
//
// A state machine notes who joins, leaves or is removed, and why. After each step the core takes these events, adds times, and notices the end of
// a rebalance. So the history survives a change of the group's kind. It is only in memory, and begins when the partition is loaded.
//
// A request can bring [Faults]. They change the state machine, as a timeout would, and the request then gets the answer that follows from this.
//
// # Keys
//
//	groups/owner/<partition>                 the process that owns the groups of a partition
//	groups/p/<partition>/<group>/head        generation, protocol, leader, the time when the state began, and the members
//	groups/p/<partition>/<group>/m/<member>  a member of a classic group, if the head does not have the members; see "Parts"
//	groups/p/<partition>/<group>/c/<member>  a member of a consumer group: subscription, epochs, partitions
//	groups/p/<partition>/<group>/s/<member>  a member of a share group: subscription, epochs, partitions
//	groups/p/<partition>/<group>/t/<member>  a member of a streams group: process, epochs, tasks
//	groups/p/<partition>/<group>/topology    the topology of a streams group
//	groups/p/<partition>/<group>/v/<hash>    a part of the values above
//
// The first byte in the value of a head key tells the kind of the group. In a consumer, share or streams group, this value has the group epoch and
// the assignment epoch instead of the items above. A change of such a group writes only the members that have changed. A heartbeat without a change
// writes nothing.
//
// In <group> a slash is written as %2F and a percent sign as %25. A group that has never had members has no keys, only offsets.
// old_layout.go describes the layout of older versions.
//
// As in Kafka, a classic group is stored when a JoinGroup creates it, when it becomes Stable or Empty, and when a static member of a Stable
// group gets a new id. A restart forgets a rebalance that was not finished, so the members have to join again. After a restart all
// sessions begin anew.
//
// The key groups/owner/<partition> is the ownership key of the partition. It fences the keys of the partition's groups, as
// package shard describes. The Coordinator writes the ownership key before it loads the partition. As soon as this key is
// written, the partition's previous Coordinator can no longer write. The previous Coordinator notices this at its next write, or
// when a call of Lead does not name the partition. From then on it answers NOT_COORDINATOR. Until it notices, it may return old
// state from its memory.
//
// # Parts
//
// A value can be larger than a transaction of the store, and a rebalance usually changes little of it. So each large field of a value, such as a
// subscription or an assignment, is stored in parts, and the value only names them. The key of a part is the hash of its content. So the group has
// each content once, and never writes it again while a value names it.
//
// A write first puts the new parts, then the values, and then deletes the parts that are no longer named. So a value changes in one step, however
// many transactions its parts need. An interrupted write can leave parts that no value names. The Coordinator deletes them when it loads the group.
//
// Older versions cannot read parts. Until [Options.Parts] is true, each value has one key, and each member of a classic group is a value of its own.
//
// # Sizes
//
// Kafka stores a classic group in one record. So max.message.bytes of __consumer_offsets limits the sum of the assignments, and of the subscriptions
// for the chosen protocol. Above this limit, SyncGroup gets UNKNOWN_SERVER_ERROR. Here the limit applies only to a group in which a member has more
// than about 1 MiB. In the other kinds of groups, it applies to the subscription of each member, and to the topology.
//
// # Offsets
//
// An append to the log is committed when all in-sync replicas have it. Until then it is in flight. These invariants keep the
// offsets correct:
//   - Only the Coordinator appends to a partition of the OffsetLog. It also appends the markers of transactions. Each append names
//     the leader epoch in which the Coordinator loaded the partition. The log refuses an append with an old leader epoch. So a
//     Coordinator that has been replaced appends nothing.
//   - The offsets in memory are the result of all committed records, in the order of the log. An offsetTable applies the records,
//     both while a partition is loaded and in normal operation. A record in flight has no effect on the offsets in memory. So if an
//     append fails, nothing has to be undone.
//   - The Coordinator appends a member's commit only after the store has the member's generation. Otherwise a restart could bring
//     back the previous generation, and its members would commit older offsets.
//   - If the outcome of an append is unknown, the Coordinator loads the partition again.
//   - The deletion of a group first appends tombstones, and then deletes the group's keys in the store. If the broker stops between
//     these two steps, the group expires later, because it has no offsets.
//
// A tombstone deletes a group's committed offset and pending offsets for one partition of a topic. It also deletes the offsets of
// commits that are still in flight, because it comes after them in the log. After a topic is deleted, the Coordinator appends
// tombstones for the topic's offsets. If the broker stops before the Coordinator has appended them, the Coordinator appends them
// after the next load of the partition.
//
// copied.go has the rules for offsets that a mirror copies from another cluster.
//
// # Groups in the log
//
// Kafka stores classic groups in __consumer_offsets, and monitoring tools such as Burrow read them there. So if the OffsetLog is a [GroupLog], the
// Coordinator appends a copy of each classic group that it has stored. It appends a tombstone when the group was deleted, or got another kind.
//   - The store is the truth. A record comes after the write to the store, and no request waits for it. If the log refuses it, the Coordinator tries
//     again later, with the newest state.
//   - After a record of 64 KiB or more, the group's next large record waits for one second per 64 KiB, at most for a minute. It then has the
//     newest state. Otherwise a large group that rebalances again and again would fill the disk.
//   - When the Coordinator loads a partition, it compares the last record of each group with the store, and appends the missing records. So the log
//     also becomes right after a change of the coordinator, an import or a restore.
//   - A record never brings members back. If the store has lost a group that has offsets, the group keeps only its protocol type.
//
// # Transactions
//
// Offsets that are committed in a transaction are pending. OffsetFetch does not return them until a marker ends the transaction.
// The marker is in the same partition of the log as the offsets. A commit marker replaces the group's offsets by the pending
// offsets. An abort marker drops the pending offsets. As in Kafka:
//   - If a group commits two offsets for the same partition, the later commit wins. The order of the commits in the log decides.
//     The order of the markers does not matter.
//   - OffsetFetch with RequireStable gets UNSTABLE_OFFSET_COMMIT for a partition with a pending offset. It also gets this error
//     while a commit for the partition is in flight. (Kafka waits until the commit is no longer in flight.)
//   - A group with pending offsets does not expire. If a partition has a pending offset, the group's committed offset for this
//     partition does not expire either. But a request that deletes the group, the offset or the topic also deletes the pending
//     offsets.
//   - A transactional commit without a member id is accepted in all states except Dead. If it has a member id, the id and the
//     generation must be right. A transactional commit does not extend the member's session.
//
// The log checks the epochs of producers and of the transaction coordinator, as for any other partition. BeginTxnCommit gets a
// guard from the log, and CommitTxn passes the guard back. If the transaction has ended between these two calls, the log refuses
// the commit. Without this check, the commit would come after the marker of its transaction, and its offsets would stay pending
// forever. Kafka needs the guard only for the first commit of a transaction in a partition. In this package every commit needs a
// valid guard.
//
// # Failures of the store
//
// If a write fails, the Coordinator does not know whether the store has applied it. All requests that wait for the write get
// COORDINATOR_NOT_AVAILABLE. The Coordinator first writes the ownership keys again, so that the store refuses the failed write if
// it arrives late. Then it reads the affected groups again. These are the groups with changes in the failed write, and the groups
// whose changes were waiting for the next write: the Coordinator has dropped these changes too. Until they are read, all their
// requests fail with COORDINATOR_NOT_AVAILABLE. Their offsets stay in memory. During this time, the requests for all other groups
// fail only if they need a write to the store.
package group
