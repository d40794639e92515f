package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
)

// release is the packages of one run. Its folder can also have older files, which get no checksums.
type release struct {
	folder    string
	checksums []byte   // in the format of sha256sum
	paths     []string // of the packages, in the order written
}

// add saves packages.
func (r *release) add(packages ...file) error {
	for _, f := range packages {
		r.checksums = fmt.Appendf(r.checksums, "%x  %s\n", sha256.Sum256(f.data), f.name)
		r.paths = append(r.paths, filepath.Join(r.folder, f.name))
	}
	return save(r.folder, packages...)
}

func (r *release) writeChecksums() error {
	return save(r.folder, file{"SHA256SUMS", r.checksums, 0o644})
}

// save writes files into a folder. Their modes do not depend on the umask, because nfpm copies them into packages.
func save(folder string, files ...file) error {
	for _, f := range files {
		path := filepath.Join(folder, f.name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, f.data, f.mode); err != nil {
			return err
		}
		if err := os.Chmod(path, f.mode); err != nil {
			return err
		}
	}
	return nil
}

// load reads the files that match a pattern. There must be at least one.
func load(pattern string) (files []file, err error) {
	paths, err := filepath.Glob(pattern)
	if err != nil {
		return nil, err
	}
	if len(paths) == 0 {
		return nil, fmt.Errorf("no file matches %s", pattern)
	}
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		files = append(files, file{filepath.Base(path), data, 0o644})
	}
	return files, nil
}
