//go:build synctests && long

package bubble

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/broker"
	"blumfeld/controller/metadata"
	"blumfeld/integration/wait"
	"blumfeld/internal/clusterfile"
)

// groupFile writes a cluster file with one setting of the group.
func (q *workQueue) groupFile(key, value string) string {
	path := filepath.Join(q.T.TempDir(), "cluster.yaml")
	text := fmt.Appendf(nil, "groups:\n  %s:\n    config: {%s: %q}\n", queueGroup, key, value)
	q.Check(os.WriteFile(path, text, 0o600))
	return path
}

// setters returns the ways to set one property of the group.
func (q *workQueue) setters() map[string]func(key, value string) error {
	result := func(code int16, message *string) error {
		if code == 0 {
			return nil
		}
		return admin.Refusal(kerr.ErrorForCode(code), *message)
	}
	incremental := func(node int, validateOnly bool) func(key, value string) error {
		return func(key, value string) error {
			in := &kmsg.IncrementalAlterConfigsRequest{ValidateOnly: validateOnly}
			in.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
				ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: queueGroup,
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
			}}
			out, err := in.RequestWith(q.T.Context(), q.Broker(node))
			q.Check(err)
			return result(out.Resources[0].ErrorCode, out.Resources[0].ErrorMessage)
		}
	}
	return map[string]func(key, value string) error{
		"broker 1": incremental(0, false), "broker 2": incremental(1, false), "validate only": incremental(2, true),
		"controller listener": incremental(3, false),
		"AlterConfigs": func(key, value string) error {
			configs := []kmsg.AlterConfigsRequestResourceConfig{{Name: key, Value: &value}}
			if backoff := "share.retry.backoff.ms"; key != backoff { // the request replaces all properties
				configs = append(configs, kmsg.AlterConfigsRequestResourceConfig{Name: backoff, Value: new("1000")})
			}
			in := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{
				{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: queueGroup, Configs: configs},
			}}
			out, err := in.RequestWith(q.T.Context(), q.Admin)
			q.Check(err)
			return result(out.Resources[0].ErrorCode, out.Resources[0].ErrorMessage)
		},
		"cluster config set": func(key, value string) error {
			return q.command(fmt.Sprintf("cluster config set --group %s %s=%s", queueGroup, key, value))
		},
		"cluster apply": func(key, value string) error {
			return q.command("cluster apply --yes " + q.groupFile(key, value))
		},
	}
}

// setEverywhere expects each way to reject a setting with this cause, or to accept it if the cause is empty.
func (q *workQueue) setEverywhere(key, value, cause string) {
	q.T.Helper()
	for way, set := range q.setters() {
		if err := set(key, value); (err == nil) != (cause == "") || !strings.Contains(fmt.Sprint(err), cause) {
			q.T.Errorf("%s, %s=%q: error %v, want %q", way, key, value, err, cause)
		}
	}
}

func TestQueueSettingsOnEveryPath(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newNodesWithControllers(t, fewPartitions()...)
		c.run(0, 1, 2, 3, 4, 5)
		c.CreateTopic(c.Admin, topic, 1)
		q := newWorkQueue(c, "share.retry.backoff.ms=1000")
		err := q.command("cluster config share.delivery.delay.ms --group " + queueGroup)
		if !strings.Contains(fmt.Sprint(err), "is not set") {
			t.Errorf("showing a setting that the group lacks: %v", err)
		}
		q.setEverywhere("share.retry.backoff.ms", "-1", "at least 0")
		q.setEverywhere("share.delivery.delay.ms", "604800001", "no more than 604800000")
		q.setEverywhere("share.retry.backoff.max.ms", "999", "greater than or equal to share.retry.backoff.ms")
		q.setEverywhere("share.delivery.time.header", "a\ab", "printable")
		q.setEverywhere("share.ordering", "partition", "none, key")

		q.produce("a1")
		q.work()
		q.want("a1")
		q.setEverywhere("share.ordering", "none", "only while the group has no members")
		q.setEverywhere("share.ordering", "key", "")
		if err := q.command("cluster config unset share.ordering --group " + queueGroup); err == nil {
			t.Error("share.ordering was removed from a group with a member")
		}
		q.configure("share.delivery.delay.ms=5")
		q.stop()
		q.setEverywhere("share.ordering", "none", "")
	})
}

// A node whose last announcement is from an older version could return and lead a partition.
func TestQueueSettingsWaitForTheClusterFormat(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newNodesWithControllers(t, fewPartitions()...)
		c.run(0, 1, 2, 3, 4, 5)
		for i := range c.node {
			c.Kill(i)
		}
		old, _ := c.image().Node(6)
		old.Format = metadata.Format6
		_, setFormat := c.image().SetFormat(metadata.Format6)
		_, _, err := c.quorum.data.Txn(t.Context(), nil, append(metadata.Announce(6, old), setFormat))
		c.Check(err)

		c.run(0, 1, 2, 3, 4)
		q := &workQueue{nodes: c}
		for key, value := range map[string]string{
			"share.retry.backoff.ms": "1", "share.retry.backoff.max.ms": "5000", "share.ordering": "key",
			"share.delivery.delay.ms": "1", "share.delivery.time.header": "due",
		} {
			q.setEverywhere(key, value, "until all nodes are upgraded")
		}
		q.configure("share.auto.offset.reset=earliest")
		c.run(5)
		wait.True(t, func() bool { return c.image().Format() >= metadata.Format7 })
		wait.Pass(time.Second)
		q.setEverywhere("share.ordering", "key", "")
	})
}

// The file neither keeps a restarted broker down nor changes the ordering of a group with members.
func TestInitWaitsForAnEmptyQueue(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		q := startWorkQueue(t)
		q.produce("a1")
		q.work()
		q.want("a1")
		q.stop()
		q.Check(q.command("cluster config unset share.ordering share.auto.offset.reset --group " + queueGroup))
		q.work()
		q.awaitSharers(q.Admin, queueGroup, 1)

		file, err := clusterfile.Load(q.groupFile("share.ordering", "key"), os.Getenv)
		q.Check(err)
		q.node[0].adjust = func(c *broker.Config) { c.Init = file }
		q.Stop(0)
		q.run(0)
		q.wantLogged(0, "only while the group has no members")
		if got := q.setting("share.ordering"); got != "" {
			t.Errorf("share.ordering is %s in a group with a member", got)
		}
		q.stop()
		wait.True(t, func() bool { return q.setting("share.ordering") == "key" })
	})
}
