//go:build synctests && long

package bubble

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"blumfeld/integration/wait"
	"blumfeld/logstore/vfs"
)

// All replicas crash, and the only one that keeps the committed records cannot open its log at first.
func TestElectionWaitsForTemporarilyUnavailableLog(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const records = 10
		c := startBooted(t, newNodes, 1, 2, 3)
		c.writeEach(1, records)
		c.writeBack(2, topic)
		var recovered atomic.Bool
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

		recovered.Store(true)
		c.AwaitInSync(c.Admin, topic)
		ends, err := kadm.NewClient(c.Client()).ListEndOffsets(t.Context(), topic)
		c.Check(err)
		if end, _ := ends.Lookup(topic, 0); end.Offset != records {
			t.Errorf("the log ends at offset %d (%v), but %d records were committed", end.Offset, end.Err, records)
		}
	})
}
