package pod

import (
	"errors"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"testing"

	"blumfeld/logstore/vfs"
)

func TestRetiredDataDirStaysRetiredAfterPowerLoss(t *testing.T) {
	s, disk := Settings{DataDir: "/data"}, vfs.NewMem(nil)
	if err := disk.Mkdir(s.DataDir); err != nil {
		t.Fatal(err)
	}
	if err := disk.SyncDir("/"); err != nil {
		t.Fatal(err)
	}
	if err := s.retireDataDir(disk, slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		if _, err := disk.CrashClone(random).Stat(s.DataDir); !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("the data directory is back after a power loss: %v", err)
		}
	}
}
