// Package coordinator is the share coordinator (KIP-932): it keeps the states of share partitions, so that they outlive the leaders of the
// topic partitions. Package state owns the rules for a state. This package adds the log, the loading and the batching. It must not know members
// and their requests, or how other brokers reach it.
//
// # Why a topic, and not etcd
//
// Each acknowledgement changes a state. A write to etcd waits for an fsync, and costs more than ten times the CPU time of a write to the topic.
// In a cluster, a write to the topic waits for the other replicas, but not for a disk.
//
// # Partitions
//
// Each share partition belongs to a partition of __share_group_state. The leader of this partition has the state in memory. It loads the state
// when it becomes the leader, and forgets the state when it is no longer the leader. When the leader writes a record, it names the leader
// epoch in which it has loaded the state. The log refuses the record if a newer epoch has begun. So a former leader cannot write.
//
// # Batches
//
// A [shard.Loop] owns all states. In one turn it handles all requests that have arrived since the previous turn, and writes their records as
// one batch for each partition. The caller of a request then waits until its batch is committed, in [Call.Wait]. The loop itself does not wait
// for commits. So a later request can see a state that is not committed yet. But the answer to the later request has to wait until this state
// is committed.
//
// # Pruning
//
// A snapshot is a record with a complete state. An update is a record with only the changes of a state. The log needs only the last snapshot
// of each state, and the updates after this snapshot. When a log has many more records than states, the loop writes new snapshots for the
// states whose last snapshots are in the older half of the log. Then the log can delete this half. So an idle group costs one record now and
// then, and the size of a log depends only on the number of its states.
package coordinator
