package queuestatus

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"blumfeld/internal/queue"
)

const (
	// MaxShown limits the blockers that tools list for a group, and so the keys that a broker reads for one Report.
	MaxShown = 10
	// MaxKeyBytes limits the part of a key that is reported.
	MaxKeyBytes = 100
)

// Report is a broker's response to rpc.DescribeQueue.
type Report struct {
	Partitions []Assessment // those that the broker leads and has loaded
	Blockers   []Blocker    // see TopBlockers
	// LeaseExpired means that the broker may have lost its partitions. A missing one may then be loaded elsewhere.
	LeaseExpired bool
}

// Blocker is a record that blocks its key.
type Blocker struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	queue.Blocker
	Stuck bool `json:"stuck"`
	// Key is nil if the caller may not read the topic, or if the record is not on the leader's disk.
	Key *Key `json:"key"`
}

// Age returns the time since the first delivery, or "" if there was none.
func (b Blocker) Age() string {
	if b.AgeMs == 0 && b.State != queue.InFlight {
		return ""
	}
	return Duration(b.AgeMs)
}

// Wait returns the time until the record becomes ready, or "" if it is not waiting.
func (b Blocker) Wait() string {
	if b.State != queue.Waiting {
		return ""
	}
	return Duration(b.WaitMs)
}

// TopBlockers returns the blockers that deserve the most attention, without their keys.
func TopBlockers(partitions []queue.Status) []Blocker {
	var all []Blocker
	for _, s := range partitions {
		for _, b := range s.Blockers {
			all = append(all, Blocker{Topic: s.Topic, Partition: s.Partition, Blocker: b, Stuck: IsStuck(b)})
		}
	}
	return top(all)
}

// top returns the first MaxShown blockers: stuck ones first, and then those that block the most records.
func top(all []Blocker) []Blocker {
	slices.SortFunc(all, func(a, b Blocker) int {
		if a.Stuck != b.Stuck {
			if a.Stuck {
				return -1
			}
			return 1
		}
		return cmp.Or(cmp.Compare(b.Blocked, a.Blocked), strings.Compare(a.Topic, b.Topic),
			cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	})
	return all[:min(len(all), MaxShown)]
}

// Key holds up to MaxKeyBytes of a record's key: in Text if they are valid UTF-8, and otherwise in Binary.
type Key struct {
	Text   *string `json:"text,omitempty"`
	Binary []byte  `json:"base64,omitempty"`
	Size   int     `json:"size"` // of the whole key
}

// NewKey copies the beginning of a key.
func NewKey(key []byte) *Key {
	n := min(len(key), MaxKeyBytes)
	if !utf8.Valid(key) {
		return &Key{Binary: slices.Clone(key[:n]), Size: len(key)}
	}
	for n < len(key) && !utf8.RuneStart(key[n]) {
		n--
	}
	return &Key{Text: new(string(key[:n])), Size: len(key)}
}

// String returns the key in quotes, on one line and without control characters. An ellipsis follows a truncated key.
func (k *Key) String() string {
	prefix := string(k.Binary)
	if k.Text != nil {
		prefix = *k.Text
	}
	quoted := strconv.Quote(prefix)
	if len(prefix) < k.Size {
		return quoted + "…"
	}
	return quoted
}
