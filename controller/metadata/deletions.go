package metadata

import (
	"cmp"
	"maps"
	"slices"

	"blumfeld/controller/store"
)

// That the metadata lacks a topic proves nothing, because the metadata can be old. So the deletion by a user leaves a key. It is always
// safe to forget one: the topic's logs on a returning broker then become strays.
const deletionsPrefix = Prefix + "deleted/"

// KeptDeletions is the number of newest deletions that the metadata keeps at least.
const KeptDeletions = 5000

// DeletionKey returns the key that records the deletion of a topic.
func DeletionKey(id [16]byte) string { return deletionsPrefix + FormatID(id) }

// Deletions returns the recorded deletions. Images share the table until it changes.
func (i *Image) Deletions() *Table[struct{}] { return i.deletions }

// WasDeleted reports whether a user is known to have deleted the topic with this id. A mirror or an import can bring an id back.
func (i *Image) WasDeleted(id [16]byte) bool {
	_, rev := i.deletions.Get(FormatID(id))
	_, exists := i.TopicByID(id)
	return rev != 0 && !exists
}

// ForgetDeletions returns the write for metadata that has lost changes, in which any id can have come back.
func ForgetDeletions() store.Op { return store.DeletePrefix(deletionsPrefix) }

// ForgetOldDeletions returns the writes that leave KeptDeletions, once they are worth a transaction.
func (i *Image) ForgetOldDeletions() (ops []store.Op) {
	surplus := i.deletions.Len() - KeptDeletions
	if surplus < 100 {
		return nil
	}
	rows := i.deletions.rows
	ids := slices.SortedFunc(maps.Keys(rows), func(a, b string) int { return cmp.Or(cmp.Compare(rows[a].rev, rows[b].rev), cmp.Compare(a, b)) })
	for _, id := range ids[:surplus] {
		ops = append(ops, store.Delete(deletionsPrefix+id))
	}
	return ops
}
