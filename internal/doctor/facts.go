package doctor

import (
	"strings"
	"time"

	"blumfeld/admin"
	"blumfeld/internal/clientmetrics"
	"blumfeld/internal/grouphistory"
	"blumfeld/internal/queue/queuestatus"
)

// DefaultSince is how long an event counts.
const DefaultSince = 5 * time.Minute

// Facts is what is known about the applications of a cluster.
type Facts struct {
	Since        time.Duration
	Topics       []*admin.Topic
	Reports      []Report
	Partial      bool                 // a broker has not reported, so the lack of a sign proves nothing
	Transactions []admin.Transaction  // the open ones
	Detours      map[string]string    // the advertised addresses that fail for the doctor itself, each with one that works
	Keys         map[admin.Place]Keys // of the HotPartitions that could be read
	Unchecked    []string
}

// Query asks a broker for its Report.
type Query struct{ OnlyNode bool }

// Report is the evidence of one broker, as far as the caller may see it.
type Report struct {
	Node    int32
	Now     time.Time
	Signs   []Sign
	Groups  []Group
	Logs    map[string][]Log // by topic: the partitions that the broker leads
	Dropped map[Act]Moment   // when the broker last had to forget a sign
	Skipped int              // groups beyond the limit
	OnlyOwn bool             // the signs of other users are left out

	Measured []clientmetrics.Client `json:",omitempty"` // see Weight

	Queues        []queuestatus.Assessment `json:",omitempty"` // of the partitions that the broker leads
	SkippedQueues int                      `json:",omitempty"` // partitions beyond the limit
	LeaseExpired  bool                     `json:",omitempty"` // Queues can be incomplete; see queuestatus.Report
}

// Moment is a time relative to its report, so it is not positive. Moments of brokers compare even if their clocks differ.
type Moment = time.Duration

// Group is a group with its committed offsets.
type Group struct {
	grouphistory.Group
	Offsets map[string]map[int32]Commit
	Queue   *QueueSettings `json:",omitempty"` // nil if the group has none
}

// QueueSettings determine how long a group can keep a record waiting, and how long the record exists.
// Each value requires DescribeConfigs permission on its group or topic.
type QueueSettings struct {
	queuestatus.Config
	MaxDeliveries int
	RetentionMs   map[string]int64 // of the group's topics whose records expire
	HiddenTopics  bool             // the retention of some topics is omitted
}

// Commit is the position of a group in a partition.
type Commit struct {
	Offset  int64
	Changed Moment
}

// Log is a partition at its leader.
type Log struct {
	Partition          int32
	Start, Stable, End int64       `json:",omitempty"`
	Written            int64       `json:",omitempty"` // End without the markers of transactions; 0 without Marks
	Marks              []WriteTime `json:",omitempty"` // the oldest first
	NoCleanup          bool        `json:",omitempty"` // it was promoted from a mirror, and cleanup.policy is empty
}

// WriteTime says when a record was written. All records after the last one came within WriteTimeEvery.
type WriteTime struct {
	At     Moment
	Offset int64
}

// WriteTimeEvery is the least time between two WriteTimes.
const WriteTimeEvery = 5 * time.Second

// Act is something that a client does.
type Act string

// The acts with a topic.
const (
	Misses         Act = "misses" // Metadata says that the topic is unknown
	Reads          Act = "reads"
	ReadsCommitted Act = "reads_committed" // beside Reads
	Receives       Act = "receives"
	AsksEnd        Act = "asks_end"
	Resumes        Act = "resumes"   // it has got a committed offset
	Overtaken      Act = "overtaken" // it fetches below the start of a log; Code is 1 if the connection has got records before
	Writes         Act = "writes"    // Code is 1 with a producer id
	KeepsWriting   Act = "keeps_writing"
	WritesPlain    Act = "writes_plain" // many batches without a producer id
	WritesOnce     Act = "writes_once"
	Refused        Act = "refused" // Code is Kafka's
)

// The acts with a transactional id.
const (
	Transacts Act = "transacts"
	TakesOver Act = "takes_over" // while an earlier owner is still connected
	Fenced    Act = "fenced"     // Code is the epoch
)

// SeeksGroup is the only act with a group.
const SeeksGroup Act = "seeks_group"

// The acts with a listener.
const (
	Directed Act = "directed" // it has named a topic, and got the address in Detail; Code says what is odd about it
	Greeted  Act = "greeted"  // the same, but it has asked only for the brokers
	Lists    Act = "lists"    // it has asked for all topics
	Arrives  Act = "arrives"  // it does what clients do only at an advertised address; Client has no ID
	Faulted  Act = "faulted"  // a fault rule has hit it
)

// UsesLegacy is a request in a version that Kafka 4 has removed. Name is the version, such as "Produce v2".
const UsesLegacy Act = "uses_legacy"

// Disconnected is a connection that the broker has closed or refused. Name is the listener, and Detail the reason.
const Disconnected Act = "disconnected"

// The codes of Disconnected.
const (
	OtherFailure   = iota
	InvalidRequest // the broker cannot decode a Kafka request, so a retry fails too
)

// How an advertised address differs from the one at which a client has arrived.
const (
	OtherAddress    = iota
	LoopbackAddress // for a client on another machine
)

// SeriesGap is the pause after which a sign counts from the beginning.
const SeriesGap = 10 * time.Minute

// Sign says that a client has done something, once or in a series.
type Sign struct {
	Act         Act
	Client      Client
	Name        string // see the acts
	Code        int16  `json:",omitempty"`
	Detail      string `json:",omitempty"`
	Count       int    // what healthy clients do counts only once a second
	First, Last Moment
	Newest      Moment // when a connection last did it for its first time
	Altered     bool   `json:",omitempty"` // for Overtaken and Refused: the topic has other settings now
	Near        bool   `json:",omitempty"` // the client is on the machine of who asks
	Open        bool   // one of these connections still exists
}

// Client is who has opened a connection.
type Client struct{ ID, Host, User, Software string }

// Program returns what the instances of a client have in common. Libraries and programs number their ids.
func (c Client) Program() Client {
	c.ID = stem(c.ID)
	return c
}

// stem leaves out numbers, also hexadecimal ones like the parts of a UUID.
func stem(id string) string {
	var b strings.Builder
	for word := range strings.FieldsFuncSeq(id, isSeparator) {
		if strings.Trim(word, "0123456789abcdef") != "" || len(word) < 4 {
			b.WriteString(withoutDigits(word))
		}
	}
	return b.String()
}

func isSeparator(r rune) bool { return r == '-' || r == '_' || r == '.' }

func withoutDigits(s string) string {
	return strings.Map(func(r rune) rune {
		if '0' <= r && r <= '9' {
			return -1
		}
		return r
	}, s)
}
