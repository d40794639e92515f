package broker

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/integration/wait"
)

// moveTo asks to move partition 0 to a log directory.
func (c *client) moveTo(topic, dir string) error {
	c.t.Helper()
	out := ask[*kmsg.AlterReplicaLogDirsResponse](c, &kmsg.AlterReplicaLogDirsRequest{Version: 2, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
		{Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: topic, Partitions: []int32{0}}}},
	}})
	return kerr.ErrorForCode(out.Topics[0].Partitions[0].ErrorCode)
}

func TestRelativeLogDirsHaveAbsoluteNames(t *testing.T) {
	t.Chdir(t.TempDir())
	here, err := os.Getwd()
	check(t, err)
	first, second := filepath.Join(here, "first"), filepath.Join(here, "second")
	c := startOnOS(t, config.Properties{"log.dirs": "first,./second/", "cordoned.log.dirs": "./second/", "node.id": "1"}, "").dial()
	c.createTopic("t", 1)
	if all, in := c.logDirs("t"); len(all) != 2 || in[0] != first {
		t.Fatalf("the directories are %v, and the partition is in %s", all, in[0])
	}
	if err := c.moveTo("t", second); err != kerr.InvalidReplicaAssignment {
		t.Fatalf("a move to the cordoned directory ends with %v", err)
	}
	c.alter("broker 1", "cordoned.log.dirs", " ")
	for _, to := range [][2]string{{second, second}, {"first", first}} {
		check(t, c.moveTo("t", to[0]))
		wait.Until(t, "the partition is only in "+to[1], func() bool {
			_, in := c.logDirs("t")
			folders, _ := filepath.Glob(filepath.Join(to[1], "t-0"))
			return in[0] == to[1] && len(folders) == 1
		})
	}
}
