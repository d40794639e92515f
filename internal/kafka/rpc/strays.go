package rpc

// The operations on the folders that belong to no replica.
const (
	ListStrays   Op = "strays.list"    // those of one broker
	DeleteStrays Op = "strays.delete"  // the named ones
	CompareStray Op = "strays.compare" // whether a leader has these batches
)
