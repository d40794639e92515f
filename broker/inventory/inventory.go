package inventory

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"

	"blumfeld/broker/replica"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
)

// Options configure an Inventory.
type Options struct {
	NodeID int32
	FS     vfs.FS
	Dirs   []*logstore.Dir
	// Metadata is the directory with the only copy of the metadata, or nil.
	Metadata *logstore.Dir
	NewID    func() [16]byte // returns a random id for a directory
	Logger   *slog.Logger
}

// Inventory is the evidence in the log directories of one broker. Opened, Save and SaveEpoch may run at the same time. All other methods belong to
// the start.
type Inventory struct {
	o    Options
	seen seenCounter

	mu   sync.Mutex // guards the fields below and the files; not held during a call to the metadata store
	dirs []*directory
	// kept has the registered directories that this run does not have.
	kept []metadata.Directory
	// settled is true when the losses of this start are in the files, and the directories may be registered.
	settled bool
}

// Read reads the evidence. It writes nothing.
func Read(o Options) *Inventory {
	v := &Inventory{o: o}
	for _, dir := range o.Dirs {
		d := readDirectory(o.FS, dir)
		v.dirs = append(v.dirs, d)
		v.seen.number = max(v.seen.number, d.seen)
	}
	return v
}

// LastRun describes the last run in a cluster. It was clean only if all directories come from it, and were closed.
func (v *Inventory) LastRun() controller.LastRun {
	last := controller.LastRun{Clean: true}
	for _, d := range v.dirs {
		last.Epoch = max(last.Epoch, d.epoch)
	}
	for _, d := range v.dirs {
		last.Clean = last.Clean && d.epoch == last.Epoch && d.HadCleanShutdown()
	}
	return last
}

// SaveEpoch writes the broker epoch of the current registration to the directories.
func (v *Inventory) SaveEpoch(epoch int64) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, d := range v.dirs {
		if d.offline() {
			continue
		}
		// Or a snapshot from before the first write would pass for the clean end of this run, and lead without its records.
		if d.HadCleanShutdown() {
			if err := d.MarkRunning(); err != nil && !d.offline() {
				return err
			}
		}
		if err := d.write(epochFile, strconv.AppendInt(nil, epoch, 10)); err != nil && !d.offline() {
			return err
		}
	}
	return nil
}

// Used returns the path of a directory that belongs to a cluster or lists logs, or "".
func (v *Inventory) Used() string {
	for _, d := range v.dirs {
		if d.ClusterID() != "" || len(d.entries) > 0 {
			return d.Path()
		}
	}
	return ""
}

// Opened lists logs that the broker has opened or created. It is replica.SetOptions.Opened.
func (v *Inventory) Opened(image *metadata.Image, logs []*logstore.Log) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, d := range v.dirs {
		added := make(map[replica.Key]entry)
		for _, l := range logs {
			key := replica.Key{Topic: l.TopicID(), Partition: l.Partition()}
			e, known := d.entries[key]
			// A log that was opened before in this run has moved away and back. Its new folder is not durable yet.
			if e.loss().Cause != "" || (!known || e.revision > 0) && l.Dir() == d.Dir {
				added[key] = entry{topic: l.Topic(), revision: image.Revision()}
			} else if known {
				e.revision = image.Revision()
				d.entries[key] = e
			}
		}
		if len(added) == 0 || d.offline() {
			continue
		}
		if err := d.addEntries(added); err != nil {
			v.o.Logger.Warn("failed to add new logs to the inventory, will retry", "dir", d.Path(), "err", err)
		}
	}
}

// Save brings the evidence up to date. It forgets the logs of deleted replicas, and stamps the directories that have changed: a copy from
// before this call is then known to be old. With `all` it stamps idle directories too.
func (v *Inventory) Save(ctx context.Context, c *controller.Controller, all bool) error {
	dirs, err := v.stamp(c.Image(), all)
	if dirs == nil {
		return err
	}
	return errors.Join(err, c.RegisterDirectories(ctx, dirs))
}

// stamp is the part of Save that writes files. It returns the directories to register, or nil.
func (v *Inventory) stamp(image *metadata.Image, all bool) (dirs []metadata.Directory, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	node, _ := image.Node(v.o.NodeID)
	waiting := false
	for _, d := range v.dirs {
		maps.DeleteFunc(d.entries, func(key replica.Key, e entry) bool {
			gone := e.revision <= image.Revision() && !hosts(image, v.o.NodeID, key)
			d.stale, waiting = d.stale || gone, waiting || !gone && e.loss().Cause != "" && !e.loss().Accepted
			return gone
		})
		if d.offline() {
			continue
		}
		d.useFormat(image.Format())
		err = errors.Join(err, d.saveEntries())
		// A directory that is stamped and not registered would look like an old copy. With two more stamps than the registered one, the
		// metadata would.
		registered := slices.ContainsFunc(node.Directories, func(known metadata.Directory) bool { return known.ID == d.id && known.Stamp == d.stamp })
		// A copy of a single node's only directory has the matching metadata. But the node can have begun a cluster since its start.
		proves := len(v.dirs) > 1 || d.Dir != v.o.Metadata || image.Joined()
		if v.settled && proves && registered && (all || d.stamp == 0 || d.Checkpoints() != d.stampedAt) {
			err = errors.Join(err, d.setStamp(d.id, d.stamp+1))
		}
	}
	if !v.settled {
		return nil, err
	}
	for _, d := range v.dirs {
		if d.unread {
			continue // `kept` has it
		}
		ignoresCase, maxName := d.Names()
		dirs = append(dirs, metadata.Directory{ID: d.id, Stamp: d.stamp, IgnoresCase: ignoresCase, MaxName: int32(maxName)})
	}
	v.kept = slices.DeleteFunc(v.kept, func(d metadata.Directory) bool { return d.Away && !waiting })
	return append(dirs, v.kept...), err
}

// hosts reports whether the metadata places a replica on a broker, or may do so.
func hosts(image *metadata.Image, broker int32, key replica.Key) bool {
	t, ok := image.TopicByID(key.Topic)
	if !ok || int(key.Partition) >= len(t.Partitions) {
		return false
	}
	p := &t.Partitions[key.Partition]
	return p.Damaged || slices.Contains(p.Replicas, broker)
}
