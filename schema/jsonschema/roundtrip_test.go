package jsonschema

import (
	"errors"
	"math/rand/v2"
	"testing"

	"blumfeld/schema/codec"
)

// oddJSON returns compact JSON with spellings that a parser and a printer would change.
func oddJSON(g *rand.Rand, depth int) string {
	texts := []string{`""`, `"a b"`, `"\u00e9"`, `"é<"`, `"\/\b"`, `"\ud83d"`, `"\uD83D\uDE00"`, "\"\u2028\x7f\""}
	others := []string{"null", "true", "-0", "1.50", "1E+2", "18446744073709551617", "[]", "{}"}
	text := func() string { return texts[g.IntN(len(texts))] }
	switch g.IntN(2 + min(depth, 2)) {
	case 0:
		return text()
	case 1:
		return others[g.IntN(len(others))]
	case 2:
		return "[" + oddJSON(g, depth-1) + "," + oddJSON(g, depth-1) + "]"
	}
	return "{" + text() + ":" + oddJSON(g, depth-1) + "," + text() + ":" + oddJSON(g, depth-1) + "}"
}

func TestRandomValuesComeBack(t *testing.T) {
	s, err := Parse("{}", nil)
	if err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(1000) {
		value, o := oddJSON(rand.New(rand.NewPCG(seed, 0)), 5), codec.Output{Limit: 1 << 20}
		err := s.Decode(&o, codec.Framed{Data: []byte(value)})
		if _, again, failed := s.Encode(o.JSON, ""); err != nil || string(again) != value {
			t.Fatalf("seed %d: %s comes back as %s, %v", seed, value, again, errors.Join(err, failed))
		}
	}
}
