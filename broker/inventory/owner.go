package inventory

import (
	"path/filepath"

	"blumfeld/logstore/vfs"
)

// ownerFile has the cluster id while meta.properties must not have it. Such a directory can serve for months before its next start.
const ownerFile = "broker.cluster"

// Owner returns the cluster of a directory that has replaced a lost one and has no cluster id yet, or "".
func Owner(fs vfs.FS, dir string) string {
	id, _ := vfs.ReadFile(fs, filepath.Join(dir, ownerFile), 1024)
	return string(id)
}

// Owner is the function Owner for all directories.
func (v *Inventory) Owner() string {
	for _, d := range v.dirs {
		if id := Owner(d.fs, d.Path()); id != "" {
			return id
		}
	}
	return ""
}
