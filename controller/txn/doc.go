// Package txn coordinates transactions. It owns the state of the transactional ids: the producer id and epoch, the partitions of
// the open transaction, and the decision to commit or abort it. It makes sure that the leader of each partition writes the marker
// that ends the transaction. The state is stored in a [store.Store]. The package does not know logs, groups, connections or the
// wire format of requests.
//
// # Parts
//
// A [Coordinator] passes each request to its core. The core runs in a [shard.Loop], owns the transactional ids and runs
// their state machines. It writes changes in batches. A batch is one transaction of the store with the changes of as
// many ids as fit. The coordinator sends the reply to a request after the batch with the request's change is stored. One
// Loop runs all ids, as in package group. Several Loops would not be faster, because the store applies one batch after
// the other.
//
// A machine is the state machine of one id. It is pure: step(event, now) changes it and returns effects, which are
// replies, records to store and markers to write. A [MarkerWriter] writes the markers. The coordinator sends a marker
// again until the leader has accepted it.
//
// # Partitions
//
// As in Kafka, the leader of a partition of __transaction_state coordinates the transactional ids of this partition.
// [Coordinator.Lead] sets the partitions that this process leads. For new partitions, the Coordinator reads the ids from the store,
// and completes the transactions whose commit or abort was already decided. The timeout of an open transaction counts from its
// stored start, or from now if that start is implausible. The topic __transaction_state stays empty, because the store has the state.
//
// # States
//
// States and errors are the same as in Kafka's TransactionCoordinator and TransactionMetadata (4.4.0). There are two
// protocols. In the old one, EndTxn has a version below 5. In the new one (KIP-890, transaction.version 2) each end of
// a transaction bumps the epoch, which means that it adds one to the epoch. The version of a request tells its
// protocol. If the coordinator itself aborts a transaction, the level of the feature transaction.version decides which
// protocol applies.
//
// Empty: the id has a producer id and an epoch, and there was no transaction since InitProducerId.
//   - AddPartitionsToTxn, AddOffsetsToTxn => Ongoing.
//   - InitProducerId: the state stays, and the epoch is bumped. 32766 is the last epoch that a producer gets; after it
//     the producer gets a new producer id with epoch 0. A producer that names the epoch before the last bump is
//     retrying, and gets the current epoch.
//   - EndTxn, old protocol: INVALID_TXN_STATE.
//   - EndTxn, new protocol: an abort => PrepareAbort, because the producer may have started a transaction that the
//     coordinator does not know. A commit gets INVALID_TXN_STATE.
//   - transactional.id.expiration.ms after the last change => Dead.
//
// Ongoing: a transaction is open.
//   - AddPartitionsToTxn, AddOffsetsToTxn: the state stays. Partitions that are already in the transaction need no
//     write.
//   - EndTxn => PrepareCommit or PrepareAbort. The new protocol bumps the epoch; after the last epoch, the response has
//     a new producer id.
//   - InitProducerId => PrepareAbort, with an epoch that no producer has. The response is CONCURRENT_TRANSACTIONS, and
//     the client tries again.
//   - The transaction times out => PrepareAbort, with an epoch that no producer has. The coordinator checks the
//     timeouts every transaction.abort.timed.out.transaction.cleanup.interval.ms.
//
// PrepareCommit, PrepareAbort: the decision is stored, and the markers are being written.
//   - Requests get CONCURRENT_TRANSACTIONS, unless their producer id or epoch is wrong. EndTxn gets this error too, because it may
//     belong to the next transaction. In the new protocol EndTxn gets this error even with a wrong id or epoch.
//   - Every leader has its marker => CompleteCommit or CompleteAbort. Deleted partitions need no marker.
//
// CompleteCommit, CompleteAbort: every leader has its marker.
//   - AddPartitionsToTxn, AddOffsetsToTxn => Ongoing.
//   - InitProducerId => Empty. The epoch changes as in the state Empty.
//   - EndTxn, old protocol: a repeated decision is accepted. The opposite decision gets INVALID_TXN_STATE.
//   - EndTxn, new protocol, with the epoch before the bump: this is a retry. A repeated decision gets the same response as before.
//     The opposite decision gets INVALID_TXN_STATE. If the first response had a new producer id, because the epochs were used up,
//     the retry still has the old id.
//   - EndTxn, new protocol, with the current epoch: the request belongs to the next transaction. An abort =>
//     PrepareAbort. A commit gets INVALID_TXN_STATE.
//   - transactional.id.expiration.ms after the last change => Dead.
//
// Dead: the record is being removed. Requests get CONCURRENT_TRANSACTIONS until the store has removed the record. After that the
// transactional id is unknown.
//
// PrepareEpochFence: in Kafka, the state of a transaction between the decision to abort it with a bumped epoch and the
// write of that decision. In this package the decision and its write are one step, and no machine is ever in this
// state.
//
// In every state:
//   - A wrong producer id gets INVALID_PRODUCER_ID_MAPPING, and so does an unknown transactional id. But InitProducerId answers
//     PRODUCER_FENCED to a wrong producer id, and creates an unknown transactional id.
//   - A wrong epoch gets PRODUCER_FENCED. Old clients do not know that error and get INVALID_PRODUCER_EPOCH:
//     InitProducerId before version 4, other requests before version 2.
//   - While a change is being stored, requests get CONCURRENT_TRANSACTIONS, unless their producer id or epoch is wrong.
//     InitProducerId, and EndTxn of the new protocol, get this error even with a wrong id or epoch.
//   - A verification (AddPartitionsToTxn with VerifyOnly) changes nothing. It returns TRANSACTION_ABORTABLE for partitions that
//     are not in the transaction.
//
// # Keys
//
//	txns/owner/<partition>                 the owner of the partition, and its coordinator epoch
//	txns/p/<partition>/<transactional id>  the record of one transactional id
//	txns/d/<partition>/<transactional id>  its older decisions; see archive.go
//	txns/t/<transactional id>              the record of an id that has no partition yet
//
// The keys that begin with txns/t/ come from [Adopt], and from metadata format 2, which had one owner for all ids. [Assign] moves
// each record to the key txns/p/... of its partition.
//
// The key txns/owner/<partition> is the ownership key of the partition. It fences the records of the partition, as package shard
// explains. A Coordinator that has been replaced can no longer write. As soon as it notices this, it answers NOT_COORDINATOR. Until
// then its state may be old. So if a request changes nothing, its reply waits until the store has confirmed the ownership. Examples
// are the replies to a verification, to a retried EndTxn, to a fenced producer, and to a request that adds only partitions that are
// already in the transaction. The next batch confirms the ownership. If there are no changes to write, the Coordinator sends an
// empty batch. CONCURRENT_TRANSACTIONS and the responses of Describe and List do not wait, and may be out of date.
//
// Each marker carries the coordinator epoch from the ownership key of the transactional id's partition. The epoch grows with each
// new owner, and whenever a marker of an earlier attempt may still arrive.
//
// # Lost markers
//
// The store is synced and logs are not, so a power loss can remove the marker of a completed transaction. The record of
// an id therefore keeps past decisions until their markers are durable (decisions.go), and a leader looks them up with
// [Outcomes]. docs/internals/transactions.md has the design.
//
// # Costs of a transaction
//
// A transaction of a producer costs two transactions of the store, in both protocols: one for the first partition
// and one for the decision. Each further AddPartitionsToTxn costs one more. A transaction with offsets of a group
// costs three. The third adds the group's partition of __consumer_offsets to the transaction.
//
// When all markers are written, the coordinator stores a record with the state CompleteCommit or CompleteAbort. No client waits for
// this record of the completion. If the record is lost, the next owner finds the decision and writes the markers again, with the
// same result. The record goes into one of the next batches, within a second. Usually the record of the producer's next transaction
// comes earlier and replaces the record of the completion. So AddPartitionsToTxn does not wait for the record of the completion
// either.
//
// Under load many ids share a batch. A single producer waits for two fsyncs in each transaction. BenchmarkTransactionInEtcd measures both.
//
// Each write has the whole record: up to 40 bytes, 1 to 3 bytes for each partition, and the names of the topics. So if a producer
// adds n partitions one by one, the records together have about n*n/2 partitions. If the partitions do not fit into one value, the
// request that adds the last partitions gets UNKNOWN_SERVER_ERROR. Kafka returns the same error if its log refuses such a record.
// About 180,000 partitions of one topic fit. An unused id takes about half a kilobyte of memory until it expires. Each kept
// decision adds about 10 bytes to the record or its archive, and 64 bytes of memory.
//
// # When the store fails
//
// If a write fails, the coordinator does not know whether the store has applied it. All waiting requests get
// COORDINATOR_NOT_AVAILABLE. The coordinator then renews its ownership keys. From then on the store refuses the failed
// write if it arrives late. The coordinator reads all its ids again. Until they are read, requests get
// COORDINATOR_LOAD_IN_PROGRESS. Then the coordinator continues as after a restart: it carries out stored decisions, and
// aborts the transactions that have timed out.
//
// # Differences from Kafka
//
// docs/reference/departures.md lists them. Two-phase commit (KIP-939) is not implemented, because Kafka 4.4.0 has no request version for it.
package txn
