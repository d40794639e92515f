package group

import "context"

// OffsetLog stores the offsets of groups as records, in partitions (Kafka's PartitionWriter and CoordinatorLoader). The
// implementation knows the format of the records and how a partition is replicated. This package knows the meaning and the
// order of the records.
//
// The parameter `epoch` is the leader epoch in which the Coordinator has loaded the partition. If the partition has another leader
// epoch now, the methods fail and append nothing. So a Coordinator that has been replaced cannot write. Each error wraps a
// *kerr.Error, which can be sent to the client.
type OffsetLog interface {
	// Partition returns the partition that stores the offsets of a group. The result must stay the same as long as the Coordinator
	// leads the partition.
	Partition(group string) int32
	// Append appends records as one batch, and returns the number of records in the batch. If they do not all fit into one batch,
	// it appends only the first ones, but at least one. The error UnknownServerError concerns only the first record, for example
	// because it is too large. Any other error concerns all records. txn is nil outside transactions. Append does not wait until
	// the batch is committed, and keeps no reference to the slice `records`.
	Append(partition, epoch int32, records []OffsetRecord, txn *OffsetTxn) (n int, wait Wait, err error)
	// BeginTxn returns the guard for a TxnOffsetCommit that begins now. mustVerify is false if the partition already has records
	// of the transaction. [Coordinator.BeginTxnCommit] explains implicitAdd.
	BeginTxn(partition int32, producerID int64, epoch int16, implicitAdd bool) (guard TxnGuard, mustVerify bool, err error)
	// AppendMarker appends the marker that ends a producer's transaction.
	AppendMarker(partition, epoch int32, m TxnMarker) (Wait, error)
	// Await waits until all records and markers of a partition are committed. This can take long if brokers are down.
	Await(ctx context.Context, partition, epoch int32) error
	// Load passes all records and markers of a partition to an OffsetReplay, in the order of the log. When it returns, all of them
	// are committed.
	Load(ctx context.Context, partition, epoch int32, to OffsetReplay) error
}

// Wait waits until an append is committed. After an error, it is unknown whether the append is committed. A nil Wait means that
// the append is committed already.
type Wait func(context.Context) error

// OffsetRecord is an offset that a group commits. If Deleted is set, the record is a tombstone: it deletes the group's committed
// offset for the partition, and all its pending offsets for the partition.
type OffsetRecord struct {
	Group string
	OffsetToCommit
	TimeMs   int64 // time of the commit, in ms since 1970
	ExpireMs int64 // the end of the retention that the client has asked for, in ms since 1970; 0: it has not asked for one
	Deleted  bool
	Flush    bool  // the append waits for the disk, because a durable change of the store can depend on the record
	Claim    int64 // Copy.Began, if a client has committed to a partition that was being copied; -1: the offset itself is a copy
}

// OffsetTxn is the transaction of an append.
type OffsetTxn struct {
	ProducerID int64
	Epoch      int16
	Guard      TxnGuard
}

// TxnGuard marks the moment before a TxnOffsetCommit is verified (Kafka's VerificationGuard). The OffsetLog defines its type. If
// the transaction has ended after that moment, the OffsetLog refuses the append.
type TxnGuard any

// TxnMarker ends a transaction in one partition.
type TxnMarker struct {
	ProducerID         int64
	Epoch              int16
	Commit             bool
	CoordinatorEpoch   int32
	TransactionVersion int16 // if it is 2 or higher, Epoch is higher than the transaction's epoch (KIP-890)
	// If OpenBefore is positive, the marker ends the transaction only if all records of the transaction are below this offset.
	OpenBefore int64
}

// OffsetReplay gets the contents of a partition from OffsetLog.Load.
type OffsetReplay interface {
	// Record gets a record. producerID is -1 outside transactions. r is valid only during the call, because Load uses its memory for the next
	// record.
	Record(producerID int64, r *OffsetRecord)
	// EndTxn gets a marker.
	EndTxn(producerID int64, commit bool)
	// Group gets the protocol type of a group that has or had members, or "" if the group was deleted.
	Group(id, protocolType string)
}
