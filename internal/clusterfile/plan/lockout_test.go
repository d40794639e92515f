package plan

import (
	"strings"
	"testing"

	"blumfeld/security/acl"
)

// acls turns entries of the form "PRINCIPAL allow|deny OPERATION RESOURCE [HOST]" into a file with one on each line.
func acls(entries ...string) string {
	text := "acls:\n"
	for _, entry := range entries {
		w := append(strings.Fields(entry), "*")
		text += "- {principal: '" + w[0] + "', " + w[1] + ": " + w[2] +
			", resources: '" + w[3] + "', host: '" + w[4] + "'}\n"
	}
	return text
}

func TestACLLockout(t *testing.T) {
	const (
		own    = "ci allow all cluster"
		topics = "ci allow all topic:*"
		other  = "app allow read topic:a"
		topicA = "topics: {a: }\n"
	)
	ci := Options{Prune: true, Caller: Caller{Principal: "User:ci"}}
	unknown := Options{Prune: true}
	allowIfNone := func(values ...bool) func(*State) { return func(s *State) { s.Access.AllowIfNone = values } }
	runCases(t, []planCase{
		{name: "own ACLs are kept", have: acls(own, topics, "old allow all cluster"), file: acls(other), options: ci,
			want: []string{
				"create acl allow User:app read topic:a", "delete acl allow User:old all cluster",
				"? User:ci all cluster", "? User:ci all topic:*", "? User:old loses ClusterAction",
			}},
		{name: "a needed ACL for everyone is kept", options: ci, file: topicA + acls(own),
			have: topicA + acls(own, "* allow all topic:a", "* allow read topic:b"),
			want: []string{"delete acl allow User:* read topic:b", "? User:* all topic:a"}},
		{name: "deny on the cluster", have: acls(own), file: acls(own, "* deny alter cluster"), options: ci,
			want: []string{"! f:3: this ACL could lock out User:ci: it denies alter on cluster"}},
		{name: "deny from one host", have: acls(own), file: acls(own, "ci deny all cluster 10.0.0.0/8"), options: ci,
			want: []string{"! f:3: this ACL could lock out"}},
		{name: "deny on a declared topic", have: topicA + acls(own, topics), options: ci,
			file: topicA + acls(own, topics,
				"ci deny all topic:a*"), want: []string{"! it denies describe on topic:a"}},
		{name: "harmless denials", have: topicA + acls(own, topics), options: ci,
			file: topicA + acls(own, topics, "* deny delete topic:a", "app deny all cluster"),
			want: []string{"create acl deny User:* delete topic:a", "create acl deny User:app all cluster"}},
		{name: "first ACL on the cluster", file: acls("app allow describe cluster"), adjust: allowIfNone(true),
			options: ci,
			want:    []string{"! f:2: this ACL could lock out User:ci: allow.everyone.if.no.acl.found"}},
		{name: "first ACL on a topic, setting hidden", have: topicA, file: topicA + acls(other),
			adjust: allowIfNone(false, true), options: ci, want: []string{"! stops granting describe on topic:a"}},
		{name: "own ACL comes first", file: acls("app allow describe cluster", own), adjust: allowIfNone(true),
			options: ci,
			want:    []string{"create acl allow User:ci all cluster", "create acl allow User:app describe cluster"}},
		{name: "super user by inference", have: acls("ci allow read topic:a"), file: acls("* deny all cluster"),
			options: ci,
			want:    []string{"create acl deny User:* all cluster", "delete acl allow User:ci read topic:a"}},
		{name: "listed super user", have: acls(own), file: acls(other), options: ci,
			adjust: func(s *State) { s.Access.SuperUsers = []string{"User:ci"} },
			want: []string{
				"create acl allow User:app read topic:a", "delete acl allow User:ci all cluster", "? loses ClusterAction",
			}},
		{name: "unknown principal", have: acls(own, "old allow describe cluster"), file: acls(other), options: unknown,
			want: []string{
				"create acl allow User:app read topic:a", "delete acl allow User:old describe cluster",
				"? User:ci all cluster",
			}},
		{name: "unknown principal denied", have: acls(own), file: acls(own, "ci deny alter cluster"), options: unknown,
			want: []string{"! only the broker knows"}},
		{name: "ACLs of brokers and corrupt ACLs", have: acls(other, "node allow cluster-action cluster"),
			file:    acls(other),
			options: ci, want: []string{"? brokers may need it", "? corrupt"},
			adjust: func(s *State) {
				standIn := acl.StandIn("1")
				standIn.Damaged = false
				s.Access.ACLs = append(s.Access.ACLs, standIn)
			}},
	})
}

func TestQuotaLockout(t *testing.T) {
	const (
		tiny     = "{user: <default>, request_percentage: 0.01}"
		generous = "{user: ci, request_percentage: 50}"
	)
	ci := Options{Prune: true, Caller: Caller{Principal: "User:ci", ClientID: "blumfeld"}}
	runCases(t, []planCase{
		{name: "default", file: "quotas: [" + tiny + "]", options: ci,
			want: []string{"! f:1: request_percentage=0.01"}},
		{name: "client ID", file: "quotas: [{client-id: blumfeld, controller_mutation_rate: 0.5}]", options: ci,
			want: []string{"! could lock out the caller"}},
		{name: "overridden", have: "quotas: [" + generous + "]", file: "quotas: [" + tiny + ", " + generous + "]",
			options: ci,
			want:    []string{"create quota user=<default>: request_percentage=0.01"}},
		{name: "override pruned", have: "quotas: [" + tiny + ", " + generous + "]", file: "quotas: [" + tiny + "]",
			options: ci,
			want:    []string{"! could lock out the caller"}},
		{name: "another user", file: "quotas: [{user: app, request_percentage: 0.01}]", options: ci,
			want: []string{"create quota user=app: request_percentage=0.01"}},
		{name: "unknown principal", file: "quotas: [{user: app, request_percentage: 0.01}]",
			want: []string{"! could lock out the caller"}},
	})
}
