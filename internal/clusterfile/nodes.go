package clusterfile

import (
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"blumfeld/internal/lib/spelling"
	"blumfeld/internal/lib/textfile"
)

// entry is a key of a mapping with its value.
type entry struct {
	name       string
	key, value *yaml.Node
}

func isNull(n *yaml.Node) bool {
	return n == nil || (n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null")
}

// entries returns the entries of a mapping, followed by those that it merges with <<. Null is an empty mapping.
func (p *parser) entries(n *yaml.Node, what string) []entry {
	if isNull(n) {
		return nil
	}
	if n.Kind != yaml.MappingNode {
		p.failf(n, "%s must be a mapping (KEY: VALUE), not %s", what, kindOf(n))
		return nil
	}

	var own, merged []entry
	lines := make(map[string]int)
	for pair := range slices.Chunk(n.Content, 2) {
		e := entry{pair[0].Value, pair[0], pair[1]}
		first, repeated := lines[e.name]
		switch {
		case e.key.Kind != yaml.ScalarNode:
			p.failf(e.key, "a key in %s must be a name, not %s", what, kindOf(e.key))
		case e.key.ShortTag() == "!!merge":
			for _, source := range oneOrMany(e.value) {
				merged = append(merged, p.entries(source, "the value of <<")...)
			}
		case repeated:
			p.failf(e.key, "duplicate key %.100q in %s; it first appears on line %d", e.name, what, first)
		default:
			lines[e.name] = e.key.Line
			own = append(own, e)
		}
	}
	for _, e := range merged {
		if _, overridden := lines[e.name]; !overridden {
			lines[e.name] = e.key.Line
			own = append(own, e)
		}
	}
	return own
}

// fields returns the values of a mapping with fixed keys. A null value, as a template leaves for an unset variable, is
// omitted, unless that would widen an ACL or silently skip a password.
func (p *parser) fields(n *yaml.Node, what string, keys ...string) map[string]*yaml.Node {
	values := make(map[string]*yaml.Node)
	for _, e := range p.entries(n, what) {
		if !slices.Contains(keys, e.name) {
			p.unknownKey(e, what, keys)
		} else if !isNull(e.value) {
			values[e.name] = e.value
		} else if e.name == "host" || e.name == "password" {
			p.failf(e.key, "%s has no value", e.name)
		}
	}
	return values
}

func (p *parser) unknownKey(e entry, what string, keys []string) {
	name := e.name
	end := strings.IndexAny(name, ":= ")
	hasValue := end >= 0 && (name[end] != ' ' || nearest(name, keys) == "")
	if hasValue { // which may be a password
		p.failf(e.key, "unknown key in %s; put a colon and a space after %.100q", what, name[:end])
	} else if meant := nearest(name, keys); meant != "" {
		p.failf(e.key, "unknown key %.100q in %s; did you mean %s?", name, what, meant)
	} else if strings.Contains(name, ".") && slices.Contains(keys, "config") {
		p.failf(e.key, "unknown key %.100q in %s; it belongs under config", name, what)
	} else {
		p.failf(e.key, "unknown key %.100q in %s; expected one of %s", name, what, strings.Join(keys, ", "))
	}
}

// nearest returns the key that a name is a misspelling or a synonym of, or "".
func nearest(name string, keys []string) string {
	letters := strings.NewReplacer("-", "", "_", "", ".", "", " ", "")
	name = letters.Replace(strings.ToLower(name))
	synonyms := map[string]string{ // the keys of Kafka's tools, Strimzi, topicctl and Terraform
		"replicationfactor": "replicas", "replication": "replicas", "numpartitions": "partitions",
		"partitioncount": "partitions", "settings": "config", "configuration": "config", "seed": "records",
		"user": "principal", "principal": "user", "operation": "allow", "operations": "allow", "topic": "resources",
		"on": "resources", "type": "format", "subjects": "schemas", "path": "file",
	}
	if slices.Contains(keys, synonyms[name]) {
		return synonyms[name]
	}

	best, limit := "", max(1, len(name)/3)
	for _, key := range keys {
		if distance := spelling.Distance(name, letters.Replace(key), limit); distance <= limit {
			best, limit = key, distance
		}
	}
	return best
}

// items returns the items of a list. Null is an empty list.
func (p *parser) items(n *yaml.Node, what string) []*yaml.Node {
	isEmptyMapping := n.Kind == yaml.MappingNode && len(n.Content) == 0
	if n.Kind != yaml.SequenceNode && !isNull(n) && !isEmptyMapping {
		p.failf(n, "%s must be a list (- ITEM), not %s", what, kindOf(n))
		return nil
	}
	return n.Content
}

func oneOrMany(n *yaml.Node) []*yaml.Node {
	if n.Kind == yaml.SequenceNode {
		return n.Content
	}
	return []*yaml.Node{n}
}

func kindOf(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "a mapping"
	case yaml.SequenceNode:
		return "a list"
	}
	return "a single value"
}

// text returns a scalar as it is written. An unquoted null, as in a list of names, is text too.
func (p *parser) text(n *yaml.Node, what string) (string, bool) {
	if n.Kind != yaml.ScalarNode {
		p.failf(n, "%s must be a single value, not %s", what, kindOf(n))
		return "", false
	}
	return n.Value, true
}

// name is text for a value that must not be empty.
func (p *parser) name(n *yaml.Node, what string) (string, bool) {
	text, ok := p.text(n, what)
	if ok && text == "" {
		p.failf(n, "%s is empty", what)
		return "", false
	}
	if strings.ContainsFunc(text, textfile.Invisible) || text != strings.TrimSpace(text) {
		p.warnf(p.at(n), "%+.200q contains an invisible character or a surrounding space", text)
	}
	return text, ok
}

// integer returns a number between low and high, or 0 if n is nil or invalid.
func (p *parser) integer(n *yaml.Node, what string, low, high int64) int64 {
	if n == nil {
		return 0
	}
	text, ok := p.text(n, what)
	if !ok {
		return 0
	}
	number, err := strconv.ParseInt(plainInteger(text), 10, 64)
	if err != nil || number < low || number > high {
		p.failf(n, "%s must be an integer from %d to %d, not %.100q", what, low, high, text)
		return 0
	}
	return number
}

// plainInteger rewrites the other spellings of an integer in digits: 6.048e+08 and 3.0, as Helm and Python render
// numbers, and 604_800_000. It returns any other text unchanged, including 1.000, which some people use for 1000.
func plainInteger(text string) string {
	trimmed := strings.TrimSpace(text)
	if !strings.ContainsAny(trimmed, "._eE") {
		return trimmed
	}
	const spellings = `^[+-]?(\d{1,20}(\.\d{1,20})?[eE]\+?\d{1,2}|\d{1,20}\.0|\d{1,3}(_\d{3}){1,6})$`
	if matched, _ := regexp.MatchString(spellings, trimmed); !matched {
		return text
	}
	exact, ok := new(big.Rat).SetString(strings.ReplaceAll(trimmed, "_", ""))
	if !ok || !exact.IsInt() {
		return text
	}
	return exact.Num().String()
}
