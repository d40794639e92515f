package txn

import (
	"context"
	"errors"
	"time"

	"blumfeld/internal/decision"
)

// Config has the broker's settings for transactions. Times are in milliseconds.
type Config struct {
	MaxTimeoutMs            int32 // transaction.max.timeout.ms
	IDExpirationMs          int64 // transactional.id.expiration.ms
	AbortTimedOutIntervalMs int64 // transaction.abort.timed.out.transaction.cleanup.interval.ms
	RemoveExpiredIntervalMs int64 // transaction.remove.expired.transaction.cleanup.interval.ms
}

// DefaultConfig returns Kafka's defaults.
func DefaultConfig() Config {
	return Config{MaxTimeoutMs: 900_000, IDExpirationMs: 604_800_000, AbortTimedOutIntervalMs: 10_000, RemoveExpiredIntervalMs: 3_600_000}
}

// Requests have the version of their API, because Kafka's responses depend on it. The version tells whether the client uses the
// old or the new transaction protocol, which doc.go describes. It also tells whether the client knows PRODUCER_FENCED; older
// clients get INVALID_PRODUCER_EPOCH.

// InitProducerIDRequest is an InitProducerId request with a transactional id. Producers without a transactional id need
// no coordinator.
type InitProducerIDRequest struct {
	Version         int16
	TransactionalID string
	TimeoutMs       int32
	ProducerID      int64 // -1: none, as in every request before version 3
	Epoch           int16 // -1: none
}

// InitProducerIDResponse has the producer id and epoch, or -1 for both if Err is set.
type InitProducerIDResponse struct {
	Err        error
	ProducerID int64
	Epoch      int16
}

// AddPartitionsRequest is one transaction of an AddPartitionsToTxn request. From version 4 on, it comes from a broker that
// handles a Produce request of the new protocol.
type AddPartitionsRequest struct {
	Version         int16
	TransactionalID string
	ProducerID      int64
	Epoch           int16
	Partitions      []TopicPartition
}

// AddOffsetsRequest is an AddOffsetsToTxn request. Partition is the partition of __consumer_offsets that holds the
// group.
type AddOffsetsRequest struct {
	Version         int16
	TransactionalID string
	ProducerID      int64
	Epoch           int16
	Partition       TopicPartition
}

// VerifyResponse has either one error for all partitions (Err), or one entry for each partition (Errs), in the order of
// the request. An entry in Errs is nil, or TRANSACTION_ABORTABLE if the partition is not in the transaction.
type VerifyResponse struct {
	Err  error
	Errs []error
}

// EndTxnRequest is an EndTxn request. The new protocol begins with version 5.
type EndTxnRequest struct {
	Version         int16
	TransactionalID string
	ProducerID      int64
	Epoch           int16
	Commit          bool
}

// EndTxnResponse has the producer id and epoch for the next transaction. Both are -1 before version 5, and if Err is
// set.
type EndTxnResponse struct {
	Err        error
	ProducerID int64
	Epoch      int16
}

// Description is the response to DescribeTransactions for one transactional id. Partitions are sorted; while markers
// are being written, they are the partitions without a marker. StartMs is -1 if there was no transaction since
// InitProducerId.
type Description struct {
	Err        error
	State      State
	ProducerID int64
	Epoch      int16
	TimeoutMs  int32
	StartMs    int64
	Partitions []TopicPartition
}

// ListRequest is a ListTransactions request. An empty field does not filter.
type ListRequest struct {
	States      []string
	ProducerIDs []int64
	DurationMs  int64  // only transactions that are older than this; negative: no filter. Ids without a start time match, as in Kafka
	Pattern     string // RE2 pattern for the whole transactional id
}

// ListResponse is sorted by transactional id. UnknownStates are the states of the request that do not exist.
type ListResponse struct {
	Err           error
	UnknownStates []string
	Transactions  []Listing
}

// Listing is one transactional id in the response to ListTransactions.
type Listing struct {
	TransactionalID string
	ProducerID      int64
	State           State
}

// ErrDeleted is the result of a marker for a partition that no longer exists. Such a partition needs no marker.
var ErrDeleted = errors.New("txn: the partition was deleted")

// Markers are the control records that end one transaction, one for each partition. WriteTxnMarkers carries the same
// fields.
type Markers struct {
	ProducerID         int64
	Epoch              int16
	Commit             bool
	CoordinatorEpoch   int32 // grows with each new owner, and whenever a marker of an earlier attempt may still arrive
	TransactionVersion int16
	Partitions         []TopicPartition
	// OpenBefore is not in WriteTxnMarkers. If it is positive, the marker ends the transaction only if all records of the
	// transaction are below this offset. A caller sets it to end a hanging transaction in one partition. See Outcomes.
	OpenBefore int64
	// Receipts, if not nil, gets the position of each written marker. A leader of an older version reports none.
	Receipts *decision.Receipts
}

// MarkerWriter writes markers to the logs of the partitions' leaders. WriteMarkers must not block. It calls the callback
// `done` once, on any goroutine, with one entry for each partition in the order of m.Partitions: nil, ErrDeleted, or the
// error of the leader. The coordinator retries the markers that failed.
//
// After the call of `done`, the markers of this attempt must not reach a log any more. The exception is the error
// REQUEST_TIMED_OUT: then a marker can still arrive, and the coordinator sends all missing markers again with a higher
// CoordinatorEpoch. A leader answers TRANSACTION_COORDINATOR_FENCED if the CoordinatorEpoch is lower than in the
// producer's last marker. In the old protocol a producer keeps its epoch. So only the CoordinatorEpoch protects the next
// transaction from a late marker.
//
// ctx ends when the Coordinator gives up the partition of the transactional id, or is closed. After that, WriteMarkers need not
// call `done`.
type MarkerWriter interface {
	WriteMarkers(ctx context.Context, m Markers, done func(errs []error))
}

func millis(t time.Time) int64 { return t.UnixMilli() }
