package mirror

import (
	"slices"
	"time"
)

// Named is the argument of a call that needs only the name of a mirror.
type Named struct {
	Name string `json:"name"`
}

// Create asks for a plan or a new mirror. The broker sets Spec.ClusterID and Spec.HasLogin. No Spec.Topics means all.
type Create struct {
	Spec Spec `json:"spec"`
	// Replace confirms that these topics of this cluster become copies. Their logs are kept as strays.
	Replace []string `json:"replace,omitempty"`
}

// Change alters what is set. The data of the call is the new login if NewLogin is true; no data then means none.
type Change struct {
	Name     string   `json:"name"`
	Paused   *bool    `json:"paused,omitempty"`
	Rate     *int64   `json:"rate,omitempty"`
	From     []string `json:"from,omitempty"` // needs NewLogin if the mirror has a login
	NewLogin bool     `json:"new_login,omitempty"`
	// These patterns are added. A topic that is copied already stays in the mirror.
	Exclude       Patterns `json:"exclude,omitempty"`
	FollowStart   Patterns `json:"follow_start,omitempty"`
	GroupSettings          // the first of Groups ends the choice of all groups
}

// Resync copies the stopped partitions anew, or else all partitions of the named topics.
type Resync struct {
	Name   string   `json:"name"`
	Topics []string `json:"topics,omitempty"`
	// Confirmed is Resynced.Topics of an earlier call. Without it nothing changes, and with it no other partition.
	Confirmed []Replaced `json:"confirmed,omitempty"`
}

// Resynced says what a Resync sets aside.
type Resynced struct {
	Done   bool       `json:"done"`
	Topics []Replaced `json:"topics"`
}

// Replaced are partitions whose logs become strays.
type Replaced struct {
	Topic      string  `json:"topic"`
	Partitions []int32 `json:"partitions"` // none: the topic does not exist here
	Writable   bool    `json:"writable"`   // clients can have written records that the source lacks
}

// Promote makes the named topics writable, or all. The call returns after a few seconds, and is repeated until Proof.Done.
type Promote struct {
	Name   string   `json:"name"`
	Topics []string `json:"topics,omitempty"`
	Force  bool     `json:"force,omitempty"`
	// AcceptQueues confirms that share groups may lose their queue settings. Force implies it.
	AcceptQueues bool `json:"accept_queues,omitempty"`
}

// Note is something that the user should know. Its texts can come from the source.
type Note struct {
	Kind   string `json:"kind"` // a word for scripts
	Topic  string `json:"topic,omitempty"`
	Group  string `json:"group,omitempty"`
	Text   string `json:"text"`
	Remedy string `json:"remedy,omitempty"`
}

// The kinds of notes that commands look for.
const (
	KindGrew    = "source_grew" // after the promotion, or during it
	KindLost    = "lost"        // this cluster has lost records during the promotion
	KindPending = "pending"     // it ends by itself

	KindQueueSettings = "queue_settings" // a share group has other queue settings here than on the source
)

// LeftOut is a part of the source that a mirror does not copy, because of its settings or by a rule.
type LeftOut struct {
	Kind   string   `json:"kind"`
	Topics []string `json:"topics,omitempty"`
	Groups []string `json:"groups,omitempty"`
	More   int      `json:"more,omitempty"` // names that are not listed
	Reason string   `json:"reason"`
	Remedy string   `json:"remedy,omitempty"`
}

// Short keeps the first names, and counts the others.
func (l LeftOut) Short() LeftOut {
	const listed = 1000
	for _, names := range []*[]string{&l.Topics, &l.Groups} {
		if len(*names) > listed {
			l.More, *names = l.More+len(*names)-listed, slices.Clone((*names)[:listed])
		}
	}
	return l
}

// Extras is what a mirror copies besides topics, and what it does not copy, as a part of a Plan, a Status or a Proof.
type Extras struct {
	Groups   []Group   `json:"groups,omitempty"`
	ACLs     *ACLs     `json:"acls,omitempty"`
	Schemas  *Schemas  `json:"schemas,omitempty"`
	Warnings []Note    `json:"warnings,omitempty"`
	LeftOut  []LeftOut `json:"left_out,omitempty"`
	Unknowns []Note    `json:"unknown,omitempty"` // what the settings choose, and the source hides
}

// Plan is what a new mirror would do. It is created only without Problems, and if Create.Replace has all of Replace.
type Plan struct {
	Spec     Spec           `json:"spec"`
	Created  bool           `json:"created"`
	Exists   bool           `json:"exists"` // with this source and these topics, so creating it again changes nothing
	Brokers  []SourceBroker `json:"brokers"`
	Topics   []PlannedTopic `json:"topics"`
	Replace  []string       `json:"replace,omitempty"` // the topics that exist here
	Bytes    int64          `json:"bytes"`             // of one replica of each partition; -1: unknown
	Needed   int64          `json:"needed_bytes"`      // on all disks here; -1: unknown
	Free     int64          `json:"free_bytes"`        // -1: unknown
	Problems []Note         `json:"problems,omitempty"`
	Extras
}

// SourceBroker is an address that the source advertises.
type SourceBroker struct {
	ID              int32   `json:"id"`
	Address         string  `json:"address"`
	UnreachableFrom []int32 `json:"unreachable_from,omitempty"` // brokers of this cluster
}

// PlannedTopic is a topic that would be copied.
type PlannedTopic struct {
	Name       string `json:"name"`
	Partitions int    `json:"partitions"`
	Records    int64  `json:"records"` // counted in offsets
	Bytes      int64  `json:"bytes"`   // -1: unknown
}

// Proof is the result of a promotion.
type Proof struct {
	Name    string `json:"name"`
	Done    bool   `json:"done"`              // all live brokers accept writes
	Waiting []Note `json:"waiting,omitempty"` // why not
	Stuck   bool   `json:"stuck,omitempty"`   // only the user can end the wait
	// Contact is when the source was last heard of. A forced promotion can lack all that it has accepted since.
	Contact    time.Time `json:"contact,omitzero"`
	Partitions []Cut     `json:"partitions"`
	Extras
}

// Cut has both ends of a promoted partition.
type Cut struct {
	Topic     string       `json:"topic"`
	Partition int32        `json:"partition"`
	End       int64        `json:"end"`        // of the copied offsets
	SourceEnd int64        `json:"source_end"` // the last known one if Forced; -1: unknown
	Missing   int64        `json:"missing"`    // offsets; at least so many if Forced
	Forced    bool         `json:"forced"`
	Stop      Stop         `json:"stop,omitempty"`
	Aborts    int32        `json:"aborts,omitempty"`  // transactions that were open, and may be committed in other partitions
	Aborted   []AbortedTxn `json:"aborted,omitempty"` // the first of them
}

// AbortedTxn is a transaction that a forced promotion has aborted.
type AbortedTxn struct {
	ProducerID  int64 `json:"producer_id"`
	FirstOffset int64 `json:"first_offset"`
}
