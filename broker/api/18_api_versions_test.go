package api

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller"
)

func TestApiVersions(t *testing.T) {
	f := newFixture(t)
	f.versions(kmsg.NewPtrApiVersionsRequest(), func(v int16) {
		for name, want := range map[string]int16{"client.1-x": 0, "": 42, "-x": 42, "a b": 42} {
			r := kmsg.NewPtrApiVersionsRequest()
			r.Version, r.ClientSoftwareName, r.ClientSoftwareVersion = v, name, "1.0"
			if v < 3 { // older requests do not name the client's software
				want = 0
			}
			got := ask[*kmsg.ApiVersionsResponse](f, r)
			equal(t, fmt.Sprintf("version %d, %q", v, name), got.ErrorCode, want)
			if want != 0 {
				equal(t, "number of API keys", len(got.ApiKeys), 0)
				continue
			}
			served := make(map[int16]bool)
			for _, k := range got.ApiKeys {
				a := f.table.Lookup(k.ApiKey)
				if a == nil || a.Min != k.MinVersion || a.Max != k.MaxVersion {
					t.Errorf("ApiVersions returns %+v, want the API in the table: %+v", k, a)
				}
				served[k.ApiKey] = true
			}
			equal(t, "number of API keys", len(served), len(Table())-2) // see TestTelemetryIsListedOnDemand
			supported, finalized, epoch := "[]", "[]", int64(-1)
			if v >= 3 {
				supported, finalized = "[metadata.version 30-33]", "[eligible.leader.replicas.version 1-1 group.version 1-1 kraft.version 1-1 metadata.version 33-33 share.version 2-2 streams.version 1-1 transaction.version 2-2]"
				epoch = f.Controller.Image().FeaturesEpoch()
			}
			if v >= 4 {
				supported = "[eligible.leader.replicas.version 0-1 group.version 0-1 kraft.version 0-1 metadata.version 30-33 share.version 0-2 streams.version 0-1 transaction.version 0-2]"
			}
			var finalizedNow, supportedNow []string
			for _, l := range got.FinalizedFeatures {
				finalizedNow = append(finalizedNow, fmt.Sprintf("%s %d-%d", l.Name, l.MinVersionLevel, l.MaxVersionLevel))
			}
			for _, l := range got.SupportedFeatures {
				supportedNow = append(supportedNow, fmt.Sprintf("%s %d-%d", l.Name, l.MinVersion, l.MaxVersion))
			}
			equal(t, "features", fmt.Sprint(supportedNow, finalizedNow, got.FinalizedFeaturesEpoch), fmt.Sprint(supported, " ", finalized, " ", epoch))
		}
	})
}

// TestExpectedBroker covers KIP-1242: the client names the cluster and the node that it wants to reach.
func TestExpectedBroker(t *testing.T) {
	f := newFixture(t)
	cluster, other, none := f.Partitions.Image().ClusterID(), "another", ""
	for _, c := range []struct {
		what    string
		cluster *string
		node    int32
		want    error
	}{
		{"no cluster and no node", nil, -1, nil},
		{"this broker", &cluster, f.NodeID, nil},
		{"another node", &cluster, f.NodeID + 1, kerr.RebootstrapRequired},
		{"a node below -1", &cluster, -2, kerr.RebootstrapRequired},
		{"another cluster", &other, f.NodeID, kerr.RebootstrapRequired},
		{"an empty cluster id", &none, f.NodeID, kerr.RebootstrapRequired},
		{"a cluster without a node", &cluster, -1, kerr.InvalidRequest},
		{"a node without a cluster", nil, f.NodeID, kerr.InvalidRequest},
	} {
		f.versions(kmsg.NewPtrApiVersionsRequest(), func(v int16) {
			r := kmsg.NewPtrApiVersionsRequest()
			r.Version, r.ClientSoftwareName, r.ClientSoftwareVersion = v, "client", "1.0"
			r.ClusterID, r.NodeID = c.cluster, c.node
			want := c.want
			if v < 5 {
				want = nil
			}
			got := ask[*kmsg.ApiVersionsResponse](f, r)
			equal(t, fmt.Sprintf("version %d, %s", v, c.what), got.ErrorCode, code(want))
			equal(t, "the response has API keys", len(got.ApiKeys) > 0, want == nil)
		})
	}
}

// TestFeaturesForOldClients checks that responses in versions before 4 leave out features whose minimum
// level is 0.
func TestFeaturesForOldClients(t *testing.T) {
	features := []controller.Feature{{Name: "a", Min: 0, Max: 2}, {Name: "b", Min: 1, Max: 2}}
	for version, want := range map[int16]int{3: 1, 4: 2} {
		equal(t, fmt.Sprint("version ", version), len(supportedFeatures(features, version)), want)
	}
}
