// Package lineage owns the proof that two logs have the same records. It must not know files, metadata or the network.
//
// A leader epoch is no such proof: after a restore or with an old disk, one epoch can name two histories. So a leader draws a random id
// before its first record, and keeps it while it writes to the log without a break. That is a term. The id names the leader's whole log,
// with all earlier records. A [Lineage] lists the terms of a log, and the rule is:
//
//	Two logs are equal up to the lower of their ends of a term that both have. Nothing else is assumed.
//
// [Compare] applies it for followers, elections, moves between directories and the tier. [Saved] has the rules that keep a lineage true
// through a crash.
package lineage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"math"
	"strings"
)

// ID names a term. 0 is none.
type ID uint64

// firstRandom leaves the lower ids to [Mirrored].
const firstRandom = 1 << 32

// NewID draws an id. `random` returns a number in [0, n).
func NewID(random func(n int64) int64) ID { return ID(firstRandom + random(math.MaxInt64-firstRandom)) }

// Mirrored returns the id for the records that a mirror copies. Kafka has no terms, so it comes from the source's leader epoch.
func Mirrored(epoch int32) ID { return ID(int64(max(epoch, -1)) + 2) }

// Term is an entry of a lineage. It ends where the next one begins.
type Term struct {
	ID    ID
	Epoch int32 // of its batches
	Start int64
	// Recovered means that the term was given to records which other terms have written. Another log can have them under another id.
	Recovered bool
}

// Lineage is a list of terms, by ascending start. It is packed, so that it can be shared, compared and sent as it is.
//
// Deleted records keep their terms. Records from before format 6 or from Kafka have none, and lie below the first. After a truncation, the
// last terms can begin at or above the end of the log; [Lineage.Before] removes them.
type Lineage string

const (
	termBytes = 8 + 4 + 8 + 1
	maxTerms  = 64
)

var errMalformed = errors.New("the lineage is malformed")

// Parse checks a lineage from a file or from another node, and copies it.
func Parse(p []byte) (Lineage, error) {
	if len(p)%termBytes != 0 || len(p) > maxTerms*termBytes {
		return "", errMalformed
	}
	l, before := Lineage(p), int64(-1)
	for t := range l.Terms() {
		if t.ID == 0 || t.Start <= before {
			return "", errMalformed
		}
		before = t.Start
	}
	return l, nil
}

func (t Term) pack() Lineage {
	var p [termBytes]byte
	binary.BigEndian.PutUint64(p[0:], uint64(t.ID))
	binary.BigEndian.PutUint32(p[8:], uint32(t.Epoch))
	binary.BigEndian.PutUint64(p[12:], uint64(t.Start))
	if t.Recovered {
		p[20] = 1
	}
	return Lineage(p[:])
}

func (l Lineage) len() int { return len(l) / termBytes }

func (l Lineage) term(i int) Term {
	p := []byte(l[i*termBytes:][:termBytes])
	return Term{ID(binary.BigEndian.Uint64(p)), int32(binary.BigEndian.Uint32(p[8:])), int64(binary.BigEndian.Uint64(p[12:])), p[20] != 0}
}

// Terms yields the terms, the oldest first.
func (l Lineage) Terms() iter.Seq[Term] {
	return func(yield func(Term) bool) {
		for i := 0; i < l.len() && yield(l.term(i)); i++ {
		}
	}
}

// Last returns the newest term, or the zero Term.
func (l Lineage) Last() Term {
	if l == "" {
		return Term{}
	}
	return l.term(l.len() - 1)
}

// Before returns the terms of the records below an offset.
func (l Lineage) Before(end int64) Lineage {
	for l != "" && l.Last().Start >= end {
		l = l[:len(l)-termBytes]
	}
	return l
}

// At returns the term of an offset, or the zero Term.
func (l Lineage) At(offset int64) Term { return l.Before(offset + 1).Last() }

// startOf returns the start of term i, or MaxInt64 after the last.
func (l Lineage) startOf(i int) int64 {
	if i == l.len() {
		return math.MaxInt64
	}
	return l.term(i).Start
}

// index returns the position of the newest term with an id, or -1.
func (l Lineage) index(id ID) int {
	i := l.len() - 1
	for i >= 0 && l.term(i).ID != id {
		i--
	}
	return i
}

// With gives all offsets from its start on to a term. A lineage that grows too long forgets its older half.
func (l Lineage) With(t Term) Lineage {
	if l = l.Before(t.Start); l.Last().ID == t.ID {
		return l
	}
	if l.len() == maxTerms {
		l = l.Newest(maxTerms / 2)
	}
	return l + t.pack()
}

// Newest returns at most n terms. The first of them takes over the offsets of the older ones, which its id names too.
func (l Lineage) Newest(n int) Lineage {
	drop := l.len() - n
	if drop <= 0 {
		return l
	}
	first := l.term(drop)
	first.Start, first.Recovered = l.term(0).Start, true
	return first.pack() + l[(drop+1)*termBytes:]
}

// MarshalText is String, for JSON.
func (l Lineage) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// UnmarshalText reads what MarshalText has written.
func (l *Lineage) UnmarshalText(text []byte) (err error) {
	var p []byte
	for word := range strings.FieldsSeq(string(text)) {
		var t Term
		word, t.Recovered = strings.CutSuffix(word, "?")
		if _, err := fmt.Sscanf(word, termFormat+"\n", &t.ID, &t.Epoch, &t.Start); err != nil || len(p) == maxTerms*termBytes {
			return errMalformed
		}
		p = append(p, t.pack()...)
	}
	*l, err = Parse(p)
	return err
}

const termFormat = "%x/%d@%d"

// String returns the terms as id/epoch@start. A recovered one ends with a question mark.
func (l Lineage) String() string {
	var words []string
	for t := range l.Terms() {
		word := fmt.Sprintf(termFormat, t.ID, t.Epoch, t.Start)
		if t.Recovered {
			word += "?"
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}
