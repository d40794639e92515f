package redrive

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unique"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Position identifies a record.
type Position struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// ParsePosition reads TOPIC:PARTITION:OFFSET.
func ParsePosition(text string) (Position, error) {
	topic, rest, _ := strings.Cut(text, ":")
	partition, offset, _ := strings.Cut(rest, ":")
	return newPosition(topic, partition, offset)
}

func newPosition(topic, partitionText, offsetText string) (Position, error) {
	const maxTopicLength = 249
	if topic == "" || len(topic) > maxTopicLength {
		return Position{}, errors.New("invalid topic name")
	}
	partition, err := strconv.ParseUint(partitionText, 10, 31)
	if err != nil {
		return Position{}, errors.New("invalid partition")
	}
	offset, err := strconv.ParseUint(offsetText, 10, 63)
	if err != nil {
		return Position{}, errors.New("invalid offset")
	}
	return Position{unique.Make(topic).Value(), int32(partition), int64(offset)}, nil
}

func (p Position) String() string { return fmt.Sprintf("%s:%d:%d", p.Topic, p.Partition, p.Offset) }

// Compare orders positions by topic, partition and offset.
func (p Position) Compare(other Position) int {
	return cmp.Or(
		strings.Compare(p.Topic, other.Topic),
		cmp.Compare(p.Partition, other.Partition),
		cmp.Compare(p.Offset, other.Offset))
}

// Obstacle is a reason not to resend a record.
type Obstacle string

// The user can accept these obstacles.
const (
	Resent     Obstacle = "resent"     // an earlier redrive has sent the record
	Superseded Obstacle = "superseded" // the topic is compacted, and the record would replace a newer value
	CopyOnly   Obstacle = "copy-only"  // the original is gone, but the letter has its key and value
	Unverified Obstacle = "unverified" // the letter has no copy, and that or its time is suspicious
)

// These obstacles are final.
const (
	Gone        Obstacle = "gone"        // the original is gone, and the letter has no copy
	Uncommitted Obstacle = "uncommitted" // the original is transactional, and read_committed consumers cannot see it
	Foreign     Obstacle = "foreign"     // the group does not consume the partition
	Unknown     Obstacle = "unknown"     // the partition could not be read
)

// Acceptable returns the obstacles that the user can accept.
func Acceptable() []Obstacle { return []Obstacle{Resent, Superseded, CopyOnly, Unverified} }

// Letter is a dead letter without its key and value.
type Letter struct {
	Source     Position // of the record that failed
	At         Position // of the letter itself
	Time       time.Time
	Deliveries int // -1 if unknown
	Reason     string

	// Inspect sets the remaining exported fields.
	Obstacles []Obstacle
	Overtaken bool // the partition has a later record with the same key

	inLog   bool    // the record is the original; otherwise it is the letter's copy, if there is one
	content content // of the record
}

// Sendable reports whether all obstacles are among the accepted ones.
func (l *Letter) Sendable(accepted []Obstacle) bool {
	return !slices.ContainsFunc(l.Obstacles, func(o Obstacle) bool { return !slices.Contains(accepted, o) })
}

// Has reports whether the letter has an obstacle.
func (l *Letter) Has(o Obstacle) bool { return slices.Contains(l.Obstacles, o) }

func (l *Letter) add(o Obstacle) {
	if !l.Has(o) {
		l.Obstacles = append(l.Obstacles, o)
	}
}

// hasRecord is false for a letter without a copy, unless its original has been found. Such a letter looks like the copy
// of a record with a null key and value, but must never be sent as one.
func (l *Letter) hasRecord() bool { return l.inLog || l.content != content{} }

// hash identifies a key or a value. The zero value stands for null.
type hash [2]uint64

func hashOf(data []byte) hash {
	if data == nil {
		return hash{}
	}
	sum := sha256.Sum256(data)
	return hash{binary.BigEndian.Uint64(sum[:]), binary.BigEndian.Uint64(sum[8:])}
}

type content struct{ key, value hash }

func contentOf(r *kgo.Record) content { return content{hashOf(r.Key), hashOf(r.Value)} }

// parseLetter reads a record of the dead letter topic that names the group.
func parseLetter(r *kgo.Record) (*Letter, error) {
	if r.Attrs.IsTransactional() {
		return nil, errors.New("brokers do not write dead letters in transactions")
	}
	field := func(name string) string { return string(lastHeader(r, "__dlq.errors."+name)) }
	source, err := newPosition(field("topic"), field("partition"), field("offset"))
	if err != nil {
		return nil, err
	}
	deliveries, err := strconv.Atoi(field("delivery.count"))
	if err != nil { // the header is optional
		deliveries = -1
	}
	return &Letter{
		Source:     source,
		At:         Position{r.Topic, r.Partition, r.Offset},
		Time:       r.Timestamp,
		Deliveries: deliveries,
		Reason:     unique.Make(fmt.Sprintf("%.100s", field("message"))).Value(),
		content:    contentOf(r),
	}, nil
}

func lastHeader(r *kgo.Record, name string) []byte {
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == name {
			return h.Value
		}
	}
	return nil
}
