package main

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// accessFiles contains the rows and the differences of the option -access. README.md explains them.
//
//go:embed access
var accessFiles embed.FS

const (
	adminUser = "admin" // sends all steps that name no connection
	password  = "secret"
)

// access compares the authorizers of both brokers.
func access(ctx context.Context, o options, r *report) error {
	text, err := accessFiles.ReadFile("access/differences")
	if err != nil {
		return err
	}
	allowed, err := readDifferences(string(text))
	if err != nil {
		return fmt.Errorf("access/differences: %w", err)
	}
	for _, open := range []bool{false, true} {
		if err := compareAccess(ctx, o, r, open, allowed); err != nil {
			return err
		}
	}
	if o.whole() {
		r.differences(allowed)
	}
	return nil
}

// compareAccess runs the matrix on new brokers. `open` is their value of allow.everyone.if.no.acl.found.
func compareAccess(ctx context.Context, o options, r *report, open bool, allowed []*difference) (err error) {
	users := grants(open)
	table, err := accessTable(users, open)
	if err != nil {
		return err
	}
	kafka, ours, end, err := start(ctx, o, accessSettings(users, open))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, end()) }()
	served, versions, err := commonVersions(kafka, ours)
	if err != nil {
		return err
	}
	began := time.Now()
	runs := outerVersions(plan(table, o.run, versions))
	results, err := runBoth(ctx, kafka, ours, began, runs, versions)
	if err != nil {
		return err
	}
	keepVerdicts(results, matrixName(open))
	before := *r
	r.results(runs, results[0], results[1], allowed)
	if o.whole() && !open {
		var missing []string
		for key := range served {
			if !slices.ContainsFunc(table, func(f file) bool { return f.name == matrixName(open) && f.subject == key }) {
				missing = append(missing, kmsg.NameForKey(key)+" has no row in access/matrix.rows")
			}
		}
		r.line("coverage", missing)
	}
	fmt.Fprintf(r.out, "%d users, %d responses compared, %d differences explained, in %.0f s\n",
		len(users), r.compared-before.compared, r.explained-before.explained, time.Since(began).Seconds())
	return nil
}

// accessSettings returns the configuration of both brokers. Kafka's controller listener has no login, so ANONYMOUS is a super user.
func accessSettings(users []grant, open bool) []string {
	jaas := fmt.Sprintf("org.apache.kafka.common.security.plain.PlainLoginModule required username=%q password=%q user_%[1]s=%[2]q", adminUser, password)
	for _, g := range users {
		jaas += fmt.Sprintf(" user_%s=%q", g.user, password)
	}
	all := []string{
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "inter.broker.listener.name=PLAINTEXT",
		"sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN", "listener.name.plaintext.plain.sasl.jaas.config=" + jaas + ";",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:ANONYMOUS;User:" + adminUser + ";User:" + superUser, fmt.Sprint("allow.everyone.if.no.acl.found=", open),
		// With one partition each, the prelude waits for all coordinators.
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1", "share.coordinator.state.topic.num.partitions=1",
		"controller.quorum.append.linger.ms=0", "delegation.token.secret.key=" + password,
	}
	for _, kind := range []string{"consumer", "share", "streams"} { // the members stay without heartbeats
		all = append(all, "group."+kind+".session.timeout.ms=3600000", "group."+kind+".max.session.timeout.ms=3600000")
	}
	return append(settings(), all...)
}

func matrixName(open bool) string {
	if open {
		return "open"
	}
	return "matrix"
}

// accessTable returns the prelude, the matrix, and the rows about the ACLs themselves.
func accessTable(users []grant, open bool) ([]file, error) {
	table, err := readRows(files)
	if err != nil {
		return nil, err
	}
	template, err := accessFiles.ReadFile("access/matrix.rows")
	if err != nil {
		return nil, err
	}
	keys, prelude := apiKeys(), table[0]
	create, err := readStep(line{text: createACLs(users)}, -1, keys)
	if err != nil {
		return nil, err
	}
	prelude.parts = append(prelude.parts, part{setup: &create})
	matrix, err := readFile(matrixName(open), forEachUser(string(template), users), keys, nil)
	if err != nil {
		return nil, fmt.Errorf("access/matrix.rows: %w", err)
	}
	table = nil
	for _, p := range matrix.parts {
		if p.setup != nil {
			prelude.parts = append(prelude.parts, p)
			continue
		}
		var subject string // the last request of the row
		for _, s := range p.row.steps {
			if s.verb != "close" {
				subject = s.verb
			}
		}
		for i := range p.row.steps {
			if s := &p.row.steps[i]; s.verb == subject {
				s.version = subjectVersion
			}
		}
		table = append(table, file{name: matrix.name, subject: keys[subject], parts: []part{p}})
	}
	table = slices.Insert(table, 0, prelude)
	if open {
		return table, nil
	}
	dir, err := fs.Sub(accessFiles, "access")
	if err != nil {
		return nil, err
	}
	acls, err := readRows(dir)
	return append(table, acls...), err
}

// forEachUser repeats each line that contains $me, once for each user.
func forEachUser(template string, users []grant) string {
	var out strings.Builder
	for _, l := range logicalLines(template) {
		if l.indented {
			l.text = "  " + l.text
		}
		for _, g := range users {
			out.WriteString(strings.ReplaceAll(l.text, "$me", g.user) + "\n")
			if !strings.Contains(l.text, "$me") {
				break
			}
		}
	}
	return out.String()
}

// outerVersions keeps only the oldest and the newest version of each row.
func outerVersions(runs []*run) (kept []*run) {
	for i, r := range runs {
		if r.row == nil || i == 0 || i == len(runs)-1 || runs[i-1].row != r.row || runs[i+1].row != r.row {
			kept = append(kept, r)
		}
	}
	return kept
}

// keepVerdicts reduces the responses in the file `matrix` to their verdicts, and sorts the ACLs in the others.
func keepVerdicts(results [2]map[*run]result, matrix string) {
	for _, of := range results {
		for run, result := range of {
			for i, response := range result.responses {
				if run.file.name == matrix {
					result.responses[i].fields = verdict(response.fields)
				} else {
					sortACLs(response.fields)
				}
			}
		}
	}
}

// verdict returns the parts of a response that rights decide: error codes, authorized operations, the names of the listed items, and whether
// there are records, members or settings. The other rows compare the rest. The result is nil if nothing remains of a list or a leaf.
func verdict(f *field) *field {
	switch {
	case f.text == "null" || f.text == `""` || f.kind != leafField && len(f.children) == 0:
		return nil
	case slices.Contains([]string{"RecordBatches", "Members", "Configs", "ActiveProducers"}, f.name):
		return leaf(f.name, "some")
	case f.kind == leafField:
		names := []string{"outcome", "Topic", "TopicID", "Partition", "Group", "GroupID", "TransactionalID", "ResourceName", "Name", "Key", "PrincipalName"}
		if slices.Contains(names, f.name) || strings.HasSuffix(f.name, "ErrorCode") || strings.HasSuffix(f.name, "AuthorizedOperations") {
			return f
		}
		return nil
	case strings.HasSuffix(f.name, "Features"):
		return nil
	}
	kept := &field{kind: f.kind, name: f.name}
	for _, child := range f.children {
		if v := verdict(child); v != nil && (v.kind == leafField || len(v.children) > 0) {
			kept.add(v)
		}
	}
	if f.kind == listField {
		kept.children = inOrder(kept.children)
	}
	return kept
}

// sortACLs sorts the lists of ACLs in a response. Kafka has them in the order of a hash table of random ids.
func sortACLs(f *field) {
	for _, child := range f.children {
		sortACLs(child)
	}
	if f.name == "Resources" || strings.HasSuffix(f.name, "ACLs") {
		f.children = inOrder(f.children)
	}
}

// logIn logs in with PLAIN.
func (c *conn) logIn(user string) error {
	for _, req := range []kmsg.Request{
		&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"},
		&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte("\x00" + user + "\x00" + password)},
	} {
		if err := c.send(req); err != nil {
			return err
		}
		fields, response, err := c.receive(newSymbols("", time.Now()), patience)
		if err != nil {
			return err
		}
		if response == nil || !succeeded(fields) {
			return fmt.Errorf("logging in as %s: %s", user, fields)
		}
	}
	return nil
}
