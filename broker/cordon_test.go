package broker

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
)

func TestCordonedLogDirs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const key = "cordoned.log.dirs"
		c := start(t, config.Properties{"node.id": "1", "log.dirs": "/a,/b", key: "*"}).dial()
		create := func(name string) error {
			return kerr.ErrorForCode(ask[*kmsg.CreateTopicsResponse](c, &kmsg.CreateTopicsRequest{
				Version: 7, TimeoutMillis: 1000, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 2, ReplicationFactor: 1}},
			}).Topics[0].ErrorCode)
		}
		grow := func() error {
			return kerr.ErrorForCode(ask[*kmsg.CreatePartitionsResponse](c, &kmsg.CreatePartitionsRequest{
				Version: 3, TimeoutMillis: 1000, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "t", Count: 3}},
			}).Topics[0].ErrorCode)
		}
		want := func(cordoned string, got, want error) {
			t.Helper()
			var dirs string
			for _, d := range ask[*kmsg.DescribeLogDirsResponse](c, &kmsg.DescribeLogDirsRequest{Version: 5}).Dirs {
				if d.IsCordoned {
					dirs += d.Dir
				}
			}
			if dirs != cordoned || got != want {
				t.Fatalf("%q is cordoned, want %q; the error is %v, want %v", dirs, cordoned, got, want)
			}
		}
		want("/a/b", create("t"), kerr.InvalidReplicationFactor)
		check(t, c.set(key+"="))
		want("", create("t"), nil)
		check(t, c.set(key+"=/b,/a"))
		want("/a/b", create("u"), kerr.InvalidReplicationFactor)
		want("/a/b", grow(), kerr.InvalidReplicationFactor)
		check(t, c.set(key+"=/a"))
		want("/a", grow(), nil)
		want("/a", create("u"), nil)
		if _, in := c.logDirs("u"); in[0] != "/b" || in[1] != "/b" {
			t.Errorf("the new partitions are in %v", in)
		}
		want("/a", c.moveTo("u", "/a"), kerr.InvalidReplicaAssignment)
		c.refuses("Missing entries : /c", key+"=/c")
		check(t, c.set(key+"="))
		want("", c.moveTo("u", "/a"), nil)
	})
}
