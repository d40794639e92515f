package logstore

import (
	"errors"
	"math"
	"strings"

	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"

	"github.com/twmb/franz-go/pkg/kerr"
)

// completeSwaps completes or rolls back swaps that were interrupted by a crash.
func (l *loader) completeSwaps(entries []vfs.Entry) error {
	swaps, firstCleanedBase := findSwapFiles(entries)
	if err := l.files.markChanged(); err != nil {
		return err
	}
	from, to := int64(math.MaxInt64), int64(-1)
	var valid []string
	for _, name := range swaps {
		base := baseOffsetOf(name)
		if base >= firstCleanedBase {
			// Some files were not renamed yet, so the old segments still exist.
			if err := l.dir.removeIfExists(l.file(name)); err != nil {
				return err
			}
			continue
		}
		valid = append(valid, name)
		if !strings.HasSuffix(name, logSuffix+swapSuffix) {
			continue
		}
		end := base
		err := l.dir.walkFile(l.file(name), func(b batch.Batch) error {
			end = b.LastOffset() + 1
			return nil
		})
		if errors.Is(err, kerr.CorruptMessage) {
			l.logger().Error("corrupt segment", "err", err)
		} else if err != nil {
			return err
		}
		l.logger().Warn("completing interrupted compaction", "segment", l.file(name), "end", end)
		from, to = min(from, base), max(to, end)
	}
	if err := l.syncDir(); err != nil { // a killed broker may not have synced the names of the replacements
		return err
	}
	for _, e := range entries {
		if at := baseOffsetOf(e.Name); !e.IsDir && isSegmentFile(e.Name) && at >= from && at < to {
			if err := l.dir.removeIfExists(l.file(e.Name)); err != nil {
				return err
			}
		}
	}
	if err := l.syncDir(); err != nil {
		return err
	}
	for _, name := range valid {
		if err := l.dir.fs.Rename(l.file(name), l.file(strings.TrimSuffix(name, swapSuffix))); err != nil {
			return err
		}
	}
	return l.syncDir()
}

// findSwapFiles returns the .swap files of segments, and the smallest base offset of the .cleaned files.
func findSwapFiles(entries []vfs.Entry) (swaps []string, firstCleanedBase int64) {
	firstCleanedBase = math.MaxInt64
	for _, e := range entries {
		switch name, suffix := cutTemporary(e.Name); {
		case e.IsDir || !isSegmentFile(name):
		case suffix == swapSuffix:
			swaps = append(swaps, e.Name)
		case suffix == cleanedSuffix:
			firstCleanedBase = min(firstCleanedBase, baseOffsetOf(name))
		}
	}
	return swaps, firstCleanedBase
}

// cutTemporary splits a .swap or .cleaned suffix off a file name.
func cutTemporary(name string) (rest, suffix string) {
	for _, suffix := range []string{swapSuffix, cleanedSuffix} {
		if rest, ok := strings.CutSuffix(name, suffix); ok {
			return rest, suffix
		}
	}
	return name, ""
}

// isSegmentFile reports whether a file belongs to a segment.
func isSegmentFile(name string) bool {
	for _, suffix := range []string{logSuffix, indexSuffix, timeIndexSuffix, txnIndexSuffix} {
		if _, ok := parseFileName(name, suffix); ok {
			return true
		}
	}
	return false
}

// baseOffsetOf returns the base offset in the name of a segment file, or -1.
func baseOffsetOf(name string) int64 {
	name, _ = cutTemporary(name)
	if len(name) < 20 {
		return -1
	}
	at, ok := parseFileName(name, name[20:])
	if !ok {
		return -1
	}
	return at
}
