package api

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller"
	"blumfeld/logstore/vfs"
	"blumfeld/security/acl"
)

// replicasIn prints a response in short form, without the free space. In its lines, e56
// means the error code 56.
func replicasIn(r *kmsg.DescribeLogDirsResponse) (out []string) {
	for _, d := range r.Dirs {
		out = append(out, fmt.Sprintf("%s e%d", d.Dir, d.ErrorCode))
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				out = append(out, fmt.Sprintf("%s-%d size %d lag %d future %v", t.Topic, p.Partition, p.Size, p.OffsetLag, p.IsFuture))
			}
		}
	}
	return out
}

func TestDescribeLogDirs(t *testing.T) {
	f := newFixture(t)
	f.topic("b", 1)
	f.topic("a", 2)
	f.append("a", 1, 1)
	size := f.partition("a", 1).Log().Size()
	if size == 0 {
		t.Fatal("the log is empty after an append")
	}
	full := fmt.Sprintf("a-1 size %d lag 0 future false", size)
	f.versions(kmsg.NewPtrDescribeLogDirsRequest(), func(v int16) {
		for _, c := range []struct {
			what string
			ask  map[string][]int32 // nil for a null list
			want []string
		}{
			{"all", nil, []string{"/data e0", "a-0 size 0 lag 0 future false", full, "b-0 size 0 lag 0 future false"}},
			{"none", map[string][]int32{}, []string{"/data e0"}},
			{"one partition, named twice", map[string][]int32{"a": {1, 1}}, []string{"/data e0", full}},
			{"unknown", map[string][]int32{"a": {2, -1}, "none": {0}}, []string{"/data e0"}},
		} {
			r := kmsg.NewPtrDescribeLogDirsRequest()
			r.Version = v
			if c.ask != nil {
				r.Topics = []kmsg.DescribeLogDirsRequestTopic{}
			}
			for topic, partitions := range c.ask {
				r.Topics = append(r.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: topic, Partitions: partitions})
			}
			got := ask[*kmsg.DescribeLogDirsResponse](f, r)
			equal(t, fmt.Sprint("version ", v, ": ", c.what), replicasIn(got), c.want)
			d := got.Dirs[0]
			if known := d.TotalBytes > 0 && d.UsableBytes > 0 && d.UsableBytes <= d.TotalBytes; known != (v >= 4) {
				t.Errorf("version %d: %d usable bytes of %d; want both numbers from version 4 on, and none before", v, d.UsableBytes, d.TotalBytes)
			}
			if d.IsCordoned {
				t.Error("the response says that the directory is cordoned")
			}
		}
	})
}

func TestDescribeLogDirsListsMovingReplicaOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, "log.dirs", "/data,/more")
		f.topic("a", 1)
		for _, target := range []int{1, 0} {
			to := f.Partitions.Dirs()[target]
			f.observer.Store(new(func(op vfs.Op) {
				if op.Kind != vfs.OpSpace || op.Path != "/more" {
					return
				}
				f.observer.Store(nil)
				if err := f.Partitions.Move("a", 0, to); err != nil {
					t.Error(err)
				}
				synctest.Wait()
			}))
			got := replicasIn(ask[*kmsg.DescribeLogDirsResponse](f, &kmsg.DescribeLogDirsRequest{Version: 5}))
			equal(t, "directory after the request", f.partition("a", 0).Log().Dir().Path(), to.Path())
			if n := strings.Count(fmt.Sprint(got), "a-0"); n != 1 {
				t.Errorf("during a move to %s, the response lists the replica %d times: %q", to.Path(), n, got)
			}
		}
	})
}

func TestNodesGetSizesWithClusterAction(t *testing.T) {
	f := newFixture(t)
	f.Policy, f.sender = new(acl.Policy), Identity{Principal: "User:node2"}
	plain, marked := &kmsg.DescribeLogDirsRequest{Version: 5}, &kmsg.DescribeLogDirsRequest{Version: 5}
	marked.UnknownTags.Set(controller.SizesTag, nil)
	refused := kerr.ClusterAuthorizationFailed.Code
	equal(t, "marked, without rights", ask[*kmsg.DescribeLogDirsResponse](f, marked).ErrorCode, refused)
	f.allow(acl.ClusterAction, acl.Cluster())
	equal(t, "marked", ask[*kmsg.DescribeLogDirsResponse](f, marked).ErrorCode, 0)
	equal(t, "not marked", ask[*kmsg.DescribeLogDirsResponse](f, plain).ErrorCode, refused)
}
