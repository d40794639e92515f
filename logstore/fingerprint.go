package logstore

import (
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io/fs"
	"maps"
	"slices"

	"blumfeld/logstore/internal/manifest"
	"blumfeld/logstore/vfs"
)

// fileVersion changes when a file is written or replaced. changed is 0 if it is not known.
type fileVersion struct {
	changed, size int64
	inode         uint64
}

func versionOf(info vfs.Info) fileVersion {
	return fileVersion{changed: info.Changed, size: info.Size, inode: info.Inode}
}

// noFingerprint is the value of manifest.Log.Fingerprint for a log that must be loaded when it is opened.
const noFingerprint = 0

func hasFingerprint(entry manifest.Log) bool { return entry.Fingerprint != noFingerprint }

// fingerprint hashes the stat results of the partition directory, partition.metadata, all segments and the active
// segment's indexes. It changes when a file is written, truncated, replaced, added or removed, and copying the
// directory does not preserve it. It is 0 if a file is missing or a segment's size differs from the layout.
//
// After a power loss, stat may not reveal that records were truncated and rewritten. That is safe, because such a
// truncation first updates the manifest entry.
func fingerprint(fsys vfs.FS, subdir string, layout manifest.Layout) (sum uint64, idFile fileVersion) {
	p := make([]byte, 0, 256)
	ok := len(layout.Segments) > 0
	add := func(name string) vfs.Info {
		info, err := fsys.Stat(name)
		for _, n := range [...]int64{info.Size, info.ModTime.UnixNano(), info.Changed, int64(info.Inode)} {
			p = binary.BigEndian.AppendUint64(p, uint64(n))
		}
		ok = ok && err == nil
		return info
	}
	add(subdir)
	idFile = versionOf(add(subdir + "/" + partitionMetadataFile))
	for i, s := range layout.Segments {
		if add(fileName(subdir, s.Base, logSuffix)).Size != s.Bytes {
			ok = false
		}
		if i == len(layout.Segments)-1 && !layout.NoIndexFiles { // a bare segment has no index files
			add(fileName(subdir, s.Base, indexSuffix))
			add(fileName(subdir, s.Base, timeIndexSuffix))
			if s.TxnIndex {
				add(fileName(subdir, s.Base, txnIndexSuffix))
			}
		}
	}
	if !ok {
		return noFingerprint, idFile
	}
	h := fnv.New64a()
	h.Write(p)
	return h.Sum64(), idFile
}

// checkFingerprints clears the fingerprints that no longer match, which forces those logs to be loaded when they are
// opened. It runs before any log is open.
func (d *Dir) checkFingerprints() error {
	logs := slices.SortedFunc(maps.Keys(d.catalog.slots), topicPartition.compare)
	return d.inParallel(len(logs), func(i int) error {
		if r := d.catalog.slots[logs[i]]; hasFingerprint(r.Log) && !d.matchesEntry(d.file(logs[i].name()), r.Log) {
			r.Fingerprint = noFingerprint
		}
		return nil
	})
}

func (d *Dir) matchesEntry(subdir string, r manifest.Log) bool {
	layout := r.Layout.Unpack()
	if files, _ := fingerprint(d.fs, subdir, layout); files != r.Fingerprint {
		return false
	}
	if d.cleanShutdown || layout.Segments[len(layout.Segments)-1].Base == r.Flushed {
		return true
	}
	// Check for a new segment. A roll may not modify any existing file, and some file systems do not update directory
	// timestamps.
	_, err := d.fs.Stat(fileName(subdir, r.Flushed, logSuffix))
	return errors.Is(err, fs.ErrNotExist)
}
