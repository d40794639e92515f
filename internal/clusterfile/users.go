package clusterfile

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"go.yaml.in/yaml/v4"

	"blumfeld/admin"
	"blumfeld/internal/lib/textfile"
)

// Kafka's limits for SCRAM iterations. The minimum is also the default.
const (
	minIterations = 4096
	maxIterations = 16384
)

func (p *parser) parseUsers(section *yaml.Node) {
	for _, e := range p.entries(section, "users") {
		if _, ok := p.name(e.key, "the name of a user"); !ok {
			continue
		}
		if strings.HasPrefix(e.name, "User:") {
			p.warnf(p.at(e.key), "this is a user name, not a principal; you probably want to remove User:")
		}
		fields := p.fields(e.value, "user "+e.name, "password", "mechanisms", "iterations")
		u := User{Position: p.at(e.key), Name: e.name}
		u.Mechanisms = p.parseMechanisms(fields["mechanisms"], fields["iterations"])
		u.ExplicitMechanisms = fields["mechanisms"] != nil || fields["iterations"] != nil
		if n := fields["password"]; n != nil {
			u.Password = p.parsePassword(n)
		}
		p.file.Users = append(p.file.Users, u)
	}
}

// parseMechanisms returns the credentials of a user, sorted as the admin client sorts them.
func (p *parser) parseMechanisms(names, iterations *yaml.Node) []admin.Credential {
	count := cmp.Or(int32(p.integer(iterations, "iterations", minIterations, maxIterations)), minIterations)
	all := []admin.Credential{
		{Mechanism: kadm.ScramSha256, Iterations: count},
		{Mechanism: kadm.ScramSha512, Iterations: count},
	}
	if names == nil {
		return all
	}

	items := oneOrMany(names)
	chosen := slices.DeleteFunc(all, func(c admin.Credential) bool {
		return !slices.ContainsFunc(items, func(n *yaml.Node) bool {
			return strings.EqualFold(n.Value, c.Mechanism.String())
		})
	})
	if len(chosen) != max(len(items), 1) {
		p.failf(names, "mechanisms must be SCRAM-SHA-256, SCRAM-SHA-512 or a list of both")
	}
	return chosen
}

// parsePassword quotes nothing that could be a password written into the file by mistake.
func (p *parser) parsePassword(n *yaml.Node) Secret {
	sources := p.entries(asMapping(n), "password")
	if len(sources) != 1 || (sources[0].name != "env" && sources[0].name != "file") {
		p.failf(n, "password must be {env: VARIABLE} or {file: PATH}; it cannot be written in this file")
		return ""
	}
	source := sources[0].value
	if sources[0].name == "file" {
		return p.readPassword(source)
	}

	name, ok := p.name(source, "env")
	if !ok {
		return ""
	}
	if strings.HasPrefix(name, "$") {
		p.failf(source, "env must be the name of a variable, without $")
		return ""
	}
	value := p.env.Getenv(name)
	if value == "" {
		p.failf(source, "environment variable %.100s is not set or is empty", name)
		return ""
	}
	return p.passwordLine(source, value)
}

// asMapping returns nil for a node of another kind.
func asMapping(n *yaml.Node) *yaml.Node {
	if n.Kind != yaml.MappingNode {
		return nil
	}
	return n
}

func (p *parser) readPassword(source *yaml.Node) Secret {
	data, path, ok := p.readFile(source, "file", maxPassword)
	if !ok {
		return ""
	}
	value, err := textfile.Value(data)
	if err != nil {
		p.failf(source, "cannot read %s: %w", path, err)
		return ""
	}
	return p.passwordLine(source, value)
}

// passwordLine removes the line ending and the blank lines that editors and echo append.
func (p *parser) passwordLine(source *yaml.Node, value string) Secret {
	var rest string
	if end := strings.IndexAny(value, "\r\n"); end >= 0 {
		value, rest = value[:end], value[end:]
	}
	switch {
	case strings.TrimSpace(rest) != "":
		p.failf(source, "the password in %.200s has more than one line", source.Value)
	case value == "":
		p.failf(source, "the password in %.200s is empty", source.Value)
	case strings.Contains(value, "\x00"):
		p.failf(source, "the password in %.200s contains a NUL byte; save it as UTF-8", source.Value)
	case value != strings.TrimSpace(value):
		p.warnf(p.at(source), "the password in %.200s begins or ends with a space, which is part of it", source.Value)
	}
	return Secret(value)
}
