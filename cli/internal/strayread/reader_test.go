package strayread

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/internal/kafka/rpc"
	"blumfeld/protocol/batch"
)

// pages serves a page for each word: "." is a plain record, "a" one in a transaction of producer a, "a+" and "a-" its markers, "#" damage.
func pages(text string) func(rpc.StrayQuery) (rpc.StrayPage, []byte, error) {
	words := strings.Fields(text)
	return func(q rpc.StrayQuery) (rpc.StrayPage, []byte, error) {
		at := q.At.Byte
		word, page := words[at], rpc.StrayPage{Next: rpc.StrayPosition{Byte: at + 1}, Last: int(at) == len(words)-1}
		if word == "#" {
			page.Skipped = 70
			return page, nil, nil
		}
		b, record := batch.NewBuilder(), batch.Record{}
		b.BaseOffset, b.ProducerID, b.Transactional, b.Control = at, int64(word[0]), word != ".", len(word) > 1
		if b.Control {
			record.Key = []byte{0, 0, 0, byte(strings.Count(word, "+"))}
		} else {
			b.Codec = batch.Codec(at % 5)
		}
		return page, b.Add(record).Build(), nil
	}
}

func TestTransactions(t *testing.T) {
	for _, c := range []struct {
		stray    string
		withOpen bool
		want     string
	}{
		{". . . . .", false, "[0 1 2 3 4] aborted 0 open 0 skipped 0"},
		{"a b . b- a a+ b b+", false, "[0 2 4 6] aborted 1 open 0 skipped 0"},
		{"a+ a a- a .", false, "[4] aborted 1 open 1 skipped 0"},
		{"a+ a a- a .", true, "[3 4] aborted 1 open 1 skipped 0"},
		{"a # a a+ #", false, "[2] aborted 0 open 1 skipped 140"},
		{"a a a a a a a a a a a+", false, "[0 1 2 3 4 5 6 7] aborted 0 open 0 skipped 0"},
	} {
		r := Reader{Ask: pages(c.stray), Query: rpc.StrayQuery{Until: 8}, WithOpen: c.withOpen}
		var offsets []int64
		err := r.Each(func(r *kgo.Record) error { offsets = append(offsets, r.Offset); return nil })
		if got := fmt.Sprint(offsets, " aborted ", r.Aborted, " open ", r.Open, " skipped ", r.Skipped); got != c.want || err != nil {
			t.Errorf("%s: got %s, error %v; want %s", c.stray, got, err, c.want)
		}
	}
}
