package lineage

// Log is what a comparison needs of a log, or of the uploaded part of one.
type Log struct {
	Lineage Lineage
	End     int64
}

// EndOf returns the offset up to which the log has the history of a term. That is 0 if it lacks the term.
func (l Log) EndOf(id ID) int64 {
	terms := l.Lineage.Before(l.End)
	if i := terms.index(id); i >= 0 {
		return min(terms.startOf(i+1), l.End)
	}
	return 0
}

// Relation says what follows the offset up to which two logs agree.
type Relation uint8

const (
	// Prefix means that one of the logs ends there.
	Prefix Relation = iota
	// Forked means that different terms have written the next record.
	Forked
	// Unknown means that a recovered term has the next record. Only the batches can show whether they differ.
	Unknown
	// NoTerms means that the logs share no term, and that one of them has records without any. Only their leader epochs are left.
	NoTerms
)

// Compare returns the offset below which two logs are known to have the same records.
func Compare(a, b Log) (agreed int64, next Relation) {
	for t := range a.Lineage.Terms() {
		agreed = max(agreed, min(a.EndOf(t.ID), b.EndOf(t.ID)))
	}
	switch x, y := a.Lineage.At(agreed), b.Lineage.At(agreed); {
	case agreed == min(a.End, b.End):
		return agreed, Prefix
	case x.ID == 0 || y.ID == 0:
		return agreed, NoTerms
	case x.Recovered || y.Recovered:
		return agreed, Unknown
	}
	return agreed, Forked
}

// Adopt returns the lineage of a log whose records below an offset have turned out to be those of another log.
func (l Log) Adopt(other Lineage, below int64) Lineage {
	next := other.Before(below)
	if below >= l.End {
		return next
	}
	// With must not forget the terms that were just adopted.
	for t := range l.Lineage.Before(l.End).Newest(maxTerms/2 - 1).Terms() {
		t.Start = max(t.Start, below)
		next = next.With(t)
	}
	return next
}
