//go:build synctests && long

package bubble

import (
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"blumfeld/broker"
	"blumfeld/logstore/vfs"
)

// A recovery that overlooks a local log rewinds the group to the end of the uploaded records. Each subtest fails one of
// the reads that find the log.
func TestRecoverDoesNotOverlookUnreadableLog(t *testing.T) {
	t.Parallel()
	for nth, injected := int32(1), true; injected; nth++ {
		injected = false
		t.Run(fmt.Sprint(nth), func(t *testing.T) {
			runBubble(t, func(t *testing.T) { injected = recoverWithFailedRead(t, nth) })
		})
	}
}

func recoverWithFailedRead(t *testing.T, nth int32) (injected bool) {
	h := firstHeir(t, 1)
	h.refuse(h.folder("kept"))
	h.write("", "kept", 0)
	h.commit("kept", 3)
	h.settle()
	h.loseMetadata()
	for partition := range 3 { // so that the offset comes from the bucket
		h.Check(h.node[0].disk.RemoveAll(fmt.Sprint(dataDir, "/__consumer_offsets-", partition)))
	}

	var reads atomic.Int32
	h.node[0].inject = func(op vfs.Op) error {
		listsLogs := op.Kind == vfs.OpReadDir && op.Path == dataDir
		identifiesLog := op.Kind == vfs.OpOpen && strings.HasSuffix(op.Path, "/kept-0/partition.metadata")
		if (listsLogs || identifiesLog) && reads.Add(1) == nth {
			return syscall.ENOMEM
		}
		return nil
	}
	_, err := h.try("", broker.MetadataFiles{TakeOver: true})
	injected = reads.Load() >= nth
	h.node[0].inject = nil
	if err != nil && injected {
		h.recover("", true)
	} else {
		h.Check(err)
	}

	h.begin(1)
	h.check()
	h.wantOffset("kept", 3)
	return injected
}
