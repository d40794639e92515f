package queue

import "time"

// Deliveries is the delivery state of a share partition, as an Index needs it. Package broker/share implements it.
type Deliveries interface {
	// Start returns the offset of the first unfinished record.
	Start() int64
	// Finished returns the number of finished records after Start.
	Finished() int64
	// ProgressAt returns the progress of any record.
	ProgressAt(offset int64) Progress
	// NextUnfinished returns the first unfinished offset at or after from.
	NextUnfinished(from int64) int64
	// FirstInProgress returns the first offset in [from, to) that is Taken but not finished, or `to` if there is none.
	FirstInProgress(from, to int64) int64
	// Archive finishes the records in [from, to) that are not Taken.
	Archive(from, to int64)
	// Trim finishes all records below the offset, and returns how many of them were not Taken.
	Trim(offset int64) int64
}

// Progress is the delivery state of a record.
type Progress struct {
	Phase    Phase
	Finished bool      // the record will not be delivered again and needs no dead letter. Its Phase is Taken
	Count    int       // deliveries so far, unless it is finished
	Member   string    // the member that holds it, or ""
	Until    time.Time // the end of its lock or backoff
}
