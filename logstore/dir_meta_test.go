package logstore

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"blumfeld/logstore/vfs"
)

// noRoomForMeta is a disk that is too full to replace meta.properties.
type noRoomForMeta struct{ vfs.FS }

func (d noRoomForMeta) Rename(from, to string) error {
	if filepath.Base(to) == metaPropertiesFile {
		return syscall.ENOSPC
	}
	return d.FS.Rename(from, to)
}

// compat/connect tests that Apache Kafka refuses a directory with the guard.
func TestKafkaGuard(t *testing.T) {
	const (
		unnamed = "directory.id=4L6g3nShT-eMCtK--X86sw\nnode.id=3\nversion=1\n"
		named   = "#\ncluster.id=ours\n" + unnamed
	)
	for name, c := range map[string]struct {
		disk                    vfs.FS
		clusterID, before, want string
	}{
		"a new directory":   {vfs.OS{}, "ours", unnamed, named + kafkaGuard},
		"an upgrade":        {vfs.OS{}, "ours", named, named + kafkaGuard},
		"a full disk":       {noRoomForMeta{vfs.OS{}}, "ours", named, named},
		"a restart":         {vfs.OS{}, "ours", "# kept\n" + named + kafkaGuard, "# kept\n" + named + kafkaGuard},
		"another cluster's": {vfs.OS{}, "other", named, named},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), metaPropertiesFile)
			if err := os.WriteFile(file, []byte(c.before), 0o600); err != nil {
				t.Fatal(err)
			}
			d, err := OpenDir(c.disk, filepath.Dir(file), DirOptions{NodeID: 3})
			if err != nil {
				t.Fatal(err)
			}
			defer d.Close()
			if err := d.SetClusterID(c.clusterID); (err == nil) != (c.clusterID == "ours") {
				t.Errorf("SetClusterID returned %v", err)
			}
			if got, err := os.ReadFile(file); string(got) != c.want {
				t.Errorf("the file has %q, error %v; want %q", got, err, c.want)
			}
		})
	}
}
