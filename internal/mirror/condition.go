package mirror

// Condition is what one broker knows about a mirror without a request.
type Condition struct {
	Name             string
	Paused, Closed   bool
	Restored         bool              // see Spec.Restored; false once nothing is left to copy
	Stopped          []PartitionStatus // of the whole cluster; only their places and reasons
	Split            []string          // topics of which only some partitions are promoted
	Copying, Sealing []Progress        // that this broker leads
}
