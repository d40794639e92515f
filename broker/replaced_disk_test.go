package broker

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// A disk that has replaced a lost one has no cluster id in meta.properties. It must still refuse the backup of another cluster.
func TestReplacedDiskKnowsItsCluster(t *testing.T) { synctest.Test(t, testReplacedDiskKnowsItsCluster) }

func testReplacedDiskKnowsItsCluster(t *testing.T) {
	begin := func() (s store.Store, backup string) {
		s, backup = lastingStore{store.NewMem()}, filepath.Join(t.TempDir(), "backup")
		r := run(t, realFiles{}, config.Properties{"log.dirs": t.TempDir()}, s)
		r.dial().createTopic("t", 1)
		check(t, r.end())
		var contents bytes.Buffer
		check(t, metadata.WriteBackup(t.Context(), s, &contents))
		check(t, os.WriteFile(backup, contents.Bytes(), 0o600))
		return s, backup
	}
	s, own := begin()
	_, foreign := begin()
	dir := t.TempDir()
	r := run(t, realFiles{}, config.Properties{"log.dirs": dir}, s)
	r.dial().createTopic("later", 1)
	check(t, r.end())

	c := offlineConfig(t, dir, lastingStore{store.NewMem()})
	if err := Restore(t.Context(), c, foreign, io.Discard); err == nil || !strings.Contains(err.Error(), "belong to cluster") {
		t.Fatalf("the backup of another cluster gives the error %v", err)
	}
	check(t, Restore(t.Context(), c, own, io.Discard))
}
