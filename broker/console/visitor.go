package console

import (
	"context"
	"fmt"
	"net"
	"net/http"

	"blumfeld/admin"
	"blumfeld/security/acl"
)

// Visitor is the user who has opened a page.
type Visitor struct {
	Principal, Host string
	// May reports whether the visitor has a right at this moment. Granted also writes a refusal to the log.
	May, Granted func(acl.Operation, acl.Resource) bool
	// LoginEnded reports whether the visitor has lost all rights, because its login no longer holds. It can be nil.
	LoginEnded func() bool
	// SeesSubject reports whether the schema registry shows a subject to the visitor. It can be nil. Read on the registry's topic shows all.
	SeesSubject func(subject string) bool
	// DialOther opens a connection to another broker, with the visitor's rights. It is nil if brokers do not tell visitors apart.
	DialOther func(ctx context.Context, broker int32) (net.Conn, error)
}

// anonymous returns the visitor of a broker without security.
func anonymous(context.Context) (Visitor, error) {
	always := func(acl.Operation, acl.Resource) bool { return true }
	return Visitor{Principal: acl.Anonymous, May: always, Granted: always}, nil
}

// name returns the principal for the top of a page, or "" without security.
func (v *visit) name() string {
	if v.Principal == acl.Anonymous && v.console.Policy == nil {
		return ""
	}
	return v.Principal
}

// rule returns an error if the visitor may not open a page. The brokers check each request of a page too, so most rules only give a clear
// answer early. But the search, the trace and the schemas need no request, so for them the console's check is the only one.
type rule func(*visit) error

// anyone is the rule for pages that show only what the brokers tell this visitor, or that check the rights themselves.
func anyone(*visit) error { return nil }

// onTopic requires an operation on the topic in the parameter `name`.
func onTopic(op acl.Operation) rule {
	return func(v *visit) error { return v.need(op, acl.Topic(v.form.Get("name"))) }
}

// onGroup requires an operation on the group in the parameter `name`.
func onGroup(op acl.Operation) rule {
	return func(v *visit) error { return v.need(op, acl.Group(v.form.Get("name"))) }
}

// administrator requires the permission to change users and ACLs, with which a user can obtain every other permission.
// It therefore also protects the trace and the audit log, which show the requests of all users.
func administrator(v *visit) error { return v.need(acl.Alter, acl.Cluster()) }

// draining is the rule for the drain of a broker. The check for room needs the last two rights.
func draining(v *visit) error {
	for _, op := range []acl.Operation{acl.Alter, acl.AlterConfigs, acl.DescribeConfigs, acl.Describe} {
		if err := v.need(op, acl.Cluster()); err != nil {
			return err
		}
	}
	return nil
}

// need returns an error unless the visitor may perform an operation.
func (v *visit) need(op acl.Operation, r acl.Resource) error {
	if v.Granted(op, r) {
		return nil
	}
	if v.LoginEnded != nil && v.LoginEnded() {
		return problem{http.StatusForbidden, "The session for " + v.Principal + " has expired. Sign in again."}
	}
	return problem{http.StatusForbidden, v.lacks(op, r)}
}

// lacks returns the sentence about a missing right.
func (v *visit) lacks(op acl.Operation, r acl.Resource) string {
	what := "the cluster"
	switch r.Type {
	case acl.TopicType:
		what = fmt.Sprintf("topic %.255q", r.Name)
	case acl.GroupType:
		what = fmt.Sprintf("group %.255q", r.Name)
	}
	return fmt.Sprintf("%s needs the %s permission on %s.", v.Principal, camel(op.String()), what)
}

// The following methods leave out the parts of a page for which the visitor has no right. They do not ask in vain, because each refresh of
// the page would leave refusals in the log.

// seesSizes reports whether the visitor may see the sizes of logs and the traffic of the broker.
func (v *visit) seesSizes() bool { return v.May(acl.Describe, acl.Cluster()) }

// addSizes is admin.Client.AddSizes. A size is -1 without the right, or without an answer of the leader.
func (v *visit) addSizes(ctx context.Context, topics ...*topic) (disks map[int32][]admin.Disk) {
	if v.seesSizes() {
		disks = v.admin.AddSizes(ctx, topics)
	}
	for _, t := range topics {
		for _, p := range t.Partitions {
			if disks[p.Leader] == nil {
				p.Size = -1
			}
		}
	}
	return disks
}

// visibleSettings returns the configuration of a topic, or nil without the right.
func (v *visit) visibleSettings(ctx context.Context, topic string) (admin.Settings, error) {
	if !v.May(acl.DescribeConfigs, acl.Topic(topic)) {
		return nil, nil
	}
	return v.admin.Settings(ctx, topic)
}
