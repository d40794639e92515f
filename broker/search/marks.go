package search

import (
	"cmp"
	"slices"
)

// Marker finds the matches inside of a result, so that a page can mark them.
type Marker struct{ matcher }

// maxMarks is the maximum number of matches that a Marker finds in one key or value.
const maxMarks = 20

// NewMarker returns a Marker for the results of a query.
func NewMarker(q Query) (*Marker, error) {
	p, err := compile(&q)
	if err != nil {
		return nil, err
	}
	return &Marker{matcher{pattern: p, pause: func() error { return nil }}}, nil
}

// Key returns the matches in the key of a result: for each match, the positions of its first byte and of the byte after it.
func (m *Marker) Key(e Excerpt) [][2]int {
	if m.skips(Keys, e) {
		return nil
	}
	return m.marks(e.Bytes)
}

// skips reports whether a part of a record gets no marks, because the query does not search this part, or because the regular expression is
// too large. A large expression would need minutes for 1000 results.
func (m *Marker) skips(part Parts, e Excerpt) bool {
	return m.all || m.in&part == 0 || m.re != nil && len(e.Bytes) > m.step
}

// Value returns the matches in the value of a result, like Key. If the query has a JSON field, the match is the whole content of this field.
// Value finds the field only if the excerpt has the beginning of the record value.
func (m *Marker) Value(e Excerpt) (list [][2]int) {
	switch {
	case m.skips(Values, e):
		return nil
	case m.where != nil:
		return m.fields(e.Bytes)
	case m.field == "":
		return m.marks(e.Bytes)
	}
	return appendFields(nil, e.Bytes, m.field, func(value []byte) bool { return m.findIn(fieldText(value)) >= 0 })
}

// fields returns the fields for which a comparison of the condition holds.
func (m *Marker) fields(doc []byte) (list [][2]int) {
	var all [][2]int
	var visit func(*condition)
	visit = func(c *condition) {
		for _, part := range c.parts {
			visit(part)
		}
		if c.parts == nil {
			all = appendFields(all, doc, c.field, func(value []byte) bool { return c.accepts(value) != (c.op == "!=") })
		}
	}
	visit(m.where)
	slices.SortFunc(all, func(a, b [2]int) int { return cmp.Compare(a[0], b[0]) })
	for _, at := range all {
		if len(list) == 0 || at[0] >= list[len(list)-1][1] { // one field can be in several comparisons, or inside another field
			list = append(list, at)
		}
	}
	return list
}

// appendFields appends the positions of the matching values of a field, without their quotes.
func appendFields(list [][2]int, doc []byte, field string, matches func(value []byte) bool) [][2]int {
	eachField(doc, field, func(start, end int) (more bool) {
		if len(list) < maxMarks && matches(doc[start:end]) {
			if doc[start] == '"' {
				start, end = start+1, end-1
			}
			list = append(list, [2]int{start, end})
		}
		return len(list) < maxMarks
	})
	return list
}

func (m *Marker) marks(part []byte) (list [][2]int) {
	if m.re != nil {
		for _, at := range m.re.FindAllIndex(part, maxMarks) {
			if at[0] < at[1] {
				list = append(list, [2]int{at[0], at[1]})
			}
		}
		return list
	}
	size := len(m.text.text)
	if size == 0 || m.whole && len(part) != size {
		return nil
	}
	for at := 0; len(list) < maxMarks; {
		n := m.text.index(part[at:], &m.fold)
		if n < 0 {
			break
		}
		list = append(list, [2]int{at + n, at + n + size})
		at += n + size
	}
	return list
}
