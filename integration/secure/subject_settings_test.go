//go:build synctests && long

package secure

import (
	"net/url"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The console of each broker changes a subject with the rights of its visitor, although only one of them leads the registry.
func TestConsoleSubjectSettingsNeedRight(t *testing.T) {
	run(t, three, func(t *testing.T, s *site) {
		cl := manualClient(s)
		m, err := kadm.NewClient(cl).BrokerMetadata(t.Context())
		s.Check(err)
		s.CreateTopicOn(cl, "_schemas", []int32{3})
		s.Check(cl.ProduceSync(t.Context(), &kgo.Record{
			Topic: "_schemas", Key: []byte(`{"keytype":"SCHEMA","subject":"orders-value","version":1}`),
			Value: []byte(`{"subject":"orders-value","version":1,"id":1,"schema":"\"int\""}`),
		}).FirstErr())
		adopted, err := kadm.NewClient(cl).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{
			{Name: "blumfeld.schema.registry.owner", Value: &m.Cluster}, {Name: "cleanup.policy", Value: new("compact")},
		}, "_schemas")
		s.Check(err)
		s.Check(adopted[0].Err)
		createOnAll(s.Cluster, cl, browserRights("User:alice", kadm.OpDescribe, kadm.OpAlterConfigs).Topics("orders"),
			browserRights("User:bob", kadm.OpRead, kadm.OpWrite).Topics("orders"))
		for i, level := range []string{"FULL", "FORWARD", "FULL_TRANSITIVE"} {
			for _, change := range [][3]string{{"alice", "compatibility", level}, {"bob", "compatibility", "NONE"}, {"bob", "mode", "READONLY"}, {"alice", "mode", "IMPORT"}} {
				b := s.browser(i, change[0])
				form := url.Values{"token": {b.token()}, "name": {"orders-value"}, "setting": {change[1]}, "value": {change[2]}}
				if status, body := b.ask("POST", "/console/subject-settings", form); (status == 403) == (change[2] == level) {
					t.Errorf("%v: status %d:\n%s", change, status, body)
				}
				b.await("/console/subject?name=orders-value", 200, "Compatibility: "+level+". Mode: READWRITE.")
			}
		}
	})
}
