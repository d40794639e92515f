//go:build synctests && long

package secure

import (
	"iter"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/wait"
)

// Alice's producer has no right on the cluster. Bob gets Describe on it, but not on her topic.
func TestRightsOnClientMetrics(t *testing.T) {
	runtime.GC() // two collections empty the pool of zstd decoders, which must not pass to another bubble
	runtime.GC()
	run(t, three, func(t *testing.T, s *site) {
		cl := manualClient(s)
		fillConsole(s, cl)
		createOnAll(s.Cluster, cl, browserRights("User:alice", kadm.OpWrite).Topics("payroll"), browserRights("User:bob", kadm.OpRead).Topics("orders"))
		_, err := cl.Request(t.Context(), &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeClientMetrics, ResourceName: "s",
			Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "metrics", Value: new("*")}, {Name: "interval.ms", Value: new("1000")}},
		}}})
		s.Check(err)
		wait.Pass(time.Second)
		producer := s.client(s.as("alice"), kgo.ClientID("paymaster"), kgo.UserMetricsFn(func() iter.Seq[kgo.Metric] {
			return slices.Values([]kgo.Metric{
				{Name: "whole", Type: kgo.MetricTypeGauge, ValueInt: 1},
				{Name: "part", Type: kgo.MetricTypeGauge, ValueInt: 1, Attrs: map[string]any{"topic": "payroll"}},
			})
		}))
		s.Check(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "payroll"}).FirstErr())

		alice, bob := s.browser(0, "alice"), s.browser(1, "bob")
		_, link, _ := strings.Cut(alice.await("/console/clients", 200, "paymaster"), `href="client?id=`)
		page := "/console/client?id=" + link[:22]
		alice.await(page, 200, "whole", "topic=payroll")
		bob.await(page, 404)
		if body := bob.await("/console/clients", 200, "Describe permission on the cluster"); strings.Contains(body, "paymaster") {
			t.Errorf("bob sees alice's client:\n%s", body)
		}

		createOnAll(s.Cluster, cl, browserRights("User:bob", kadm.OpDescribe).Clusters())
		seen := bob.await(page, 200, "whole")
		for i := range s.Brokers() {
			seen += s.browser(i, "bob").await("/metrics", 200)
		}
		if strings.Contains(seen, "payroll") || !strings.Contains(seen, `name="whole"`) {
			t.Errorf("bob sees:\n%s", seen)
		}
	})
}
