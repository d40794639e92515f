package cluster

import (
	"testing"

	"blumfeld/admin"
)

func TestDirByItsEntryInLogDirs(t *testing.T) {
	dirs := []admin.Dir{{Broker: 1, Path: "/srv/a/data"}, {Broker: 1, Path: "/srv/b/data"}, {Broker: 2, Path: "/srv/more"}, {Broker: 1, Path: `C:\kafka\more`}}
	for name, want := range map[string]int{"/srv/b/data/": 1, "./a/data": 0, "../b/data": 1, "more": 3, "data": -1, "/a/data": -1, "ore": -1} {
		if got := indexOfDir(dirs, 1, name); got != want {
			t.Errorf("%s is directory %d, want %d", name, got, want)
		}
	}
}
