package logstore

import (
	"cmp"

	"blumfeld/protocol/batch"
)

// KeepAsStray copies the batches from an offset on into a new stray folder, before the caller truncates them. Nobody may append meanwhile.
func (l *Log) KeepAsStray(from int64) error {
	d, at := l.dir, l.Offsets()
	if from = max(from, at.LogStart); from >= at.LogEnd {
		return nil
	}
	folder := d.file(d.suffixedFolder(l.tp, strayFolderSuffix))
	if err := d.fs.Mkdir(folder); err != nil {
		return err
	}
	if err := cmp.Or(l.copyBatches(folder, from, at.LogEnd), d.fs.SyncDir(folder), d.fs.SyncDir(d.path)); err != nil {
		return cmp.Or(err, d.fs.RemoveAll(folder))
	}
	d.logger.Warn("records that the leader may lack are kept as stray", "folder", folder, "from", from, "end", at.LogEnd)
	return nil
}

// copyBatches writes a segment for each read.
func (l *Log) copyBatches(folder string, from, end int64) error {
	const readBytes = 16 << 20
	var run []byte
	for from < end {
		s, err := l.Read(from, end, readBytes, true)
		if err != nil {
			return err
		}
		run, err = s.AppendTo(run[:0])
		if s.Release(); err != nil || len(run) == 0 {
			return err
		}
		if err := l.dir.space.check(int64(len(run))); err != nil { // the metadata store needs the last free space
			return err
		}
		f, err := l.dir.fs.Create(fileName(folder, batch.Batch(run).BaseOffset(), logSuffix))
		if err != nil {
			return err
		}
		_, err = f.WriteAt(run, 0)
		if err := cmp.Or(err, f.Sync(), f.Close()); err != nil {
			return err
		}
		for rest := run; len(rest) > 0; {
			var b batch.Batch
			if b, rest, err = batch.Next(rest); err != nil {
				return err
			}
			from = b.LastOffset() + 1
		}
	}
	return nil
}
