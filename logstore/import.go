package logstore

import (
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"

	"blumfeld/logstore/checkpoint"
	"blumfeld/logstore/internal/manifest"
	"blumfeld/logstore/vfs"

	"github.com/twmb/franz-go/pkg/kerr"
)

// importSuffix marks the directory of an incomplete import.
const importSuffix = "-importing"

// rebuildableSuffixes are the suffixes of files that Open rebuilds from the records if they are missing.
var rebuildableSuffixes = []string{indexSuffix, timeIndexSuffix}

// ImportLog copies a partition directory from another log directory, such as one of Apache Kafka, without opening the
// log. The source must not change during the call. The copy is atomic and durable. If indexes is false, the index files
// are skipped and Open rebuilds them. This is required after an unclean shutdown of the source, which can leave them
// incomplete.
//
// Errors: fs.ErrExist if the directory already has the log; kerr.KafkaStorageError.
func (d *Dir) ImportLog(from fs.FS, log FoundLog, indexes bool) error {
	if err := d.beginChange(); err != nil {
		return err
	}
	subdir := log.Folder()
	if _, err := d.fs.Stat(d.file(subdir)); err == nil {
		return fmt.Errorf("%s: %w", d.file(subdir), fs.ErrExist)
	}
	tp := topicPartition{log.Topic, log.Partition}
	if err := d.journal.revoke(tp); err != nil {
		return err
	}
	if err := d.dropUnreplayed(tp); err != nil {
		return err
	}
	if err := d.clearName(tp); err != nil {
		return err
	}
	if err := d.importFiles(from, subdir, indexes); err != nil {
		return fmt.Errorf("copy %s to %s: %w: %w", subdir, d.path, err, kerr.KafkaStorageError)
	}
	// Set the recovery point to the last segment's base offset. Recovery must check that segment, which can end in a
	// partial batch after an unclean shutdown of the source. It must not check earlier ones, because it would treat
	// compaction gaps as data loss until FillGaps has run.
	if base, ok := lastSegment(from, subdir); ok {
		d.mu.Lock()
		d.catalog.set(topicPartition{log.Topic, log.Partition}, func(r *manifest.Record) {
			r.Exists = true
			r.Flushed = base
		})
		d.mu.Unlock()
	}
	return nil
}

// RecoveryPoints reads a log directory's recovery point checkpoint and returns a lookup function. The function returns
// 0 if a recovery point is unknown, for example because the file is missing or corrupt.
func RecoveryPoints(fsys vfs.FS, dir string) func(topic string, partition int32) int64 {
	var points map[topicPartition]int64
	if p, err := vfs.ReadFile(fsys, path.Join(dir, recoveryPointFile), checkpoint.MaxBytes); err == nil {
		points, _ = parseOffsetMap(p)
	}
	return func(topic string, partition int32) int64 { return points[topicPartition{topic, partition}] }
}

// lastSegment returns the base offset of the last segment of a log, or false if there is none.
func lastSegment(from fs.FS, subdir string) (base int64, ok bool) {
	entries, err := fs.ReadDir(from, subdir) // sorted by name, and so by offset
	if err != nil {
		return 0, false
	}
	for _, e := range entries {
		if at, isLog := parseFileName(e.Name(), logSuffix); isLog {
			base = at
			ok = true
		}
	}
	return base, ok
}

func (d *Dir) importFiles(from fs.FS, subdir string, indexes bool) error {
	entries, err := fs.ReadDir(from, subdir)
	if err != nil {
		return err
	}
	tmp := d.file(subdir + importSuffix)
	if err := d.fs.RemoveAll(tmp); err != nil { // left by an earlier attempt
		return err
	}
	if err := d.fs.Mkdir(tmp); err != nil {
		return err
	}
	for _, e := range entries {
		suffix := path.Ext(e.Name())
		skipIndex := !indexes && slices.Contains(rebuildableSuffixes, suffix)
		if !e.Type().IsRegular() || suffix == deletedSuffix || skipIndex {
			continue
		}
		if err := importFile(from, path.Join(subdir, e.Name()), d.fs, path.Join(tmp, e.Name())); err != nil {
			return err
		}
	}
	if err := d.fs.SyncDir(tmp); err != nil {
		return err
	}
	if err := d.fs.Rename(tmp, d.file(subdir)); err != nil {
		return err
	}
	d.namesChanged()
	return d.syncNames()
}

// importFile copies a file and syncs the copy.
func importFile(from fs.FS, source string, to vfs.FS, name string) error {
	in, err := from.Open(source)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := to.Create(name)
	if err != nil {
		return err
	}
	defer out.Close()
	if _, err := io.Copy(io.NewOffsetWriter(out, 0), in); err != nil {
		return err
	}
	return out.Sync()
}
