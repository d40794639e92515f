package share

import (
	"context"
	"math"
)

// Key names a share partition.
type Key struct {
	Group     string
	TopicID   [16]byte
	Partition int32
}

// Store keeps the states of share partitions, so that they outlive the leaders of the partitions. The brokers use a Store that sends the
// states to the share coordinators of the cluster. All methods are safe for concurrent use. The caller makes at most one Write at a time for
// each share partition. Calls for different share partitions can run at the same time, so that the Store can write their changes together.
//
// Read and [Writing.Wait] find the coordinator of the share partition, on this broker or on another one. If the coordinator moves, is still
// loading the state, or cannot be reached, they try again until ctx ends. They return these errors:
//   - INVALID_REQUEST: the state was never initialized, or it was deleted with its group.
//   - UNKNOWN_TOPIC_OR_PARTITION: the topic was deleted.
//   - FENCED_LEADER_EPOCH: a newer leader of the partition has read the state.
//   - FENCED_STATE_EPOCH: the state was initialized again, for example because an administrator has reset the offsets. The leader must
//     forget its own state and read the new one.
//   - the error of ctx.
type Store interface {
	// Read returns the stored state. From then on, the Store refuses each Write with a lower leader epoch.
	Read(ctx context.Context, k Key, leaderEpoch int32) (State, error)
	// Write begins to store the changes. It does not wait for other brokers. The caller must call Wait, and must not change c.Batches before
	// Wait returns.
	Write(k Key, leaderEpoch int32, c Changes) Writing
}

// Writing is a write that has begun. Only one goroutine uses it.
type Writing interface {
	// Done reports whether Wait returns at once.
	Done() bool
	// Wait waits for the end of the write. If it returns nil, the changes are as safe as records that a producer has written with acks=all.
	// After an error, the caller cannot know whether the changes are stored.
	Wait(ctx context.Context) error
}

// State is the stored state of a share partition.
type State struct {
	// Epoch grows with each initialization. It is Kafka's state epoch.
	Epoch int32
	// Start is the first offset that the group still needs. It is -1 until the first leader has chosen it by share.auto.offset.reset.
	Start int64
	// Batches have the states of records from Start on. They are sorted and do not overlap. All records without a state here are Available,
	// with 0 deliveries.
	Batches []Batch
	// BeforeEpoch says that Start and Batches describe only records of lower leader epochs. 0: unknown.
	BeforeEpoch int32
}

// Changes are the difference between a stored State and the next one.
type Changes struct {
	Epoch int32 // of the State that Read has returned
	Start int64 // the new State.Start. It decreases only with Rewind
	// Complete is the number of records from Start on that are Acknowledged or Archived. Kafka's tools compute the lag from it.
	Complete int32
	// Batches have the new states of all records that have changed. They are sorted and do not overlap.
	Batches []Batch
	// Rewind replaces the stored state; see State.RewindTo. It must be the first write of its leader epoch.
	Rewind bool
}

// Batch is a range of offsets with the same state.
type Batch struct {
	First, Last int64 // both offsets belong to the batch
	Delivery    Delivery
	Count       int16 // how often the records were delivered
}

// Valid reports whether a stored State can have the batch. The last offset and the number of deliveries must be below their largest possible
// values, because the next leader adds 1 to both.
func (b Batch) Valid() bool {
	stored := b.Delivery == Available || b.Delivery == Archiving || b.Delivery.final()
	return stored && b.First >= 0 && b.First <= b.Last && b.Last < math.MaxInt64 && b.Count >= 0 && b.Count < math.MaxInt16
}

// Delivery is the state of a record. The values are Kafka's values.
type Delivery int8

const (
	Available    Delivery = 0 // a member can get the record
	acquired     Delivery = 1 // a member has the record. This state is never stored
	Acknowledged Delivery = 2 // a member has processed the record
	Archiving    Delivery = 3 // the group gives the record up, but the dead letter of the record is not written yet
	Archived     Delivery = 4 // the group no longer needs the record, although no member has accepted it
)

// final reports whether the group is done with the record.
func (d Delivery) final() bool { return d == Acknowledged || d == Archived }
