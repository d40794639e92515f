package lineage

import (
	"strings"
	"testing"
)

func of(t *testing.T, text string) (l Lineage) {
	t.Helper()
	if err := l.UnmarshalText([]byte(text)); err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	return l
}

func TestCompare(t *testing.T) {
	for name, c := range map[string]struct {
		a      string
		aEnd   int64
		b      string
		bEnd   int64
		agreed int64
		next   Relation
	}{
		"a follower that is behind":    {"a/1@0", 3, "a/1@0 b/2@5", 9, 3, Prefix},
		"an empty log":                 {"", 0, "a/1@0", 9, 0, Prefix},
		"the end of a former leader":   {"a/1@0", 7, "a/1@0 b/2@5", 9, 5, Forked},
		"one epoch with two histories": {"a/1@0 b/2@5", 9, "a/1@0 c/2@5", 9, 5, Forked},
		"nothing in common":            {"a/1@0", 4, "b/1@0", 4, 0, Forked},
		"a term that was truncated":    {"a/1@0 b/2@5", 4, "c/1@0? b/2@5", 9, 0, Unknown},
		"a recovered end":              {"a/1@0 f/2@5?", 9, "a/1@0 b/2@5", 9, 5, Unknown},
		"a term names all before it":   {"f/1@0? b/2@5", 7, "a/1@0 b/2@5", 9, 7, Prefix},
		"a log of format 5":            {"", 4, "b/2@5", 9, 0, NoTerms},
		"and after its first term":     {"b/2@5", 6, "b/2@5", 9, 6, Prefix},
	} {
		a, b := Log{of(t, c.a), c.aEnd}, Log{of(t, c.b), c.bEnd}
		for range 2 {
			if agreed, next := Compare(a, b); agreed != c.agreed || next != c.next {
				t.Errorf("%s: %d, %d; want %d, %d", name, agreed, next, c.agreed, c.next)
			}
			a, b = b, a
		}
	}
}

func TestRecover(t *testing.T) {
	for name, c := range map[string]struct {
		saved    string
		open     bool
		runs     []Run
		want     string
		mustSave bool
	}{
		"the open term goes on":       {"a/1@0", true, []Run{{1, 0, 9}}, "a/1@0", false},
		"a closed one does not":       {"a/1@0", false, []Run{{1, 0, 9}}, "a/1@0 f/1@2?", false},
		"nor a recovered one":         {"a/1@0?", true, []Run{{1, 0, 9}}, "a/1@0? f/1@2?", false},
		"a term that was not saved":   {"a/1@0", true, []Run{{1, 0, 5}, {2, 5, 9}}, "a/1@0 f/2@5?", false},
		"it can have begun in a gap":  {"a/1@0", true, []Run{{1, 0, 4}, {2, 6, 9}}, "a/1@0 f/2@4?", false},
		"a saved one begins in a gap": {"a/1@0 b/2@5", true, []Run{{1, 0, 4}, {2, 6, 9}}, "a/1@0 b/2@5", false},
		"truncated records are back":  {"a/1@0 b/2@5", true, []Run{{1, 0, 7}, {2, 7, 9}}, "a/1@0 f/1@5? 10/2@7?", true},
		"records of format 5":         {"b/2@5", true, []Run{{1, 0, 5}, {2, 5, 9}}, "b/2@5", false},
	} {
		id := ID(0xe)
		got, mustSave := Saved{of(t, c.saved), c.open}.Recover(2, 9, c.runs, func() ID { id++; return id })
		if got.Lineage.String() != c.want || mustSave != c.mustSave {
			t.Errorf("%s: %v, %v; want %s, %v", name, got.Lineage, mustSave, c.want, c.mustSave)
		}
	}
}

func TestNeedsSync(t *testing.T) {
	for name, c := range map[string]struct {
		saved, next     string
		open, truncated bool
		want            bool
	}{
		"a failover":                         {"a/1@0", "a/1@0 b/2@5", true, true, false},
		"a restart in the same epoch":        {"a/1@0", "a/1@0 b/1@5", false, false, false},
		"recovered records get their term":   {"a/1@0 f/2@3?", "a/1@0 b/2@3", true, true, false},
		"an open term has the same epoch":    {"a/1@0", "a/1@0 b/1@5", true, false, true},
		"truncated records have it":          {"a/1@0", "a/1@0 b/1@5", false, true, true},
		"a saved term is given up":           {"a/1@0 b/1@5", "a/1@0", true, true, true},
		"recovered records were truncated":   {"a/1@0 f/2@5?", "a/1@0 b/2@5", true, true, true},
		"records of format 5 were truncated": {"", "b/2@5", false, true, true},
	} {
		if got := (Saved{of(t, c.saved), c.open}).NeedsSync(of(t, c.next), Tail{End: 5, Truncated: c.truncated}); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// A lineage stays short. It still agrees with recent logs, takes no older one for a fork, and lets a comparison of batches advance.
func TestLongLineage(t *testing.T) {
	logs, recovered := []Log{{}}, Log{}
	for i := range int64(5 * maxTerms) {
		now := Log{logs[i].Lineage.With(Term{ID: ID(i + 1), Epoch: int32(i), Start: i}), i + 1}
		recovered = Log{recovered.Lineage.With(Term{ID(i + 1000), int32(i), i, true}), i + 1}
		if _, err := Parse([]byte(now.Lineage)); err != nil {
			t.Fatal(err)
		}
		for _, old := range logs[max(i-maxTerms, 0):] {
			if _, next := Compare(old, now); next != Prefix && (next != Unknown || now.End-old.End <= maxTerms/2) {
				t.Fatalf("the logs with %d and %d terms have the relation %d", old.End, now.End, next)
			}
		}
		if agreed, _ := Compare(Log{recovered.Adopt(now.Lineage, i/2), now.End}, now); agreed != i/2 {
			t.Fatalf("with %d terms, %d equal offsets give %d", now.End, i/2, agreed)
		}
		logs = append(logs, now)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(Lineage("").With(Term{1, 2, 3, true}).With(Term{2, -1, 4, false})), int64(9))
	f.Add([]byte(strings.Repeat("\xff", termBytes)), int64(0))
	f.Fuzz(func(t *testing.T, p []byte, end int64) {
		l, err := Parse(p)
		if err != nil || end < 0 {
			return
		}
		if got := of(t, l.String()); got.String() != l.String() {
			t.Errorf("%v is read as %v", l, got)
		}
		if agreed, _ := Compare(Log{l, end}, Log{l, end}); agreed != end && l.Before(end) != "" {
			t.Errorf("%v agrees with itself up to %d of %d", l, agreed, end)
		}
	})
}
