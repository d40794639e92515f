package logstore

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"math"
	"slices"
	"strings"

	"blumfeld/logstore/internal/manifest"
	"blumfeld/logstore/vfs"

	"github.com/twmb/franz-go/pkg/kerr"
)

// straySuffix marks a file that does not belong to its log.
const straySuffix = ".stray"

// errNoPartitionDir means that a log's partition directory does not exist.
var errNoPartitionDir = dataLossErrorf("the partition directory is missing")

// dirListing pairs the contents of a partition directory with the log's manifest entry.
type dirListing struct {
	manifest.Log
	layout  manifest.Layout
	clean   bool // the files are from a clean shutdown or an unload, and need no recovery
	entries []vfs.Entry
	files   []segmentFile
}

// listed looks up a segment in the manifest entry, and reports whether it is listed with exactly this size. A coarse
// layout, which comes from format 4, does not list individual segments.
func (f *dirListing) listed(base, size int64) (s manifest.Segment, ok bool) {
	s, ok = f.entry(base)
	return s, ok && s.Bytes == size && !f.layout.Coarse
}

// entry looks up a segment in the manifest entry.
func (f *dirListing) entry(base int64) (manifest.Segment, bool) {
	i, found := slices.BinarySearchFunc(f.layout.Segments, base, func(s manifest.Segment, base int64) int {
		return cmp.Compare(s.Base, base)
	})
	if !found {
		return manifest.Segment{}, false
	}
	return f.layout.Segments[i], true
}

func (f *dirListing) has(base int64, suffix string) bool {
	return f.hasName(fileName("", base, suffix))
}

func (f *dirListing) hasName(name string) bool {
	_, found := slices.BinarySearchFunc(f.entries, name, func(e vfs.Entry, name string) int {
		return strings.Compare(e.Name, name)
	})
	return found
}

// mayBeSwapping reports whether the manifest entry is consistent with an interrupted swap; see withSwaps. If not, any
// .swap files are left over from an earlier state of the log.
func (f *dirListing) mayBeSwapping(path string) bool {
	if len(f.layout.Segments) == 0 || f.layout.Coarse {
		return true
	}
	return !hasFingerprint(f.Log) && f.checkComplete(path) != nil
}

// scanDir is the first step of loading. It lists the partition directory, completes interrupted swaps and quarantines
// files that do not belong to the log.
func (l *loader) scanDir(entry manifest.Log, clean bool) (dirListing, error) {
	f := dirListing{Log: entry, layout: entry.Layout.Unpack(), clean: clean}
	if err := l.listFiles(&f); err != nil {
		return f, err
	}
	l.files.hasSymlink = slices.ContainsFunc(f.entries, func(e vfs.Entry) bool { return e.IsLink })
	if err := l.loadTopicID(f.entries); err != nil {
		return f, err
	}

	swaps, _ := findSwapFiles(f.entries)
	if len(swaps) > 0 && f.mayBeSwapping(l.path) {
		if err := l.dropLayout(&f); err != nil {
			return f, err
		}
		if err := l.completeSwaps(f.entries); err != nil {
			return f, err
		}
		swaps = nil
		if err := l.listFiles(&f); err != nil {
			return f, err
		}
	}

	strays, err := l.findStrayFiles(&f)
	if err != nil {
		return f, err
	}
	if err := l.quarantine(&f, append(swaps, strays...)); err != nil {
		return f, err
	}
	l.snapshots.discover(f.entries)
	return f, l.files.removeStaleOwners(&f)
}

// dropLayout removes the segment list from the manifest entry, because it no longer describes the files.
func (l *loader) dropLayout(f *dirListing) error {
	f.layout = manifest.Layout{}
	return l.saveEntry(func(r *manifest.Log) { r.Layout = "" })
}

// findStrayFiles returns the files that do not belong to the log, and removes them from f.files. If the remaining
// segments are incomplete, a strict load fails here, so that an operator can still restore the missing file.
func (l *loader) findStrayFiles(f *dirListing) ([]string, error) {
	excluded, err := l.files.foreignSegments(f)
	if err != nil {
		return nil, err
	}
	hasForeign := len(excluded) > 0
	stale, err := l.staleSegments(f, excluded)
	maps.Copy(excluded, stale)
	f.files = slices.DeleteFunc(f.files, func(s segmentFile) bool { return !s.deleted && excluded[s.base] })
	if err == nil {
		err = f.checkComplete(l.path)
	}
	if _, incomplete := errors.AsType[*Shortfall](err); incomplete && !l.strict {
		err = l.dropLayout(f)
	}
	if err != nil {
		return nil, err
	}

	var names []string
	for _, e := range f.entries {
		if isSegmentFile(e.Name) && excluded[baseOffsetOf(e.Name)] {
			names = append(names, e.Name)
		}
	}
	if hasForeign {
		names = append(names, f.suspectSnapshots()...)
	}
	return append(names, f.staleBareFiles(hasForeign)...), nil
}

// quarantine renames files to *.stray and refreshes the listing.
func (l *loader) quarantine(f *dirListing, foreign []string) error {
	if len(foreign) == 0 {
		return nil
	}
	l.logger().Warn("renaming files that do not belong to the log to *"+straySuffix+
		"; the partition directory may have been copied over an older copy", "files", foreign)
	for _, name := range foreign {
		if err := l.files.rename(l.file(name), l.file(name+straySuffix)); err != nil {
			return err
		}
	}
	if err := l.syncDir(); err != nil {
		return err
	}
	return l.listFiles(f)
}

// staleSegments finds segments left over from earlier states of this log, as happens when a directory is copied in
// several passes. A segment is stale if it begins before the first listed segment, inside another segment, or after the
// end recorded at shutdown (unless the log rolled exactly there). Foreign segments are skipped. A segment is read only
// if it or its successor does not match the manifest entry.
func (l *loader) staleSegments(f *dirListing, foreign map[int64]bool) (map[int64]bool, error) {
	stale := make(map[int64]bool)
	files := slices.DeleteFunc(slices.Clone(f.files), func(s segmentFile) bool { return s.deleted || foreign[s.base] })
	isListed := func(s segmentFile) bool {
		_, ok := f.listed(s.base, s.Size)
		return ok
	}
	if first := slices.IndexFunc(files, isListed); first > 0 && files[first].base <= f.Start {
		for _, s := range files[:first] {
			stale[s.base] = f.clean // a crash can undo a deletion; leave that case to retention
		}
		files = files[first:]
	}

	// After a crash, segments from the recovery point on are left to recovery.
	for len(files) > 1 && (f.clean || files[1].base < f.Flushed) {
		s := files[0]
		files = files[1:]
		if isListed(s) && isListed(files[0]) {
			continue
		}
		end, err := l.endOf(f, s)
		if err != nil {
			return nil, err
		}

		overlaps := files[0].base < end
		lastAtShutdown := f.clean && isListed(s) && end == f.Flushed
		canFollow := func(next segmentFile) bool {
			if lastAtShutdown {
				return next.base == end && l.continues(f, next)
			}
			return next.base >= end
		}
		for len(files) > 0 && !canFollow(files[0]) {
			stale[files[0].base] = true
			files = files[1:]
		}

		hasSuccessor := len(files) > 0 && files[0].base == end
		if overlaps && end != f.Flushed && !hasSuccessor {
			return nil, dataLossErrorf("%s overlaps the next segment; cannot determine which one is valid",
				l.file(s.name))
		}
		if lastAtShutdown && len(files) > 0 {
			f.clean = false // recovery keeps the later segments if their leader epochs continue the log
		}
	}
	return stale, nil
}

// continues reports whether a segment at the recorded log end offset belongs to this log. If so, the clean-shutdown
// file is left over from an earlier copy pass.
func (l *loader) continues(f *dirListing, s segmentFile) bool {
	_, listed := f.entry(s.base)
	return listed || l.files.owns(f, s.base)
}

// endOf returns the end offset of a segment's batches, or its base offset if they are corrupt.
func (l *loader) endOf(f *dirListing, file segmentFile) (int64, error) {
	s := l.foundSegment(f, file)
	defer s.closeFiles()
	_, end, err := s.truncationPoint(math.MaxInt64)
	if errors.Is(err, kerr.CorruptMessage) || (err == nil && !s.fits(end-1)) {
		return s.base, nil
	}
	return end, err
}

// segmentFile is a .log file, or a .log.deleted file pending removal.
type segmentFile struct {
	vfs.Info
	name    string
	base    int64
	deleted bool
}

// listFiles fills f.entries and f.files, sorted by name. f.files omits dangling symlinks.
func (l *loader) listFiles(f *dirListing) (err error) {
	f.entries, err = l.dir.fs.ReadDir(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		return errNoPartitionDir
	} else if err != nil {
		return err
	}
	f.files = nil
	for _, e := range f.entries {
		name, deleted := strings.CutSuffix(e.Name, deletedSuffix)
		base, ok := parseFileName(name, logSuffix)
		if !ok || e.IsDir {
			continue
		}
		info, err := l.dir.fs.Stat(l.file(e.Name))
		if err == nil {
			f.files = append(f.files, segmentFile{Info: info, name: e.Name, base: base, deleted: deleted})
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
