package logstore

import (
	"log/slog"
	"path"
	"sync/atomic"

	"blumfeld/logstore/vfs"
)

// logIdentity identifies a log and locates its partition directory. The components of a Log depend on it instead of on
// the Log.
type logIdentity struct {
	dir     *Dir
	tp      topicPartition
	topicID [16]byte
	path    string // the partition directory; only ReplaceCurrent changes it
}

// file returns the path of a file in the partition directory.
func (id *logIdentity) file(name string) string { return path.Join(id.path, name) }

// syncDir syncs the partition directory.
func (id *logIdentity) syncDir() error { return id.dir.syncDir(id.path) }

// logger creates a logger on each call, because storing one would double the memory of an unloaded log.
func (id *logIdentity) logger() *slog.Logger {
	return id.dir.logger.With("topic", id.tp.topic, "partition", id.tp.partition)
}

// partitionFiles manages the directory entries and the metadata files of a loaded log: partition.metadata, and the
// owner files that tie each segment to its log. Log.mu guards the non-atomic fields that change after loading.
type partitionFiles struct {
	*logIdentity
	changed     atomic.Bool // the log was modified since it was loaded
	namesDirty  atomic.Bool // directory entries changed since the partition directory was last synced
	metaDirty   bool        // partition.metadata was written but not synced
	hasSymlink  bool        // the partition directory contains a symbolic link
	ownerSuffix string      // file name suffix of this log's owner files; "" until first needed
	idFile      fileVersion // the last version of partition.metadata known to contain topicID
}

// markChanged must be called before the log is modified. The first call removes the clean-shutdown file.
func (p *partitionFiles) markChanged() error {
	if p.changed.Load() {
		return nil
	}
	if err := p.dir.removeCleanShutdownFile(); err != nil {
		return err
	}
	p.changed.Store(true)
	return nil
}

func (p *partitionFiles) create(name string) (vfs.File, error) {
	f, err := p.dir.fs.Create(name)
	p.namesDirty.Store(true) // after Create, or a concurrent flush could clear the flag before the file exists
	return f, err
}

func (p *partitionFiles) rename(oldName, newName string) error {
	defer p.namesDirty.Store(true)
	return p.dir.fs.Rename(oldName, newName)
}

// syncNames makes the entries of the partition directory durable, and then its own entry in the log directory.
func (p *partitionFiles) syncNames() error {
	if p.namesDirty.Swap(false) {
		if err := p.syncDir(); err != nil {
			p.namesDirty.Store(true)
			return err
		}
	}
	return p.dir.syncNames()
}

// writeTopicID writes partition.metadata. The next flush syncs it.
func (p *partitionFiles) writeTopicID() error {
	if p.topicID == [16]byte{} {
		return nil
	}
	p.metaDirty = true
	p.namesDirty.Store(true)
	defer p.recordIDFileVersion()
	return p.dir.writeFile(p.file(partitionMetadataFile), formatPartitionMetadata(p.topicID))
}

// recordIDFileVersion records the version of partition.metadata, so that hasTopicID can avoid reading the file.
func (p *partitionFiles) recordIDFileVersion() {
	info, _ := p.dir.fs.Stat(p.file(partitionMetadataFile)) // on error, hasTopicID falls back to reading
	p.idFile = versionOf(info)
}

// hasTopicID reports whether partition.metadata still contains the log's topic ID, given the file's current version.
func (p *partitionFiles) hasTopicID(current fileVersion) bool {
	if current == p.idFile && current.changed != 0 {
		return true
	}
	id, err := readPartitionMetadata(p.dir.fs, p.file(partitionMetadataFile))
	return err == nil && id == p.topicID
}
