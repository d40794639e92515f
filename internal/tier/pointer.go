package tier

import "blumfeld/internal/lineage"

// Pointer is what the metadata knows about the tier of a partition. It is enough to lead while the bucket is down.
type Pointer struct {
	Stamp Stamp // of the manifest; zero if there is none yet
	// Off means that the user has switched the tier off. Then Stamp has no manifest, and all objects below it are garbage.
	Off bool
	// Start is the first offset of the partition. It moves without the bucket, so it can be above the manifest's start, and above End.
	Start int64
	// Adopted means that the manifest is newer than the metadata was. Then a replica can have other records from Fork on, in the same leader epoch.
	Adopted bool
	Fork    int64
	// Borrowed means that the manifest belongs to another owner, and can have records beyond End that are not ours.
	Borrowed bool
	Cold     Cold
	Summary
}

// Cold says that no record below End has a timestamp above Time. It follows the local start, so that a lookup of a recent time needs no bucket.
type Cold struct{ End, Time int64 }

// TimeBelow returns a time that no uploaded record below an offset exceeds.
func (p Pointer) TimeBelow(offset int64) int64 {
	switch {
	case offset <= p.Start:
		return -1
	case offset <= p.Cold.End:
		return p.Cold.Time
	}
	return p.Time
}

// Summary describes a manifest. All times are in ms since 1970.
type Summary struct {
	Span
	First                 Span // the oldest entry, which retention drops next
	FirstEpoch, LastEpoch int32
	LastCRC               uint32          // of the last batch
	Complete              int64           // the bucket has all records that were stable at this time; 0: unknown
	Lineage               lineage.Lineage // the newest terms
}

// Span is a run of batches.
type Span struct {
	Base  int64 `json:"base"`
	End   int64 `json:"end"` // one past the last offset
	Bytes int64 `json:"bytes"`
	Time  int64 `json:"time"` // the largest timestamp; for an object without any, the time of its upload
}

// Live reports whether the pointer has a manifest.
func (p Pointer) Live() bool { return !p.Off && p.Stamp != Stamp{} }

// HasRecords reports whether a consumer can get anything from the bucket.
func (p Pointer) HasRecords() bool { return p.Live() && p.Start < p.End }

// Next returns the first offset that is neither uploaded nor deleted.
func (p Pointer) Next() int64 { return max(p.Start, p.End) }

// To returns the pointer after a move to a manifest.
func (p Pointer) To(m *Manifest) Pointer {
	return Pointer{Stamp: m.Stamp, Start: max(p.Start, m.Start), Cold: p.Cold, Summary: m.summary()}
}

// Adopt is To for a manifest of which the metadata has not known.
func (p Pointer) Adopt(m *Manifest) Pointer {
	next := p.To(m)
	next.Adopted, next.Fork = true, min(p.Next(), next.End)
	next.Cold = Cold{}
	return next
}
