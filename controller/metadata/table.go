package metadata

import (
	"iter"
	"maps"
	"strings"

	"blumfeld/controller/store"
)

// Table has the decoded values of all keys with one prefix, by the rest of their keys. It never changes. The nil Table is empty.
//
// The tables have what belongs to security. Older programs would ignore their keys, so they are written only from Format4 on.
type Table[T any] struct {
	rows  map[string]row[T]
	owner *imageEdit // only this edit may modify the table; nil when it has finished
}

type row[T any] struct {
	value T
	rev   int64
}

// Get returns a row and its revision in the store. The revision is 0 if there is no such row.
func (t *Table[T]) Get(name string) (value T, rev int64) {
	if t == nil {
		return value, 0
	}
	r := t.rows[name]
	return r.value, r.rev
}

// Len returns the number of rows.
func (t *Table[T]) Len() int {
	if t == nil {
		return 0
	}
	return len(t.rows)
}

// All iterates over the rows in no particular order.
func (t *Table[T]) All() iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		if t == nil {
			return
		}
		for name, r := range t.rows {
			if !yield(name, r.value) {
				return
			}
		}
	}
}

// applyTo applies an event to a table of the next Image. If `decode` fails, the row gets the value that it returns with the error: this value
// must grant nothing, and an administrator can replace or delete the row.
func applyTo[T any](e *imageEdit, table **Table[T], prefix string, ev store.Event, decode func(name string, value []byte) (T, error)) error {
	t := *table
	if t == nil || t.owner != e {
		own := &Table[T]{rows: make(map[string]row[T], t.Len()+1), owner: e}
		if t != nil {
			maps.Copy(own.rows, t.rows)
		}
		e.finishing = append(e.finishing, func() { own.owner = nil })
		t, *table = own, own
	}
	name := strings.TrimPrefix(ev.Key, prefix)
	if ev.Deleted {
		delete(t.rows, name)
		return nil
	}
	value, err := decode(name, ev.Value)
	t.rows[name] = row[T]{value, ev.ModRevision}
	return err
}

func keyOnly(string, []byte) (struct{}, error) { return struct{}{}, nil }
