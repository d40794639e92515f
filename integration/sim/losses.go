package sim

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
)

// This file has the faults that take more from a disk than a power failure does.

// replaceDisk gives an empty disk to a node whose process has ended.
func (c *cluster) replaceDisk(n *node) {
	n.disk = vfs.NewMem(func() time.Time { return n.wall(c) })
	c.lose(n, func(place) bool { return true })
}

// lose notes that the replicas on a node must not lead before they are in sync again. `lost` selects their partitions.
func (c *cluster) lose(n *node, lost func(place) bool) {
	n.lossy, n.lostLogs = true, true
	registered, _ := c.image().Broker(n.id)
	for _, h := range c.histories {
		if slices.Contains(h.state.Replicas, n.id) && lost(h.at) {
			h.empty[n.id] = registered.Epoch
		}
	}
}

// loseFiles kills a broker, and removes the folder or one segment of a log. It removes only what the disk has evidence of.
func (c *cluster) loseFiles(n *node) {
	p := n.process
	if len(p.hosted()) == 0 {
		return
	}
	victim := p.hosted()[c.rng.IntN(len(p.hosted()))]
	name := path.Join(dataDir, fmt.Sprintf("%s-%d", victim.Log().Topic(), victim.partition))
	if !n.lists(victim.place) {
		return
	}
	if c.rng.IntN(2) == 0 && errors.Join(victim.Log().Flush(), p.dir.Checkpoint()) == nil {
		if segments := segmentsFrom(n.disk, name, victim.Log().Offsets().LogStart); len(segments) > 0 {
			name = segments[c.rng.IntN(len(segments))]
		}
	}
	c.note("broker %d: kill, and %s is removed", n.id, name)
	p.kill()
	if err := n.disk.RemoveAll(name); err != nil {
		c.fail("%v", err)
	}
	c.lose(n, func(at place) bool { return at == victim.place })
}

// lists reports whether the next start would expect a log. On a full disk, the running broker can know more.
func (n *node) lists(at place) bool {
	dir, err := logstore.OpenDir(n.disk.Clone(), dataDir, logstore.DirOptions{NodeID: n.id, Manual: true})
	if err != nil {
		return false
	}
	defer dir.Close()
	for l := range dir.Listed() {
		if l.TopicID == at.topic && l.Partition == at.partition {
			return true
		}
	}
	return false
}

// segmentsFrom returns the segments with records from an offset on. It returns none while a deleted segment could stand in for them.
func segmentsFrom(disk *vfs.Mem, folder string, offset int64) (segments []string) {
	entries, _ := disk.ReadDir(folder)
	for _, e := range entries {
		name := path.Join(folder, e.Name)
		if strings.HasSuffix(name, ".log.deleted") {
			return nil
		}
		if info, _ := disk.Stat(name); strings.HasSuffix(name, ".log") && info.Size > 0 && e.Name >= fmt.Sprintf("%020d", offset) {
			segments = append(segments, name)
		}
	}
	return segments
}

// keepCopy sometimes copies the disk of a running broker, as a snapshot of a virtual machine does.
func (n *node) keepCopy(c *cluster) {
	if _, stamp := stampOf(n.disk); stamp > 0 && (n.copy == nil || c.rng.IntN(3) == 0) {
		n.copy = n.disk.Clone()
	}
}

// restoreCopy gives the copy of its disk to a node whose process has ended. If the cluster has registered no later stamp, the copy cannot
// be told from a power failure.
func (c *cluster) restoreCopy(n *node) {
	id, stamp := stampOf(n.copy)
	announced, _ := c.image().Node(n.id)
	recent := slices.ContainsFunc(announced.Directories, func(d metadata.Directory) bool {
		return metadata.FormatID(d.ID) == id && d.Stamp <= stamp
	})
	unregistered := c.restored && len(announced.Directories) == 0
	undetectable := recent || unregistered
	c.note("broker %d: %s; it looks like a power failure: %t", n.id, OldCopy, undetectable)
	n.disk, n.copy = n.copy, nil
	n.disk.SetCapacity(0)
	c.lose(n, func(place) bool { return !undetectable })
}

func stampOf(disk *vfs.Mem) (id string, stamp int64) {
	if contents, err := vfs.ReadFile(disk, path.Join(dataDir, "broker.stamp"), 1024); err == nil {
		fmt.Sscan(string(contents), &id, &stamp)
	}
	return id, stamp
}
