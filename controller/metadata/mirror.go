package metadata

import (
	"bytes"
	"math"
	"slices"
	"strings"

	"blumfeld/controller/store"
)

// Mirrors are stored from Format5 on. Package mirror decodes the values of these keys.
const (
	mirrorsPrefix      = Prefix + "mirrors/"
	mirrorLoginsPrefix = Prefix + "mirror-logins/"
)

// Mirrors returns the settings of the mirrors, by name.
func (i *Image) Mirrors() *Table[[]byte] { return i.mirrors }

// MirrorLogins returns the credentials of the mirrors, by name. They belong in no answer, trace or backup.
func (i *Image) MirrorLogins() *Table[[]byte] { return i.mirrorLogins }

// MirrorKey returns the key of a mirror's settings.
func MirrorKey(name string) string { return mirrorsPrefix + name }

// MirrorLoginKey returns the key of a mirror's credentials.
func MirrorLoginKey(name string) string { return mirrorLoginsPrefix + name }

func isMirrorLogin(kv store.KV) bool { return strings.HasPrefix(kv.Key, mirrorLoginsPrefix) }

func undecoded(_ string, value []byte) ([]byte, error) { return bytes.Clone(value), nil }

// CopyPhase says how far a partition has moved in from another cluster.
type CopyPhase int32

// The phases, in their order. Only a resync leads back.
const (
	Copying  CopyPhase = iota // the leader appends the source's batches, with their leader epochs
	Sealing                   // the leader has begun its own epoch, and ends open transactions
	Promoted                  // clients can write
)

// Copy is the part of a partition's state that belongs to a mirror. It is in the same key as the leader, so one condition covers both. It is
// never changed in place. Its methods accept nil.
type Copy struct {
	Mirror string
	Phase  CopyPhase
	OwnID  bool   // the source had no topic id
	Stop   string // why the source cannot be continued; see mirror.Stop
	// Uncleared has the replicas that can have another log under this topic id. They neither lead nor follow until they have set it aside.
	Uncleared []int32
	// A log that reaches FreshEnd lacks no tombstone or marker that the source had at FreshAt, in Unix milliseconds.
	FreshAt, FreshEnd int64
	// The source has deleted all records below SourceStart, and its compaction has reached SourceCleaned. It has run after SourceCleanedAt,
	// in Unix milliseconds.
	SourceStart, SourceCleaned, SourceCleanedAt int64
	// A user has chosen settings that remove more than the source's do.
	OwnRetention, OwnCompaction bool
	FirstPass                   bool  // the copy has never reached the source's end
	Expired                     int64 // the offsets that the source's retention has removed ahead of the first pass
	// The times of the first and the last phase, in Unix milliseconds. Began is never 0, and differs from that of the copy before a resync.
	Began, PromotedAt int64

	// These fields are set from Sealing on.
	Epoch     int32 // the first leader epoch of this cluster in the log
	Cut       int64 // the end of the copied offsets; until Promoted only as the promoter saw it
	SourceEnd int64 // the last known end of the source, or -1
	Forced    bool
	Aborts    int32        // transactions that were open at the cut
	Aborted   []AbortedTxn // the first of them
}

// AbortedTxn is a transaction that a promotion has aborted.
type AbortedTxn struct{ ProducerID, FirstOffset int64 }

// Foreign reports whether the log has only the source's leader epochs.
func (c *Copy) Foreign() bool { return c != nil && c.Phase == Copying }

// ReadOnly reports whether clients must not write.
func (c *Copy) ReadOnly() bool { return c != nil && c.Phase != Promoted }

// Removable returns the offsets below which retention and compaction may remove records, and the last delete horizon that has passed.
func (c *Copy) Removable() (retention, compaction, horizon int64) {
	retention, compaction, horizon = math.MaxInt64, math.MaxInt64, math.MaxInt64
	if c.Foreign() && !c.OwnRetention {
		retention = c.SourceStart
	}
	if c.Foreign() && !c.OwnCompaction {
		compaction, horizon = c.SourceCleaned, c.SourceCleanedAt
	}
	return retention, compaction, horizon
}

// Awaits reports whether a replica is in Uncleared.
func (c *Copy) Awaits(replica int32) bool { return c != nil && slices.Contains(c.Uncleared, replica) }

// Mirrored reports whether a partition of the topic is read-only.
func (t *Topic) Mirrored() bool {
	return slices.ContainsFunc(t.Partitions, func(p PartitionState) bool { return p.Copy.ReadOnly() })
}

func (c *Copy) equal(d *Copy) bool {
	return c == d || c != nil && d != nil && bytes.Equal(c.encode(), d.encode())
}

func (c *Copy) encode() []byte {
	v := appendString(nil, 1, c.Mirror)
	v = appendInt(v, 2, int64(c.Phase))
	v = appendBool(v, 3, c.OwnID)
	v = appendString(v, 4, c.Stop)
	v = appendSomeInts(v, 5, c.Uncleared)
	v = appendInt(v, 6, c.FreshAt)
	v = appendInt(v, 7, c.FreshEnd)
	v = appendInt(v, 8, int64(c.Epoch))
	v = appendInt(v, 9, c.Cut)
	v = appendInt(v, 10, c.SourceEnd)
	v = appendBool(v, 11, c.Forced)
	v = appendInt(v, 12, int64(c.Aborts))
	v = appendInt(appendInt(v, 20, c.Began), 21, c.PromotedAt)
	// An older version drops these when it writes the partition. Without them, a copy removes less and stops earlier.
	v = appendInt(appendInt(appendInt(v, 14, c.SourceStart), 15, c.SourceCleaned), 22, c.SourceCleanedAt)
	v = appendBool(appendBool(v, 16, c.OwnRetention), 17, c.OwnCompaction)
	v = appendInt(appendBool(v, 18, c.FirstPass), 19, c.Expired)
	for _, t := range c.Aborted {
		v = appendBytes(v, 13, appendInt(appendInt(nil, 1, t.ProducerID), 2, t.FirstOffset))
	}
	return v
}

func decodeCopy(value []byte) (*Copy, error) {
	c := new(Copy)
	return c, decode(value, into{
		1: &c.Mirror, 2: small(&c.Phase), 3: &c.OwnID, 4: &c.Stop, 5: &c.Uncleared, 6: &c.FreshAt, 7: &c.FreshEnd,
		8: &c.Epoch, 9: &c.Cut, 10: &c.SourceEnd, 11: &c.Forced, 12: &c.Aborts, 20: &c.Began, 21: &c.PromotedAt,
		14: &c.SourceStart, 15: &c.SourceCleaned, 22: &c.SourceCleanedAt,
		16: &c.OwnRetention, 17: &c.OwnCompaction, 18: &c.FirstPass, 19: &c.Expired,
		13: each(&c.Aborted, func(t *AbortedTxn) into { return into{1: &t.ProducerID, 2: &t.FirstOffset} }),
	})
}
