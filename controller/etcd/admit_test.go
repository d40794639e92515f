//go:build system

package etcd

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	servererrors "go.etcd.io/etcd/server/v3/etcdserver/errors"

	"blumfeld/controller/store"
	"blumfeld/integration/wait"
)

// TestVoterWithEmptyDisk deletes the disk of a voter. This voter has already voted, and has acknowledged writes. The voter must
// return as a new member. If the old disk appears again, the cluster must refuse it.
func TestVoterWithEmptyDisk(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	putOnce(t, c.store(1), "k", []byte("v"))
	id := c.leader()
	old := c.store(id).server.MemberID()
	c.kill(id)
	saved := t.TempDir()
	if err := os.CopyFS(saved, os.DirFS(c.nodes[id].opts.Dir)); err != nil {
		t.Fatal(err)
	}
	c.wipe(id)
	c.begin(id)()
	if log := c.nodes[id].log.String(); strings.Contains(log, servererrors.ErrUnhealthy.Error()) {
		t.Error("the voter has waited for etcd's check of 5 s")
	}
	s := c.store(id)
	if ids := memberIDs(t, s); len(ids) != 3 || ids[old] || !ids[s.server.MemberID()] {
		t.Errorf("the voters are the members %v, want three with the new member %s and without the old one %s", ids, s.server.MemberID(), old)
	}
	if got := values(t, s, ""); got != "k=v" {
		t.Errorf("the new member has %q, want k=v", got)
	}
	// The new member must count for the majority. So the test kills one of the two old voters, and a write must still
	// succeed.
	c.kill(id%3 + 1)
	putOnce(t, s, "k", []byte("w"))

	c.kill(id)
	c.begin(id%3 + 1)()
	c.nodes[id].opts.Dir = saved
	c.begin(id)()
	if ids := memberIDs(t, c.store(id)); len(ids) != 3 || ids[old] || len(oldMembers(saved)) != 1 {
		t.Errorf("with the old disk, the members are %v and the kept folders %v, want a new member instead of %s", ids, oldMembers(saved), old)
	}
	c.expect(id, "k=w")
}

// TestTwoEmptyDisks deletes the disks of two of five voters at the same time. Both must return as new members while another voter
// writes. When both have returned, the new members must count for the majority.
func TestTwoEmptyDisks(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 5)
	c.begin(1, 2, 3, 4, 5)()
	for _, lost := range [][2]int32{{1, 2}, {3, 4}} {
		writer := c.store(5)
		stop, written := make(chan struct{}), make(chan struct{})
		go func() {
			defer close(written)
			for n := 0; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				ctx, cancel := context.WithTimeout(t.Context(), wait.Limit)
				if _, _, err := writer.Txn(ctx, nil, []store.Op{store.Put("n", fmt.Append(nil, n))}); err != nil {
					t.Errorf("write %d while voters %v return: %v", n, lost, err)
				}
				cancel()
			}
		}()
		before := memberIDs(t, writer)
		for _, id := range lost {
			c.kill(id)
		}
		for _, id := range lost {
			c.wipe(id)
		}
		c.begin(lost[:]...)()
		close(stop)
		<-written
		after := memberIDs(t, c.store(lost[0]))
		for id := range before {
			delete(after, id)
		}
		if len(after) != 2 {
			t.Errorf("voters %v have returned, and there are %d new members, want 2", lost, len(after))
		}
	}
	c.kill(5)
	c.kill(1)
	putOnce(t, c.store(2), "k", nil)
}
