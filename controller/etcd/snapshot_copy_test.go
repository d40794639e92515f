//go:build system && !windows

package etcd

import (
	"path/filepath"
	"testing"
)

// TestFollowerFarBehindSwitchesToCopy runs the Windows workaround of snapshot_copy.go on other platforms, where the copy is left behind.
func TestFollowerFarBehindSwitchesToCopy(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	c.nodes[2].opts.copyBeforeSnapshot = true
	testFollowerFarBehind(t, c.calm())
	if copies, _ := filepath.Glob(filepath.Join(c.nodes[2].opts.Dir, "member", "snap", "db.tmp.*")); len(copies) == 0 {
		t.Error("the follower applied the snapshot without switching to a copy")
	}
}
