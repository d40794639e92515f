package plan

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/admin"
	"blumfeld/internal/clusterfile"
	"blumfeld/security/acl"
)

func parse(t *testing.T, text string) *clusterfile.File {
	t.Helper()
	getenv := func(string) string { return "secret" }
	file, err := clusterfile.Parse("f", strings.NewReader(text), clusterfile.Environment{Getenv: getenv})
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// stateOf returns the state of a cluster of three brokers to which a file has been applied.
func stateOf(t *testing.T, text string) *State {
	file := parse(t, text)
	s := &State{
		Brokers: 3, Topics: make(map[string]*Topic), Groups: make(map[string]admin.Settings),
		Users:  make(map[string]User),
		Access: Access{Enabled: true, AllowIfNone: []bool{false}, ClusterOperations: acl.Operations(acl.ClusterType)},
	}
	for _, topic := range file.Topics {
		defaults := clusterfile.Config{"cleanup.policy": "delete", "retention.ms": "1000", "retention.bytes": "-1"}
		s.Topics[topic.Name] = &Topic{
			Topic:    &admin.Topic{Name: topic.Name, Partitions: make([]*admin.Partition, max(topic.Partitions, 1))},
			Replicas: 3, Settings: settingsOf(topic.Config, defaults),
		}
	}
	for _, g := range file.Groups {
		s.Groups[g.Name] = settingsOf(g.Config, nil)
	}
	for _, u := range file.Users {
		s.Users[u.Name] = User{u.Mechanisms, Matches}
	}
	for _, a := range file.ACLs {
		s.Access.ACLs = append(s.Access.ACLs, a.Binding)
	}
	for _, q := range file.Quotas {
		s.Quotas = append(s.Quotas, q.Quota)
	}
	return s
}

func settingsOf(own, defaults clusterfile.Config) admin.Settings {
	var settings admin.Settings
	for key, value := range own {
		settings = append(settings, admin.Setting{Name: key, Value: value, Own: true})
	}
	for key, value := range defaults {
		if _, overridden := own[key]; !overridden {
			settings = append(settings, admin.Setting{Name: key, Value: value})
		}
	}
	return settings
}

type planCase struct {
	name, have, file string
	adjust           func(*State)
	options          Options
	// want has the changes, followed by a part of each warning after "? ", or a part of the error after "! ".
	want []string
}

func runCases(t *testing.T, cases []planCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			state := stateOf(t, c.have)
			if c.adjust != nil {
				c.adjust(state)
			}
			var got []string
			if p, err := Make(parse(t, c.file), state, c.options); err != nil {
				got = []string{"! " + err.Error()}
			} else {
				for _, change := range p.Changes {
					got = append(got, change.String())
				}
				for _, warning := range p.Warnings {
					got = append(got, "? "+warning)
				}
			}
			matches := func(got, want string) bool {
				isPart := strings.ContainsAny(want[:1], "?!") && got[0] == want[0]
				return got == want || (isPart && strings.Contains(got, want[2:]))
			}
			if !slices.EqualFunc(got, c.want, matches) {
				t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(c.want, "\n"))
			}
		})
	}
}

const everything = `
topics: {a: {partitions: 2, replicas: 3, config: {retention.ms: 5000}}}
users: {ann: {password: {env: P}}}
acls: [{principal: ann, allow: read, resources: 'topic:a'}]
quotas: [{user: ann, producer_byte_rate: 100}]
groups: {g: {config: {share.auto.offset.reset: earliest}}}
`

func TestWholeFile(t *testing.T) {
	const other = `
topics: {b: }
users: {bob: {password: {env: P}, mechanisms: SCRAM-SHA-512}}
acls: [{principal: bob, allow: read, resources: 'topic:b'}]
quotas: [{user: bob, producer_byte_rate: 1}]
groups: {h: {config: {share.auto.offset.reset: earliest}}}
`
	const changed = `
topics: {a: {partitions: 1, replicas: 2, config: {retention.ms: 1}}}
users: {ann: {password: {env: P}, iterations: 5000}}
quotas: [{user: ann, producer_byte_rate: 1}]
groups: {g: {config: {share.auto.offset.reset: latest}}}
`
	prune := Options{Prune: true}
	runCases(t, []planCase{
		{name: "second run", have: everything, file: everything, options: prune},
		{name: "empty file", have: everything, options: prune},
		{name: "empty sections", have: everything, file: "{topics: {}, users: , acls: [], quotas: [], groups: {}}",
			options: prune},
		{name: "create only", have: everything, file: changed, options: Options{CreateOnly: true}},
		{name: "no pruning", have: everything, file: other, want: []string{
			"create topic b",
			"create group-config h: share.auto.offset.reset=earliest",
			"create user bob: mechanisms=SCRAM-SHA-512(4096)",
			"create acl allow User:bob read topic:b",
			"create quota user=bob: producer_byte_rate=1",
		}},
		{name: "pruning", have: everything, file: other, options: prune, want: []string{
			"create topic b",
			"delete topic a (deletes records)",
			"create group-config h: share.auto.offset.reset=earliest",
			"delete group-config g: share.auto.offset.reset=earliest -> (removed)",
			"create user bob: mechanisms=SCRAM-SHA-512(4096)",
			"delete user ann",
			"create acl allow User:bob read topic:b",
			"delete acl allow User:ann read topic:a",
			"create quota user=bob: producer_byte_rate=1",
			"delete quota user=ann: producer_byte_rate=100 -> (removed)",
		}},
		{name: "no authorizer", file: "acls: [{principal: a, allow: all, resources: cluster}]",
			adjust: func(s *State) { s.Access = Access{} }, want: []string{"? no authorizer"}},
	})
}

func TestTopics(t *testing.T) {
	config := func(values string) string { return "topics: {a: {config: {" + values + "}}}" }
	oneBroker := func(s *State) { s.Brokers = 1 }
	prune := Options{Prune: true}
	runCases(t, []planCase{
		{name: "more partitions", have: "topics: {a: }", file: "topics: {a: {partitions: 2}}",
			want: []string{"update topic a: partitions=1 -> 2"}},
		{name: "fewer partitions", have: "topics: {a: {partitions: 2}}", file: "topics:\n  a: {partitions: 1}",
			want: []string{"! f:2: topic a has 2 partitions, not 1"}},
		{name: "other replication factor", have: "topics: {a: }", file: "topics: {a: {replicas: 2}}",
			want: []string{"! replication factor of 3, not 2"}},
		{name: "one broker", file: "topics: {a: {replicas: 3}}", adjust: oneBroker,
			want: []string{"create topic a: replicas=1", "? one replica: a"}},
		{name: "one broker that may be joined by others", file: "topics: {a: {replicas: 3}, b: {replicas: 1}}",
			adjust: func(s *State) { s.Brokers, s.DefaultReplicasFit = 1, true },
			want:   []string{"create topic a", "create topic b: replicas=1", "? one replica: a"}},
		{name: "first broker of a cluster", file: "topics: {a: {replicas: 3}}", adjust: oneBroker,
			options: Options{StrictReplicas: true}, want: []string{"create topic a: replicas=3"}},
		{name: "two brokers", file: "topics: {a: {replicas: 3}}", adjust: func(s *State) { s.Brokers = 2 },
			want: []string{"create topic a: replicas=3"}},
		{name: "other spelling", have: "topics: {a: }",
			file: config("min.cleanable.dirty.ratio: .00001, preallocate: TRUE"),
			adjust: func(s *State) {
				s.Topics["a"].Settings = settingsOf(clusterfile.Config{"min.cleanable.dirty.ratio": "1.0E-5",
					"preallocate": "true"}, nil)
			}},
		{name: "pinned default", have: "topics: {a: }", file: config("retention.ms: 1000"),
			want: []string{"update topic a: retention.ms=1000"}},
		{name: "longer retention", have: "topics: {a: }", file: config("retention.ms: -1"),
			want: []string{"update topic a: retention.ms=1000 -> -1"}},
		{name: "shorter retention", have: "topics: {a: }", file: config("retention.ms: 999"),
			want: []string{"update topic a: retention.ms=1000 -> 999 (deletes records)"}},
		{name: "size limit", have: "topics: {a: }", file: config("retention.bytes: 1KB"),
			want: []string{"update topic a: retention.bytes=-1 -> 1000 (deletes records)"}},
		{name: "compaction", have: "topics: {a: }", file: config("cleanup.policy: compact"),
			want: []string{"update topic a: cleanup.policy=delete -> compact (deletes records)"}},
		{name: "tiering disabled", have: config("remote.storage.enable: true"),
			file: config("remote.storage.enable: false"),
			want: []string{"update topic a: remote.storage.enable=true -> false (deletes records)"}},
		{name: "override stays", have: config("retention.ms: -1"), file: "topics: {a: }"},
		{name: "override pruned", have: config("retention.ms: -1"), file: "topics: {a: }", options: prune,
			want: []string{"update topic a: retention.ms=-1 -> (removed) (deletes records)"}},
		{name: "min.insync.replicas stays", have: config("min.insync.replicas: 2"), file: "topics: {a: }",
			options: prune},
		{name: "throttle stays", have: config("leader.replication.throttled.replicas: '0:1'"), file: "topics: {a: }",
			options: prune},
		{name: "topics of other software", file: "topics: {a: }", options: prune,
			have: `topics: {a: , _confluent: , app-store-changelog: , connect-offsets: {config: {cleanup.policy: compact}},
				copy: , mm2-offsets.b.internal: , order-status: }`,
			adjust: func(s *State) {
				s.Topics["copy"].Mirrored = true
				s.Topics["_schemas"] = &Topic{Topic: &admin.Topic{Name: "_schemas"}}
			},
			want: []string{
				"delete topic order-status (deletes records)", "? underscore", "? Streams", "? Connect", "? mirrored",
				"? MirrorMaker",
			}},
		{name: "interrupted seeding", have: "topics: {a: }", file: "topics: {a: {records: [value: 1, value: 2]}}",
			adjust: func(s *State) { s.Topics["a"].MissingRecords = 1 }, want: []string{"seed topic a: records=1"}},
	})
}

func TestReplicationFactorDuringReassignment(t *testing.T) {
	topic := &admin.Topic{Partitions: []*admin.Partition{{Topic: "a", Replicas: []int32{1, 2, 3, 4}}}}
	if got := ReplicationFactor(topic, map[admin.Place][]int32{{Topic: "a"}: {2, 3, 4}}); got != 3 {
		t.Errorf("got %d", got)
	}
}

func TestUsers(t *testing.T) {
	const ann = "users: {ann: {password: {env: P}}}"
	const only256 = "users: {ann: {password: {env: P}, mechanisms: SCRAM-SHA-256}}"
	password := func(state PasswordState) func(*State) {
		return func(s *State) { s.Users["ann"] = User{s.Users["ann"].Credentials, state} }
	}
	asAnn := Caller{Principal: "User:ann", Mechanism: "SCRAM-SHA-512"}
	runCases(t, []planCase{
		{name: "changed password", have: ann, file: ann, adjust: password(Differs),
			want: []string{"update user ann: password=[hidden]"}},
		{name: "unverified password", have: ann, file: ann, adjust: password(Unverified),
			want: []string{"? not compared"}},
		{name: "reset password", have: ann, file: ann, adjust: password(Unverified),
			options: Options{ResetPasswords: true},
			want:    []string{"update user ann: password=[hidden]"}},
		{name: "exported user", file: "users: {ann: }", want: []string{"? not created: ann"}},
		{name: "exported user exists", have: ann, file: "users: {ann: }", options: Options{Prune: true}},
		{name: "interrupted creation", have: only256, file: ann, want: []string{
			"update user ann: mechanisms=SCRAM-SHA-256(4096) -> SCRAM-SHA-256(4096),SCRAM-SHA-512(4096)",
		}},
		{name: "interrupted creation at startup", have: only256, file: ann, options: Options{CreateOnly: true},
			want: []string{"? lacks SCRAM-SHA-512"}},
		{name: "mechanism stays", have: ann, file: only256},
		{name: "mechanism pruned", have: ann, file: only256, options: Options{Prune: true},
			want: []string{
				"update user ann: mechanisms=SCRAM-SHA-256(4096),SCRAM-SHA-512(4096) -> SCRAM-SHA-256(4096)",
			}},
		{name: "own mechanism", have: ann, file: only256, options: Options{Prune: true, Caller: asAnn},
			want: []string{"! which this client uses"}},
		{name: "own password", have: ann, file: ann, adjust: password(Differs), options: Options{Caller: asAnn},
			want: []string{"! which this client uses"}},
		{name: "same name with PLAIN", have: ann, file: ann, adjust: password(Differs),
			options: Options{Caller: Caller{Principal: "User:ann", Mechanism: "PLAIN"}},
			want:    []string{"update user ann: password=[hidden]"}},
		{name: "own user", have: "users: {ann: , bob: , root: }", file: "users: {bob: }",
			adjust:  func(s *State) { s.Access.SuperUsers = []string{"User:root"} },
			options: Options{Prune: true, Caller: asAnn}, want: []string{"? it is the caller", "? super user"}},
		{name: "owner of a token", have: "users: {ann: , bob: }", file: "users: {bob: }",
			options: Options{Prune: true,
				Caller: Caller{Mechanism: "SCRAM-SHA-256"}}, want: []string{"? delegation token"}},
	})
}

func TestNewPasswordReplacesEveryMechanism(t *testing.T) {
	state := stateOf(t, "users: {ann: }")
	state.Users["ann"] = User{state.Users["ann"].Credentials, Differs}
	p, err := Make(parse(t, "users: {ann: {password: {env: P}, mechanisms: SCRAM-SHA-512}}"), state, Options{})
	if err != nil || len(p.Steps.Users[0].User.Credentials) != 2 {
		t.Errorf("got %+v, %v", p, err)
	}
}

func TestSchemas(t *testing.T) {
	const file = `schemas: {s: {compatibility: full,
		versions: [{format: avro, schema: '"int"'}, {format: avro, schema: '"long"'}]}}`
	has := func(level sr.CompatibilityLevel, versions ...int) func(*State) {
		return func(s *State) { s.Subjects = map[string]Subject{"s": {true, level, versions}, "other": {Exists: true}} }
	}
	runCases(t, []planCase{
		{name: "new", file: file, want: []string{"create subject s: compatibility=full, new-versions=2"}},
		{name: "registered", file: file, adjust: has(sr.CompatFull, 1, 5), options: Options{Prune: true}},
		{name: "changed", file: file, adjust: has(sr.CompatNone, 1, 0),
			want: []string{"update subject s: compatibility=none -> full, new-versions=1"}},
		{name: "earlier version missing", file: file, adjust: has(sr.CompatFull, 0, 2), want: []string{"? later version"}},
		{name: "earlier version needed", adjust: has(sr.CompatFull, 0, 2), want: []string{"! a reference or a seed"},
			file: strings.Replace(file, "]}}", `]}, t: {format: avro, schema: '"int"', references: {r: s@1}}}`, 1)},
		{name: "create only", file: file, adjust: has(sr.CompatNone, 1, 2), options: Options{CreateOnly: true}},
	})
}
