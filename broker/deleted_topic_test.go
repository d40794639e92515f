package broker

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// After the backup, a mirror or an import can have brought the id of a deleted topic back.
func TestRestoreForgetsDeletions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, old, restored := t.TempDir(), lastingStore{store.NewMem()}, lastingStore{store.NewMem()}
		r := run(t, realFiles{}, config.Properties{"log.dirs": dir}, old)
		c := r.dial()
		c.createTopic("t", 1)
		c.deleteTopic("t")
		var backup bytes.Buffer
		file := filepath.Join(t.TempDir(), "backup")
		for _, err := range []error{
			r.end(), metadata.WriteBackup(t.Context(), old, &backup), os.WriteFile(file, backup.Bytes(), 0o600),
			Restore(t.Context(), offlineConfig(t, dir, restored), file, io.Discard),
		} {
			if err != nil {
				t.Fatal(err)
			}
		}
		for want, s := range []store.Store{restored, old} {
			if kvs, _, err := s.Range(t.Context(), "meta/deleted/"); err != nil || len(kvs) != want {
				t.Errorf("the deletions are %v, error %v; want %d", kvs, err, want)
			}
		}
	})
}
