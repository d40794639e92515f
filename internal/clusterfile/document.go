package clusterfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"
	"go.yaml.in/yaml/v4/plugin/loaderlimits"

	"blumfeld/internal/lib/textfile"
)

// Limits of a document after alias expansion.
const (
	maxDepth    = 64
	maxNodes    = 2_000_000
	maxExpanded = 4 * maxFile // bytes in scalars
)

// parseDocument returns the root of the only document of a text, with aliases replaced by their targets. The parser
// works on nodes and not on Go values, so that scalars such as no, 0755 and 1e3 keep their spelling.
func parseDocument(path, text string) (*yaml.Node, *Problem) {
	text = adaptJSON(text)
	limits := loaderlimits.New(loaderlimits.DepthValue(maxDepth))
	loader, err := yaml.NewLoader(strings.NewReader(text), yaml.WithPlugin(limits))
	if err != nil {
		return nil, &Problem{Position{Path: path}, err}
	}

	root := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}
	for {
		var document yaml.Node
		err := loader.Load(&document)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, syntaxProblem(path, text, err)
		}
		if len(document.Content) == 0 || isNull(document.Content[0]) { // templates leave stray --- lines
			continue
		}
		if !isNull(root) {
			at := Position{path, document.Line}
			return nil, at.Errorf("a second YAML document begins here; merge it into the first")
		}
		root = document.Content[0]
	}

	e := expansion{path: path}
	return root, e.expand(root, 0)
}

// adaptJSON rewrites what a JSON string may contain but the YAML library misreads or rejects: unescaped Unicode line
// breaks and control characters, and a character escaped as a surrogate pair.
func adaptJSON(text string) string {
	if !json.Valid([]byte(text)) {
		return text
	}
	const backslash, pair = `\\\\`, `\\u[dD][89abAB]..\\u[dD][c-fC-F]..`
	const unescaped = `[\x7f-\x9f\x{2028}\x{2029}\x{feff}\x{fffe}\x{ffff}]`
	pattern := regexp.MustCompile(backslash + "|" + pair + "|" + unescaped)
	return pattern.ReplaceAllStringFunc(text, func(match string) string {
		var character string
		if err := json.Unmarshal([]byte(`"`+match+`"`), &character); err != nil {
			return match
		}
		return fmt.Sprintf(`\U%08x`, []rune(character)[0])
	})
}

// syntaxProblem never quotes the text, which could contain a password by mistake.
func syntaxProblem(path, text string, err error) *Problem {
	e, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		return Position{Path: path}.Errorf("invalid YAML: %w", err)
	}
	at := Position{path, e.Mark.Line}
	if e.Stage == yaml.ReaderStage {
		at.Line = 1 + strings.Count(text[:min(e.Mark.Index, len(text))], "\n")
	}

	// The parser may notice a mistake only on the next line.
	lines := strings.Split(text, "\n")
	for number := min(at.Line, len(lines)); number >= max(at.Line-1, 1); number-- {
		if hint := syntaxHint(lines[number-1]); hint != "" {
			return Position{path, number}.Errorf("invalid YAML: %s; %s", e.Message, hint)
		}
	}

	switch {
	case e.Stage == yaml.ComposerStage && strings.Contains(e.Message, "anchor"): // the message would quote the name
		return at.Errorf("invalid YAML: an alias has no anchor; quote a value that begins with *")
	case e.ContextMsg != "" && e.ContextMark.Line != at.Line:
		return at.Errorf("invalid YAML: %s, %s that begins on line %d", e.Message, e.ContextMsg, e.ContextMark.Line)
	}
	return at.Errorf("invalid YAML: %s", e.Message)
}

func syntaxHint(line string) string {
	content := strings.TrimLeft(line, " ")
	switch {
	case strings.HasPrefix(content, "\t"):
		return "indent with spaces, not tabs"
	case strings.HasPrefix(content, "```"):
		return "remove the Markdown fence"
	case strings.ContainsFunc(content, textfile.Invisible):
		return "the line contains a no-break space or another invisible character"
	}
	return ""
}

// expansion resolves aliases in place. It visits a shared node once for each use, so its limits also bound the work
// of all later passes. A cycle exceeds maxDepth.
type expansion struct {
	path         string
	nodes, bytes int
}

func (e *expansion) expand(n *yaml.Node, depth int) *Problem {
	e.nodes++
	e.bytes += len(n.Value)
	at := Position{e.path, n.Line}
	switch {
	case depth > maxDepth:
		return at.Errorf("the document is nested more than %d levels deep, or an alias refers to itself", maxDepth)
	case e.nodes > maxNodes || e.bytes > maxExpanded:
		return at.Errorf("the document exceeds %d values or %d MiB with its aliases expanded",
			maxNodes, maxExpanded>>20)
	case n.Style&yaml.TaggedStyle != 0 && !isPlainTag(n.ShortTag()):
		return at.Errorf("YAML tags are not supported; quote a value that begins with !")
	}

	for i, child := range n.Content {
		if child.Kind == yaml.AliasNode {
			n.Content[i] = child.Alias
		}
		if problem := e.expand(n.Content[i], depth+1); problem != nil {
			return problem
		}
	}
	return nil
}

// isPlainTag reports whether a tag can be ignored. Others, such as !!binary and !include, would change the meaning.
func isPlainTag(tag string) bool {
	switch tag {
	case "!!str", "!!int", "!!float", "!!bool", "!!null", "!!map", "!!seq", "!!merge":
		return true
	}
	return false
}
