// Package markers owns the delivery of the control records (markers) that end transactions. It appends them to the
// partitions that this broker leads, and it ends the transactions of consumer groups in the group coordinator. It keeps
// nothing that outlives the process: after a restart the transaction coordinator sends unfinished markers again. The
// package does not know requests, connections, transactional ids or the states of transactions.
//
// # Attempts
//
// An attempt writes all markers of one transaction. [Writer.WriteMarkers] starts an attempt on another goroutine and
// returns. At most [maxAttempts] of these goroutines run at the same time, and they end when no attempt waits. Further
// attempts wait in a queue. The transaction coordinator starts only one attempt at a time for a transactional id. So the
// queue is never longer than the number of transactions whose outcome is decided.
//
// An attempt first appends a marker to each partition. Then it waits for all partitions together: for a flush if
// flush.messages asks for it, and for the in-sync replicas. So an attempt takes as long as its slowest partition. The group
// coordinator appends the markers of __consumer_offsets, because it has to know their order in the log.
//
// [Writer.WriteMarkers] does not wait for the result. A caller that wants to wait, for example the handler of
// WriteTxnMarkers, calls [Writer.Write] instead.
//
// # Lost markers
//
// A marker is not flushed when it is written. The Writer reports its position to the coordinator, [Hanging] rewrites it
// after a power loss, and [Flusher] makes it durable before the coordinator drops the decision.
//
// # Leaders
//
// In a cluster of one broker, a partition is led by this broker or has no leader. Without a leader, the marker fails with
// NOT_LEADER_OR_FOLLOWER, and the transaction coordinator tries again. With several brokers, an attempt sends one
// WriteTxnMarkers request to every other broker that leads partitions of the transaction. The attempt ends when all these
// brokers have responded, or after request.timeout.ms.
package markers
