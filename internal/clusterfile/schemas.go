package clusterfile

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
	"go.yaml.in/yaml/v4"

	"blumfeld/schema"
)

func (p *parser) parseSchemas(section *yaml.Node) {
	known := len(p.problems)
	var subjects []Subject
	for _, e := range p.entries(section, "schemas") {
		if e.name == "" || e.name == "." || e.name == ".." {
			p.failf(e.key, "invalid subject name %q", e.name)
			continue
		}
		subjects = append(subjects, p.parseSubject(e))
	}
	if len(p.problems) > known {
		return
	}

	order := subjectOrder{parser: p, declared: make(map[string]*Subject), done: make(map[string]bool)}
	for i := range subjects {
		order.declared[subjects[i].Name] = &subjects[i]
	}
	for i := range subjects {
		order.visit(&subjects[i])
	}
	if len(p.problems) > known {
		return
	}
	for _, s := range p.file.Schemas {
		for i, version := range s.Versions {
			p.compileSchema(SchemaVersion{s.Name, i}, version, order.declared)
		}
	}
}

func (p *parser) parseSubject(e entry) Subject {
	s := Subject{Position: p.at(e.key), Name: e.name}
	if e.value.Kind == yaml.ScalarNode {
		s.Versions = []Schema{p.parseVersion(e.value)}
		return s
	}

	known := len(p.problems)
	fields := p.fields(e.value, "subject "+e.name, "file", "schema", "format", "references", "compatibility",
		"versions")
	if len(p.problems) > known {
		return s
	}
	if n := fields["compatibility"]; n != nil {
		level := strings.ToUpper(strings.ReplaceAll(n.Value, "-", "_"))
		if err := s.Compatibility.UnmarshalText([]byte(level)); err != nil || s.Compatibility == 0 {
			p.failf(n, "compatibility must be none, backward, forward or full, optionally with -transitive")
		}
		delete(fields, "compatibility")
	}

	versions := fields["versions"]
	if versions == nil {
		s.Versions = []Schema{p.parseSchema(e.key, fields)}
		return s
	}
	for _, item := range p.items(versions, "versions") {
		s.Versions = append(s.Versions, p.parseVersion(item))
	}
	if len(fields) > 1 || len(s.Versions) == 0 {
		p.failf(e.key, "subject %s requires either one schema or a list of versions", e.name)
	}
	return s
}

// parseVersion reads a path, or a mapping that describes one schema.
func (p *parser) parseVersion(n *yaml.Node) Schema {
	if n.Kind == yaml.ScalarNode && !isNull(n) {
		return p.parseSchema(n, map[string]*yaml.Node{"file": n})
	}
	return p.parseSchema(n, p.fields(n, "a version", "file", "schema", "format", "references"))
}

func (p *parser) parseSchema(at *yaml.Node, fields map[string]*yaml.Node) Schema {
	s := Schema{Position: p.at(at)}
	file, inline := fields["file"], fields["schema"]
	var format string
	switch {
	case (file == nil) == (inline == nil):
		p.failf(at, "a schema requires either file: PATH or schema: TEXT")
		return s
	case file != nil:
		s.Text = p.readSchema(file)
		format = strings.TrimPrefix(filepath.Ext(file.Value), ".")
	case inline.Kind == yaml.ScalarNode:
		s.Text = inline.Value
	default:
		s.Text = string(p.appendJSON(nil, inline))
	}

	if n := fields["format"]; n != nil {
		format, at = n.Value, n
	}
	switch strings.ToLower(format) {
	case "avro", "avsc":
		s.Type = sr.TypeAvro
	case "protobuf", "proto":
		s.Type = sr.TypeProtobuf
	case "json":
		s.Type = sr.TypeJSON
	case "":
		p.failf(at, "the schema requires format: avro, protobuf or json")
	default:
		p.failf(at, "unknown schema format %+.100q; set format to avro, protobuf or json", format)
	}

	for _, e := range p.entries(fields["references"], "references") {
		if target, ok := p.name(e.value, "a reference (SUBJECT or SUBJECT@VERSION)"); ok {
			s.References = append(s.References, parseReference(e.name, target))
		}
	}
	return s
}

func (p *parser) readSchema(n *yaml.Node) string {
	data, path, ok := p.readFile(n, "file", maxSchema)
	if !ok {
		return ""
	}
	text, err := p.decodeText(path, data)
	if err != nil {
		p.failf(n, "cannot read %s: %w", path, err)
	}
	return text
}

func parseReference(name, target string) Reference {
	if i := strings.LastIndex(target, "@"); i > 0 {
		if version, err := strconv.ParseUint(target[i+1:], 10, 31); err == nil && version > 0 {
			return Reference{name, target[:i], int(version)}
		}
	}
	return Reference{Name: name, Subject: target}
}

// Index returns the index in Versions of the schema that a reference to this subject names.
func (s Subject) Index(r Reference) int {
	if r.Version == 0 {
		return len(s.Versions) - 1
	}
	return r.Version - 1
}

// subjectOrder appends each subject to the file after those that it references.
type subjectOrder struct {
	*parser
	declared map[string]*Subject
	done     map[string]bool // false while the references of a subject are being visited
}

func (o *subjectOrder) visit(s *Subject) {
	if _, seen := o.done[s.Name]; seen {
		return
	}
	o.done[s.Name] = false
	for i, version := range s.Versions {
		for _, r := range version.References {
			target := o.declared[r.Subject]
			if target == nil {
				continue
			}
			o.visit(target)
			isEarlierVersion := target == s && s.Index(r) < i
			if r.Version > len(target.Versions) {
				const format = "reference %s: the file declares only %d of the versions of subject %s"
				o.problems = append(o.problems, version.Errorf(format, r.Name, len(target.Versions), r.Subject))
			} else if !o.done[r.Subject] && !isEarlierVersion {
				o.problems = append(o.problems, version.Errorf("reference %s is circular", r.Name))
			}
		}
	}
	o.done[s.Name] = true
	o.file.Schemas = append(o.file.Schemas, *s)
}

// compileSchema parses a schema, unless it depends on one that only the registry has.
func (p *parser) compileSchema(id SchemaVersion, s Schema, declared map[string]*Subject) {
	dependencies, complete := appendDependencies(nil, s, declared)
	if !complete {
		return
	}
	compiled, err := schema.Parse(s.Type.String(), s.Text, dependencies)
	if err != nil {
		p.problems = append(p.problems,
			s.Errorf("invalid %s schema for subject %s: %w", FormatName(s.Type), id.Subject, err))
		return
	}
	p.schemas[id] = compiled
	for _, warning := range compiled.Warnings() {
		p.warnf(s.Position, "subject %s: %s", id.Subject, warning)
	}
	if s.Type == sr.TypeJSON && isAvroRecord(s.Text) {
		p.warnf(s.Position, "subject %s is read as JSON Schema; if it is Avro, set format: avro", id.Subject)
	}
}

func isAvroRecord(text string) bool {
	var top struct{ Fields []json.RawMessage }
	return json.Unmarshal([]byte(text), &top) == nil && top.Fields != nil
}

func appendDependencies(list []schema.Reference, s Schema, declared map[string]*Subject) ([]schema.Reference, bool) {
	for _, r := range s.References {
		target := declared[r.Subject]
		if target == nil {
			return nil, false
		}
		if slices.ContainsFunc(list, func(known schema.Reference) bool { return known.Name == r.Name }) {
			continue
		}
		used := target.Versions[target.Index(r)]
		var complete bool
		if list, complete = appendDependencies(list, used, declared); !complete {
			return nil, false
		}
		list = append(list, schema.Reference{Name: r.Name, Text: used.Text})
	}
	return list, true
}

// FormatName returns a schema type as a file spells it.
func FormatName(t sr.SchemaType) string { return strings.ToLower(t.String()) }
