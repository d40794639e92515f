package mirror

// GroupSettings is the part of a Spec about committed offsets.
type GroupSettings struct {
	Groups        Patterns `json:"groups,omitempty"` // none: all
	ExcludeGroups Patterns `json:"exclude_groups,omitempty"`
}

// Group is a group of the source.
type Group struct {
	Name    string        `json:"name"`
	Share   bool          `json:"share,omitempty"`   // its offsets are start offsets
	Skipped string        `json:"skipped,omitempty"` // why its offsets are not copied
	Offsets []GroupOffset `json:"offsets,omitempty"`
	Queue   Queue         `json:"queue,omitzero"`
}

// Queue has the retry backoff, key order and delay of a share group on the source. A mirror does not copy them.
type Queue struct {
	Settings map[string]string `json:"settings,omitempty"`
	Unknown  bool              `json:"unknown,omitempty"` // the group's configuration could not be read
}

// GroupOffset has the committed offsets of a partition at both ends. -1 is none, or unknown.
type GroupOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Source    int64  `json:"source"`
	Here      int64  `json:"here"`
}
