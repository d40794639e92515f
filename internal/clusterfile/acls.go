package clusterfile

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v4"

	"blumfeld/admin"
	"blumfeld/security/acl"
)

// maxACLs bounds the product of the principals, operations and resources of all entries.
const maxACLs = 500_000

func (p *parser) parseACLs(section *yaml.Node) {
	seen := make(map[acl.Binding]bool)
	expanded := 0
	for _, item := range p.items(section, "acls") {
		rule, ok := p.parseRule(item)
		if !ok {
			continue
		}
		if expanded += len(rule.operations) * len(rule.resources); expanded > maxACLs {
			p.failf(item, "the file has more than %d ACLs", maxACLs)
			return
		}
		bindings, err := rule.bindings()
		if err != nil {
			p.failf(item, "%.400v", err)
			continue
		}
		for _, b := range bindings {
			if !seen[b] {
				seen[b] = true
				p.file.ACLs = append(p.file.ACLs, ACL{p.at(item), b})
			}
		}
	}
}

// rule is an entry of the acls section. It uses the words of `blumfeld acl add`.
type rule struct {
	principal, host       string
	operations, resources []string
	deny                  bool
	// exact disables the abbreviations and the checks for likely mistakes, so that any ACL can be exported: names are
	// taken as they are, and pattern is their type.
	exact   bool
	pattern acl.PatternType
}

func (p *parser) parseRule(item *yaml.Node) (r rule, ok bool) {
	known := len(p.problems)
	fields := p.fields(item, "an ACL", "principal", "allow", "deny", "resources", "host", "pattern")
	if len(p.problems) > known {
		return r, false
	}
	operations := fields["allow"]
	if r.deny = fields["deny"] != nil; r.deny {
		operations = fields["deny"]
	}
	hasBoth := r.deny && fields["allow"] != nil
	if fields["principal"] == nil || fields["resources"] == nil || operations == nil || hasBoth {
		p.failf(item, "an ACL requires principal, resources, and either allow or deny")
		return r, false
	}

	r.principal, _ = p.name(fields["principal"], "principal")
	for _, list := range p.names(operations, "an operation") {
		for word := range strings.SplitSeq(list, ",") {
			r.operations = append(r.operations, strings.TrimSpace(word))
		}
	}
	r.resources = p.names(fields["resources"], "a resource (TYPE:NAME, without a space)")
	r.host = acl.Wildcard
	if n := fields["host"]; n != nil {
		r.host, _ = p.name(n, "host")
	}
	if n := fields["pattern"]; n != nil {
		r.exact = true
		r.pattern, _ = kmsg.ParseACLResourcePatternType(n.Value)
		if r.pattern != acl.Literal && r.pattern != acl.Prefixed {
			p.failf(n, "pattern must be literal or prefixed")
		}
	}
	return r, len(p.problems) == known
}

// names returns a name or a nonempty list of names.
func (p *parser) names(n *yaml.Node, what string) []string {
	var names []string
	for _, item := range oneOrMany(n) {
		name, _ := p.name(item, what)
		names = append(names, name)
	}
	if len(names) == 0 {
		p.failf(n, "the list is empty; expected %s", what)
	}
	return names
}

func (r rule) bindings() ([]acl.Binding, error) {
	expand := r.abbreviatedBindings
	if r.exact {
		expand = r.exactBindings
	}
	bindings, err := expand()
	if err != nil {
		return nil, err
	}
	for _, b := range bindings {
		if err := b.Validate(); err != nil {
			return nil, err
		}
	}
	return bindings, nil
}

func (r rule) abbreviatedBindings() ([]acl.Binding, error) {
	_, notAddress := netip.ParseAddr(r.host)
	if notAddress != nil && r.host != acl.Wildcard && !strings.Contains(r.host, "/") {
		return nil, fmt.Errorf("host %q would match no client: it must be an IP address or a CIDR block", r.host)
	}
	grant := admin.Grant{
		User: r.principal, Operations: strings.Join(r.operations, ","), Resources: r.resources,
		Host: r.host, Deny: r.deny,
	}
	return grant.ACLs()
}

func (r rule) exactBindings() ([]acl.Binding, error) {
	b := acl.Binding{Principal: r.principal, Host: r.host, Pattern: r.pattern, Permission: acl.Allow}
	if r.deny {
		b.Permission = acl.Deny
	}
	if !strings.Contains(b.Principal, ":") {
		b.Principal = admin.Principal(b.Principal)
	}

	var bindings []acl.Binding
	for _, resource := range r.resources {
		var err error
		if b.Resource, err = admin.ParseResource(resource); err != nil {
			return nil, err
		}
		if b.Type == acl.UserType { // ParseResource completes the name
			b.Name = resource[strings.IndexAny(resource, ":=")+1:]
		}
		for _, word := range r.operations {
			if b.Operation, err = parseOperation(word); err != nil {
				return nil, err
			}
			bindings = append(bindings, b)
		}
	}
	return bindings, nil
}

// twoPhaseCommit is the operation of KIP-939, for which kmsg has no name.
const twoPhaseCommit acl.Operation = 15

func parseOperation(word string) (acl.Operation, error) {
	for op := acl.All; op <= twoPhaseCommit; op++ {
		if strings.EqualFold(word, OperationName(op)) {
			return op, nil
		}
	}
	return 0, errors.New("with pattern, each operation must be one of Kafka's, such as read or describe-configs")
}

// OperationName returns an operation as a file spells it.
func OperationName(op acl.Operation) string {
	if op == twoPhaseCommit {
		return "two-phase-commit"
	}
	return admin.Word(op)
}

// PatternName returns the resources of an ACL in the abbreviated form.
func PatternName(r acl.Resource, pattern acl.PatternType) string {
	if pattern == acl.Prefixed {
		return admin.Word(r.Type) + ":" + r.Name + "*"
	}
	if r == acl.Cluster() {
		return "cluster"
	}
	return admin.Word(r.Type) + ":" + r.Name
}
