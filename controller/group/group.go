package group

import (
	"hash/maphash"
	"maps"
	"slices"

	"blumfeld/controller/shard"
	"blumfeld/controller/store"
)

// group is one group, with its changes that are not stored yet. The group's offsets are in partition.offsets.
type group struct {
	id            string
	kind          kind
	partition     *partition
	stored        bool              // the store has keys of this group
	storedMembers map[string]uint64 // by the last part of the member's key: a hash of its stored value; nil: no members
	parts         storedParts
	work          work
	dead          bool // the group is being deleted
	failed        bool // a write failed; the group cannot be used until it has been read again
	unfinished    bool // the store has members of the group, but no head: a failure has interrupted the first write, and no client knows the group
	alarm         shard.Alarm[*group]
	past          *past // nil: nothing has happened yet
}

func (g *group) prefix() string { return groupPrefix(g.partition.id, g.id) }

// work has the changes of a group that wait for the next batch.
type work struct {
	queued  bool
	remove  bool     // delete the whole group, and ignore the other changes
	changes *changes // nil: unchanged
	replies []reply  // to send when the changes are stored
}

// holdsReplies reports whether replies about the group's state have to wait until this work is stored.
func (w *work) holdsReplies() bool { return w.remove || w.changes != nil }

// entry is one group's part of a batch.
type entry struct {
	g *group
	work
	hashes map[string]uint64   // the hashes of the members' new values, by the last part of the key; 0: the member was removed
	parts  map[string][]partID // the parts of the new values, by the last part of the key
}

var recordSeed = maphash.MakeSeed()

// hashRecord returns a hash that is only valid within this process. It is never 0.
func hashRecord(b []byte) uint64 { return maphash.Bytes(recordSeed, b) | 1 }

// prepare turns a group's work into operations for the store. If the operations need several transactions, a failure may come
// after any of these transactions. So the order matters: first the new parts, then the members, then the head, which makes these
// members valid, then the deletion of former members, and at last the deletion of their parts. Without `parted`, each value gets one key.
func (g *group) prepare(parted bool) (e *entry, ops []store.Op) {
	e = &entry{g: g, work: g.work}
	prefix := g.prefix()
	if e.remove {
		return e, []store.Op{store.DeletePrefix(prefix)}
	}
	if c := e.changes; c != nil {
		if c.classic != nil {
			c = classicValues(c.classic, parted)
		}
		ops = e.write(prefix, c, parted)
	}
	for _, id := range g.parts.unusedAfter(e.parts) {
		ops = append(ops, store.Delete(prefix+id.key()))
	}
	return e, ops
}

// write returns the operations for changes, except for the deletion of parts.
func (e *entry) write(prefix string, c *changes, parted bool) []store.Op {
	g := e.g
	e.hashes, e.parts = make(map[string]uint64), make(map[string][]partID)
	var newParts, ops []store.Op
	added := make(map[partID]bool)
	valueOf := func(key string, p pieces) []byte {
		e.parts[key] = nil
		if !parted {
			return p.join()
		}
		// The key of a part contains the group id. So with a very long id, many small parts would multiply the size of the group.
		return p.split(max(minPart, len(prefix)), func(id partID, part []byte) {
			e.parts[key] = append(e.parts[key], id)
			if g.parts.uses[id] == 0 && !added[id] {
				added[id] = true
				newParts = append(newParts, store.Put(prefix+id.key(), part))
			}
		})
	}
	var removed []string
	for _, key := range slices.Sorted(maps.Keys(c.members)) {
		encode := c.members[key]
		if encode == nil {
			removed = append(removed, key)
			continue
		}
		value := valueOf(key, encode())
		if hash := hashRecord(value); g.storedMembers[key] != hash {
			e.hashes[key] = hash
			ops = append(ops, store.Put(prefix+key, value))
		}
	}
	ops = append(ops, store.Put(prefix+headName, valueOf(headName, c.head)))
	if c.all {
		for _, key := range slices.Sorted(maps.Keys(g.storedMembers)) {
			if _, ok := c.members[key]; !ok {
				removed = append(removed, key)
			}
		}
	}
	for _, key := range removed {
		if g.storedMembers[key] != 0 {
			e.hashes[key], e.parts[key] = 0, nil
			ops = append(ops, store.Delete(prefix+key))
		}
	}
	return append(newParts, ops...)
}

// apply updates the group in memory after the entry has been written.
func (e *entry) apply() {
	e.g.parts.unused = nil
	if e.changes == nil {
		return
	}
	e.g.stored = true
	for key, hash := range e.hashes {
		e.g.noteStored(key, hash)
	}
	for key, ids := range e.parts {
		e.g.parts.set(key, ids)
	}
}

// noteStored notes the hash of a member's value in the store. The hash 0 means that the store no longer has the member.
func (g *group) noteStored(key string, hash uint64) {
	switch {
	case hash != 0 && g.storedMembers == nil:
		g.storedMembers = map[string]uint64{key: hash}
	case hash != 0:
		g.storedMembers[key] = hash
	default:
		if delete(g.storedMembers, key); len(g.storedMembers) == 0 {
			g.storedMembers = nil
		}
	}
}
