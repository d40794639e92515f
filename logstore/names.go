package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"sort"
	"strings"
	"syscall"

	"blumfeld/logstore/vfs"

	"github.com/twmb/franz-go/pkg/kerr"
)

// maxNameBytes is the file name length limit of common file systems.
const maxNameBytes = 255

// Names reports whether the file system is case-insensitive, and its maximum file name length.
func (d *Dir) Names() (ignoresCase bool, maxBytes int) { return d.ignoresCase, d.maxName }

// probeNames determines the results of Names without writing anything. It requires meta.properties to exist.
func (d *Dir) probeNames() {
	_, err := d.fs.Stat(d.file(strings.ToUpper(metaPropertiesFile)))
	d.ignoresCase = err == nil
	tooLong := func(n int) bool {
		_, err := d.fs.Stat(d.file(strings.Repeat("x", n)))
		return errors.Is(err, syscall.ENAMETOOLONG)
	}
	if tooLong(maxNameBytes) {
		d.maxName = sort.Search(maxNameBytes, tooLong) - 1
	}
}

// hasCaseCollision reports whether subdir resolves to another topic's directory whose name differs only in case.
func (d *Dir) hasCaseCollision(subdir string) (bool, error) {
	if !d.ignoresCase {
		return false, nil
	}
	names, err := listSubdirs(d.fs, d.path)
	if err != nil || slices.Contains(names, subdir) {
		return false, err
	}
	return slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, subdir) }), nil
}

func (l *loader) checkCaseCollision() error {
	collides, err := l.dir.hasCaseCollision(path.Base(l.path))
	if collides {
		return fmt.Errorf("%s: the file system cannot store two topics whose names differ only in case: %w",
			l.path, kerr.InconsistentTopicID)
	}
	return err
}

// listSubdirs returns the names of the subdirectories of dir, including symlinks to directories.
func listSubdirs(fsys vfs.FS, dir string) ([]string, error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	return subdirsAmong(fsys, dir, entries)
}

// subdirsAmong is like listSubdirs, given the entries of dir.
func subdirsAmong(fsys vfs.FS, dir string, entries []vfs.Entry) ([]string, error) {
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		if e.IsLink {
			info, err := fsys.Stat(path.Join(dir, e.Name))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, err
			}
			e.IsDir = info.IsDir
		}
		if e.IsDir {
			names = append(names, e.Name)
		}
	}
	return names, nil
}

// parseSuffixedName parses "<topic>-<partition>.<id><suffix>".
func parseSuffixedName(name, suffix string) (tp topicPartition, id string, ok bool) {
	rest, ok := strings.CutSuffix(name, suffix)
	i := strings.LastIndexByte(rest, '.')
	if !ok || i < 0 {
		return tp, "", false
	}
	tp, ok = parseLogName(rest[:i])
	return tp, rest[i+1:], ok
}
