package rpc

// The operations on the folders that belong to no replica.
const (
	ListStrays   Op = "strays.list"    // those of one broker
	ReadStray    Op = "strays.read"    // a page of its batches
	DeleteStrays Op = "strays.delete"  // the named ones
	CompareStray Op = "strays.compare" // whether a leader has these batches
)

// StrayPosition is a place in a stray. The zero value is its beginning, and only the broker knows what the others mean.
type StrayPosition struct{ File, Byte int64 }

// StrayQuery has the arguments of ReadStray.
type StrayQuery struct {
	Folder      string
	At          StrayPosition
	From, Until int64 // batches without an offset in this range are left out, except for control batches
}

// StrayPage is the result of ReadStray. Its data are whole batches.
type StrayPage struct {
	Missing   bool // the broker's disks have no such folder
	Denied    bool // the caller may not read the topic
	Topic     string
	Partition int32
	Skipped   int64 // bytes before the batches that cannot be read
	Next      StrayPosition
	Last      bool
}
