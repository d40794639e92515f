package clusterfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.yaml.in/yaml/v4"

	"blumfeld/internal/lib/textfile"
	"blumfeld/schema"
)

// Size limits, in bytes.
const (
	maxFile     = 16 << 20
	maxSchema   = 8 << 20
	maxRecords  = 64 << 20
	maxPassword = 4 << 10
	maxIncluded = 256 << 20 // all files that a cluster file refers to
)

// IncompleteMarker begins an export that lacks what its caller could not read.
const IncompleteMarker = "# INCOMPLETE"

// Environment provides what a cluster file refers to.
type Environment struct {
	Getenv func(name string) string
	Open   func(path string) (io.ReadCloser, error)
}

// System returns the Environment of the operating system's files and the given variables.
func System(getenv func(string) string) Environment {
	return Environment{getenv, func(path string) (io.ReadCloser, error) { return os.Open(path) }}
}

// Load reads and validates a cluster file and everything that it refers to. The error is of type Problems.
func Load(path string, getenv func(string) string) (*File, error) {
	in, err := os.Open(path)
	if err != nil {
		return nil, Problems{{Position{Path: path}, withoutPath(err)}}
	}
	defer in.Close()
	return Parse(path, in, System(getenv))
}

// Parse is Load for a file that is already open. Relative paths start at the directory of path.
func Parse(path string, in io.Reader, env Environment) (*File, error) {
	whole := Position{Path: path}
	data, err := textfile.ReadAll(in, maxFile)
	if err != nil {
		return nil, Problems{{whole, withoutPath(err)}}
	}

	p := &parser{
		path: path, env: env, budget: maxIncluded,
		schemas: make(map[SchemaVersion]*schema.Schema), decoded: make(map[*kgo.Record]decodedParts),
	}
	text, err := p.decodeText(path, data)
	if err != nil {
		return nil, Problems{{whole, err}}
	}
	root, problem := parseDocument(path, text)
	if problem != nil {
		return nil, Problems{problem}
	}

	p.file.Incomplete = strings.HasPrefix(text, IncompleteMarker)
	p.parseSections(root)
	if len(p.problems) == 0 {
		p.encodeRecords()
	}
	if len(p.problems) > 0 {
		return nil, p.problems
	}
	return &p.file, nil
}

// parser builds a File from YAML nodes. It continues after a problem, so that one run reports all of them.
type parser struct {
	path     string
	env      Environment
	budget   int // bytes that may still be read from other files
	file     File
	problems Problems

	// These let seed records be encoded after all sections are read.
	schemas map[SchemaVersion]*schema.Schema // those that depend only on the file
	decoded map[*kgo.Record]decodedParts
}

func (p *parser) parseSections(root *yaml.Node) {
	sections := map[string]func(*yaml.Node){
		"topics": p.parseTopics, "schemas": p.parseSchemas, "users": p.parseUsers,
		"acls": p.parseACLs, "quotas": p.parseQuotas, "groups": p.parseGroups,
	}
	for _, e := range p.entries(root, "the file") {
		if parse, ok := sections[e.name]; ok {
			parse(e.value)
		} else if !strings.HasPrefix(e.name, "x-") { // as in Compose, these hold anchors
			p.unknownKey(e, "the file", []string{"topics", "schemas", "users", "acls", "quotas", "groups"})
		}
	}
}

func (p *parser) at(n *yaml.Node) Position { return Position{p.path, n.Line} }

func (p *parser) failf(n *yaml.Node, format string, args ...any) {
	p.problems = append(p.problems, p.at(n).Errorf(format, args...))
}

func (p *parser) warnf(at Position, format string, args ...any) {
	p.file.Warnings = append(p.file.Warnings, at.Errorf(format, args...).Error())
}

// readFile returns the contents and the path of the file that a scalar names.
func (p *parser) readFile(n *yaml.Node, what string, limit int) (data []byte, path string, ok bool) {
	if path, ok = p.name(n, what); !ok {
		return nil, "", false
	}
	if !filepath.IsAbs(path) {
		// filepath.Join would resolve ".." lexically, which is wrong if the directory is a symbolic link.
		dir, _ := filepath.Split(p.path)
		path = dir + filepath.FromSlash(path)
	}
	data, err := p.read(path, limit)
	if err != nil {
		p.failf(n, "cannot read %.200s: %w", path, withoutPath(err))
		return nil, "", false
	}
	return data, path, true
}

func (p *parser) read(path string, limit int) ([]byte, error) {
	if p.budget <= 0 {
		return nil, fmt.Errorf("the referenced files exceed %d MiB in total", maxIncluded>>20)
	}
	in, err := p.env.Open(path)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	data, err := textfile.ReadAll(in, limit)
	if err != nil {
		p.budget -= limit
		return nil, err
	}
	p.budget -= len(data)
	return data, nil
}

// decodeText converts a text file to UTF-8, and warns if it has to guess the encoding.
func (p *parser) decodeText(path string, data []byte) (string, error) {
	if line := textfile.FirstLatin1(data); line > 0 {
		p.warnf(Position{path, line}, "the line is not UTF-8 and is read as Latin-1; save the file as UTF-8")
	}
	return textfile.Text(data)
}

func withoutPath(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	return err
}
