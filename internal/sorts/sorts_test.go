package sorts

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSameOrderAsSlices(t *testing.T) {
	type item struct{ key, place int }
	byKey := func(a, b item) int { return a.key - b.key }
	random := rand.New(rand.NewPCG(1, 2))
	for n := range 200 {
		items := make([]item, n)
		for i := range items {
			items[i] = item{random.IntN(20), i}
		}
		if got, want := Collect(slices.Values(items), byKey), slices.SortedFunc(slices.Values(items), byKey); !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
		want := slices.SortedStableFunc(slices.Values(items), byKey)
		if StableBy(items, byKey); !slices.Equal(items, want) {
			t.Fatalf("stable: got %v, want %v", items, want)
		}
	}
}
