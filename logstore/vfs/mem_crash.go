package vfs

import (
	"maps"
	"math/rand/v2"
	"slices"
)

// CrashClone returns a file system as it could be after a power failure. Synced changes always survive. Unsynced
// changes survive at random. For names in a folder, a prefix of the changes survives, because file systems journal them
// in order. For the contents of a file there are four cases: no write survives, all writes survive, a prefix survives
// and its last write is incomplete, or each sector of 512 bytes survives in its last state or in an earlier one. The
// original file system does not change and can still be used.
func (m *Mem) CrashClone(rng *rand.Rand) *Mem {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := &Mem{now: m.now, capacity: m.capacity, ignoreCase: m.ignoreCase, changes: m.changes}
	c.root = m.root.crash(rng, map[*memNode]*memNode{})
	c.used = c.root.total()
	return c
}

// Clone returns the files that a killed process leaves. They have all writes, synced and unsynced.
func (m *Mem) Clone() *Mem {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := &Mem{now: m.now, capacity: m.capacity, ignoreCase: m.ignoreCase, changes: m.changes}
	c.root = m.root.clone()
	c.used = c.root.total()
	return c
}

// CloneUnsynced is like Clone, but unsynced changes stay unsynced. So a power failure after the kill can lose them.
func (m *Mem) CloneUnsynced() *Mem {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := &Mem{now: m.now, capacity: m.capacity, ignoreCase: m.ignoreCase, changes: m.changes}
	c.root = m.root.cloneUnsynced(map[*memNode]*memNode{})
	c.used = c.root.total()
	return c
}

func (n *memNode) cloneUnsynced(done map[*memNode]*memNode) *memNode {
	if n == nil || done[n] != nil {
		return done[n]
	}
	c := &memNode{
		dir: n.dir, link: n.link, modTime: n.modTime, changed: n.changed, syncedChanged: n.syncedChanged,
		data: slices.Clone(n.data), synced: slices.Clone(n.synced), pending: slices.Clone(n.pending),
		names: maps.Clone(n.names), syncedNames: maps.Clone(n.syncedNames), pendingNames: slices.Clone(n.pendingNames),
	}
	done[n] = c
	for name, child := range n.names {
		c.names[name] = child.cloneUnsynced(done)
	}
	for name, child := range n.syncedNames {
		c.syncedNames[name] = child.cloneUnsynced(done)
	}
	for i, change := range n.pendingNames {
		c.pendingNames[i].node = change.node.cloneUnsynced(done)
	}
	return c
}

func (n *memNode) total() int64 {
	sum := int64(len(n.data))
	for _, c := range n.names {
		sum += c.total()
	}
	return sum
}

func (n *memNode) clone() *memNode {
	c := &memNode{dir: n.dir, link: n.link, modTime: n.modTime, changed: n.changed, syncedChanged: n.changed}
	if n.dir {
		c.names, c.syncedNames = map[string]*memNode{}, map[string]*memNode{}
		for name, child := range n.names {
			c.names[name] = child.clone()
			c.syncedNames[name] = c.names[name]
		}
		return c
	}
	c.data = slices.Clone(n.data)
	c.synced = slices.Clone(n.data)
	return c
}

// crash returns a copy of the node as it could be after a power failure. It visits names in sorted order, so that the
// same seed gives the same result.
func (n *memNode) crash(rng *rand.Rand, done map[*memNode]*memNode) *memNode {
	if c := done[n]; c != nil {
		return c
	}
	// The worst case for a file: its bytes have changed, and Info.Changed does not show it.
	c := &memNode{dir: n.dir, link: n.link, modTime: n.modTime, changed: n.syncedChanged, syncedChanged: n.syncedChanged}
	done[n] = c
	if !n.dir {
		c.data = n.crashData(rng)
		c.synced = slices.Clone(c.data)
		return c
	}
	names := map[string]*memNode{}
	maps.Copy(names, n.syncedNames)
	for _, change := range n.pendingNames[:rng.IntN(len(n.pendingNames)+1)] {
		change.apply(names)
		c.changed, c.syncedChanged = n.changed, n.changed
	}
	c.names, c.syncedNames = map[string]*memNode{}, map[string]*memNode{}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		c.names[name] = names[name].crash(rng, done)
		c.syncedNames[name] = c.names[name]
	}
	return c
}

func (n *memNode) crashData(rng *rand.Rand) []byte {
	data := slices.Clone(n.synced)
	switch rng.IntN(4) {
	case 0: // no write survives
	case 1: // all writes survive
		for _, c := range n.pending {
			data = c.apply(data)
		}
	case 2: // a prefix of the writes survives; its last write may end at any byte
		k := rng.IntN(len(n.pending) + 1)
		for i, c := range n.pending[:k] {
			if i == k-1 && len(c.p) > 0 {
				c.p = c.p[:rng.IntN(len(c.p)+1)]
			}
			data = c.apply(data)
		}
	case 3: // each sector survives in its last state or in an earlier one
		return n.crashSectors(rng)
	}
	return data
}

// crashSectors returns file contents that mix the states after different writes. It chooses one of these states for
// each sector, and one state for the length of the file. A sector never mixes two states.
func (n *memNode) crashSectors(rng *rand.Rand) []byte {
	const sector = 512
	pick := func() int { // returns a number of writes; it stands for the state after these writes
		if rng.IntN(2) == 0 {
			return len(n.pending)
		}
		return rng.IntN(len(n.pending) + 1)
	}
	chosen, length := pick(), 0
	var picked []int // by sector
	var result []byte
	data := slices.Clone(n.synced)
	for i := 0; ; i++ {
		for len(picked)*sector < len(data) {
			picked = append(picked, pick()) // a state without this sector leaves zeros
			result = append(result, make([]byte, sector)...)
		}
		for k, at := range picked {
			if at == i {
				clear(result[k*sector:][:sector])
				copy(result[k*sector:][:sector], data[min(k*sector, len(data)):])
			}
		}
		if i == chosen {
			length = len(data)
		}
		if i == len(n.pending) {
			return result[:length]
		}
		data = n.pending[i].apply(data)
	}
}

// apply applies the change to data and returns the result. A gap before a write is filled with zeros.
func (c memDataChange) apply(data []byte) []byte {
	end := c.off + int64(len(c.p))
	if c.p == nil && int64(len(data)) > c.off {
		return data[:c.off]
	}
	if int64(len(data)) < end {
		old := len(data)
		data = slices.Grow(data, int(end)-old)[:end]
		clear(data[old:])
	}
	copy(data[c.off:end], c.p)
	return data
}
