//go:build unix

package etcd

import (
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/datadir"
)

func TestMemberWithUnreadableLogIsArchived(t *testing.T) {
	dir := t.TempDir()
	if err := os.MkdirAll(datadir.ToSnapDir(dir), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(datadir.ToWALDir(dir), datadir.ToWALDir(dir)); err != nil { // even root cannot read a loop
		t.Fatal(err)
	}
	if err := retireMember(dir); err != nil {
		t.Fatal(err)
	}
	if kept, err := filepath.Glob(filepath.Join(dir, "member-old-*", "snap")); len(kept) != 1 {
		t.Errorf("the archives are %v (%v), want one", kept, err)
	}
}
