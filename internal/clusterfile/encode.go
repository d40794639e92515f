package clusterfile

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"blumfeld/admin"
	"blumfeld/internal/lib/escape"
	"blumfeld/security/acl"
)

// YAML returns the text of a file. It omits passwords and seed records, and has its schemas inline.
func (f *File) YAML() ([]byte, error) {
	root := f.node()
	text, err := dump(root, true)
	controlsTerminal := func(r rune) bool { return r != '\n' && r != '\t' && escape.Needed(r) }
	if err == nil && bytes.ContainsFunc(text, controlsTerminal) {
		return dump(root, false)
	}
	return text, err
}

func dump(root *yaml.Node, unicode bool) ([]byte, error) {
	return yaml.Dump(root, yaml.WithIndent(2), yaml.WithCompactSeqIndent(false), yaml.WithLineWidth(-1),
		yaml.WithUnicode(unicode))
}

// MarshalJSON returns the same document as YAML does.
func (f *File) MarshalJSON() ([]byte, error) {
	p := new(parser)
	return p.appendJSON(nil, f.node()), p.problems.Err()
}

func (f *File) node() *yaml.Node {
	topics, schemas, users, groups := newMapping(), newMapping(), newMapping(), newMapping()
	for _, t := range f.Topics {
		put(topics, t.Name, t.node())
	}
	for _, s := range f.Schemas {
		put(schemas, s.Name, s.node())
	}
	for _, u := range f.Users {
		put(users, u.Name, u.node())
	}
	for _, g := range f.Groups {
		group := newMapping()
		putNonempty(group, "config", g.Config.node())
		put(groups, g.Name, group)
	}
	quotas := &yaml.Node{Kind: yaml.SequenceNode}
	for _, q := range f.Quotas {
		quotas.Content = append(quotas.Content, q.node())
	}

	root := newMapping()
	putNonempty(root, "topics", topics)
	putNonempty(root, "schemas", schemas)
	putNonempty(root, "users", users)
	putNonempty(root, "acls", aclsNode(f.ACLs))
	putNonempty(root, "quotas", quotas)
	putNonempty(root, "groups", groups)
	return root
}

func (t Topic) node() *yaml.Node {
	n := newMapping()
	if t.Partitions > 0 {
		put(n, "partitions", newValue(fmt.Sprint(t.Partitions)))
	}
	if t.Replicas > 0 {
		put(n, "replicas", newValue(fmt.Sprint(t.Replicas)))
	}
	putNonempty(n, "config", t.Config.node())
	return n
}

func (c Config) node() *yaml.Node {
	n := newMapping()
	for _, key := range slices.Sorted(maps.Keys(c)) {
		put(n, key, newValue(c[key]))
	}
	return n
}

func (s Subject) node() *yaml.Node {
	n := newMapping()
	if s.Compatibility != 0 {
		put(n, "compatibility", newText(strings.ToLower(s.Compatibility.String())))
	}
	if len(s.Versions) == 1 {
		n.Content = append(n.Content, s.Versions[0].node().Content...)
		return n
	}
	versions := &yaml.Node{Kind: yaml.SequenceNode}
	for _, version := range s.Versions {
		versions.Content = append(versions.Content, version.node())
	}
	put(n, "versions", versions)
	return n
}

func (s Schema) node() *yaml.Node {
	n, references := newMapping(), newMapping()
	put(n, "format", newText(FormatName(s.Type)))
	for _, r := range s.References {
		target := r.Subject
		if r.Version > 0 {
			target += fmt.Sprint("@", r.Version)
		}
		put(references, r.Name, newText(target))
	}
	putNonempty(n, "references", references)
	put(n, "schema", newText(s.Text))
	return n
}

func (u User) node() *yaml.Node {
	var names []string
	iterations := int32(minIterations)
	for _, c := range u.Mechanisms {
		names, iterations = append(names, c.Mechanism.String()), max(iterations, c.Iterations)
	}
	n := newMapping()
	putNonempty(n, "mechanisms", newList(names))
	if iterations != minIterations {
		put(n, "iterations", newValue(fmt.Sprint(iterations)))
	}
	return n
}

func (q Quota) node() *yaml.Node {
	n := newMapping()
	for _, part := range []struct {
		key  string
		name *string
	}{{"user", q.Entity.User}, {"client-id", q.Entity.ClientID}, {"ip", q.Entity.IP}} {
		if part.name != nil {
			put(n, part.key, newText(cmp.Or(*part.name, DefaultEntity)))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(q.Values)) {
		put(n, key, newValue(strconv.FormatFloat(q.Values[key], 'f', -1, 64)))
	}
	return n
}

// aclsNode writes one entry for the ACLs that differ only in their operation.
func aclsNode(acls []ACL) *yaml.Node {
	rules := make(map[acl.Binding][]acl.Binding)
	for _, a := range acls {
		key := a.Binding
		key.Operation = 0
		rules[key] = append(rules[key], a.Binding)
	}
	byPrincipal := func(a, b acl.Binding) int { return cmp.Or(strings.Compare(a.Principal, b.Principal), a.Compare(b)) }

	list := &yaml.Node{Kind: yaml.SequenceNode}
	for _, key := range slices.SortedFunc(maps.Keys(rules), byPrincipal) {
		list.Content = append(list.Content, newRule(rules[key]).node())
	}
	return list
}

// newRule uses the abbreviated form if that expands to the same ACLs.
func newRule(bindings []acl.Binding) rule {
	slices.SortFunc(bindings, acl.Binding.Compare)
	b := bindings[0]
	exact := rule{
		principal: b.Principal, host: b.Host, deny: b.Permission == acl.Deny, exact: true, pattern: b.Pattern,
		resources: []string{admin.Word(b.Type) + ":" + b.Name},
	}
	for _, b := range bindings {
		exact.operations = append(exact.operations, OperationName(b.Operation))
	}

	short := exact
	short.exact, short.resources = false, []string{PatternName(b.Resource, b.Pattern)}
	if expanded, err := short.bindings(); err == nil && slices.Equal(expanded, bindings) {
		return short
	}
	return exact
}

func (r rule) node() *yaml.Node {
	n := newMapping()
	put(n, "principal", newText(r.principal))
	if r.deny {
		put(n, "deny", newList(r.operations))
	} else {
		put(n, "allow", newList(r.operations))
	}
	put(n, "resources", newList(r.resources))
	if r.exact {
		put(n, "pattern", newText(admin.Word(r.pattern)))
	}
	if r.host != acl.Wildcard {
		put(n, "host", newText(r.host))
	}
	return n
}

func newMapping() *yaml.Node { return &yaml.Node{Kind: yaml.MappingNode} }

func put(mapping *yaml.Node, key string, value *yaml.Node) {
	mapping.Content = append(mapping.Content, newText(key), value)
}

func putNonempty(mapping *yaml.Node, key string, value *yaml.Node) {
	if len(value.Content) > 0 {
		put(mapping, key, value)
	}
}

func newList(items []string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
	for _, item := range items {
		n.Content = append(n.Content, newText(item))
	}
	return n
}

// newText also quotes the words that a YAML 1.1 reader, such as Helm, would not take for text.
func newText(text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
	if slices.Contains([]string{"y", "n", "yes", "no", "on", "off", "<<"}, strings.ToLower(text)) {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

// newValue leaves a number or a boolean unquoted, unless a reader that uses float64 would round it.
func newValue(text string) *yaml.Node {
	number, err := strconv.ParseFloat(text, 64)
	isExact := err == nil && strconv.FormatFloat(number, 'f', -1, 64) == text && math.Abs(number) < 1<<53
	switch {
	case text == "true" || text == "false":
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!bool", Value: text}
	case isExact && strings.Contains(text, "."):
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!float", Value: text}
	case isExact && text != "-0":
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!int", Value: text}
	}
	return newText(text)
}
