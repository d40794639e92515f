//go:build synctests && long

package bubble

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"blumfeld/integration/wait"
	"blumfeld/logstore/vfs"
)

const unopenedRecords = 10

// crashWithUnopenedLog crashes all replicas. Only broker 3 keeps the committed records, and it cannot open its log until
// the caller sets recovered.
func crashWithUnopenedLog(t *testing.T) (c *nodes, recovered *atomic.Bool) {
	c = startBooted(t, newNodes, 1, 2, 3)
	c.writeEach(1, unopenedRecords)
	c.writeBack(2, topic)
	recovered = new(atomic.Bool)
	c.node[2].inject = func(op vfs.Op) error {
		isSegment := strings.Contains(op.Path, "/"+topic+"-0/") && strings.HasSuffix(op.Path, ".log")
		if isSegment && op.Kind == vfs.OpOpen && !recovered.Load() {
			return syscall.EMFILE
		}
		return nil
	}
	for i := range c.node {
		c.cutKeepingLeast(i, topic)
		c.newBootID(i)
	}
	c.StartAll()
	wait.Pass(time.Minute)
	c.awaitAdvice("election is waiting for a log that broker 3 cannot open")
	return c, recovered
}

func TestElectionWaitsForTemporarilyUnavailableLog(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, recovered := crashWithUnopenedLog(t)
		recovered.Store(true)
		c.AwaitInSync(c.Admin, topic)
		if end := c.ends(topic)[0]; end != unopenedRecords {
			t.Errorf("the log ends at offset %d, but %d records were committed", end, unopenedRecords)
		}
	})
}

// This is the procedure in docs/operations/recovery/disks.md.
func TestUncleanElectionEndsWaitForLog(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, recovered := crashWithUnopenedLog(t)
		c.Stopped(2)
		c.electUnclean()
		c.writeEach(1, 1)

		recovered.Store(true)
		c.Start(2)
		c.AwaitInSync(c.Admin, topic)
		if end := c.ends(topic)[0]; end != 1 {
			t.Errorf("the log ends at offset %d, want only the record written after the election", end)
		}
		c.wantStrays(0, 0, 1)
	})
}
