package buckettest

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"
)

func TestContract(t *testing.T) { Contract(t, new(Mem).View(), 50) }

func TestFailedWritesCanLand(t *testing.T) {
	var m Mem
	var land func()
	early, late := m.View(), m.View()
	early.After(Fail(io.EOF, Put))
	late.Before(func(_ context.Context, c Call) error { land = c.Land; return io.EOF })
	for key, view := range map[string]*Mem{"early": early, "late": late} {
		if view.Put(t.Context(), key, strings.NewReader("x"), 1) == nil {
			t.Errorf("%s has not failed", key)
		}
	}
	before := m.Keys("")
	if land(); !slices.Equal(before, []string{"early"}) || len(m.Keys("")) != 2 {
		t.Errorf("the store has %q, and then %q", before, m.Keys(""))
	}
}
