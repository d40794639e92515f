package config

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// declaration is a key as the source declares it.
type declaration struct {
	ident, name string
	constructor string   // for example topicKey
	traits      []string // the identifiers in the traits, for example noEffect, from and LogRollMs
}

func parseFile(t *testing.T, files *token.FileSet, path string) *ast.File {
	t.Helper()
	f, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func isTable(path string) bool { return strings.HasPrefix(filepath.Base(path), "table_") }

func isProduct(path string) bool {
	return strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go")
}

// ownFiles returns the source files of this package.
func ownFiles(t *testing.T) []string {
	t.Helper()
	paths, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(paths, func(path string) bool { return !isProduct(path) })
}

// sourceDeclarations returns all declarations, in the order of the source.
func sourceDeclarations(t *testing.T) (all []declaration) {
	t.Helper()
	for _, path := range slices.DeleteFunc(ownFiles(t), func(path string) bool { return !isTable(path) }) {
		for n := range ast.Preorder(parseFile(t, token.NewFileSet(), path)) {
			spec, ok := n.(*ast.ValueSpec)
			if !ok {
				continue
			}
			call := spec.Values[0].(*ast.CallExpr)
			d := declaration{ident: spec.Names[0].Name, name: stringIn(call.Args[0]), constructor: call.Fun.(*ast.IndexExpr).X.(*ast.Ident).Name}
			for _, arg := range call.Args {
				for n := range ast.Preorder(arg) {
					if id, ok := n.(*ast.Ident); ok {
						d.traits = append(d.traits, id.Name)
					}
				}
			}
			all = append(all, d)
		}
	}
	if want := len(slices.Concat(brokerKeys, dynamicOnlyKeys, unlistedKeys, topicKeys, groupKeys, clientMetricsKeys)); len(all) != want {
		t.Fatalf("the files table_*.go have %d declarations, but the tables have %d keys", len(all), want)
	}
	return all
}

// stringIn returns the text of a string literal, or "".
func stringIn(n ast.Node) (text string) {
	if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
		text, _ = strconv.Unquote(literal.Value)
	}
	return text
}

// users returns the files of the broker and its command line that import this package.
func users(t *testing.T, files *token.FileSet) (all []*ast.File) {
	t.Helper()
	const root = "../.."
	err := filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && path != root && (e.Name()[0] == '.' || slices.Contains([]string{"compat", "integration", "testdata"}, e.Name())):
			return fs.SkipDir
		case !isProduct(path):
			return nil
		}
		source, err := os.ReadFile(path)
		if strings.Contains(string(source), `"blumfeld/broker/config"`) {
			all = append(all, parseFile(t, files, path))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// readIdentifiers returns the identifiers of this package that code uses for more than a name or a check of the configuration.
func readIdentifiers(t *testing.T) map[string]bool {
	read := map[string]bool{}
	for _, f := range users(t, token.NewFileSet()) {
		ast.Inspect(f, func(n ast.Node) bool {
			s, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			if pkg, ok := s.X.(*ast.Ident); ok && pkg.Name == "config" {
				read[s.Sel.Name] = true
			}
			return s.Sel.Name != "Name"
		})
	}
	var own func(n ast.Node) bool
	own = func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			return !strings.HasPrefix(n.Name.Name, "check")
		case *ast.SelectorExpr: // a field can have the name of a key
			ast.Inspect(n.X, own)
			return false
		case *ast.Ident:
			read[n.Name] = true
		}
		return true
	}
	for _, path := range slices.DeleteFunc(ownFiles(t), isTable) {
		ast.Inspect(parseFile(t, token.NewFileSet(), path), own)
	}
	return read
}

// The broker and docs/reference/properties.md tell users that a key has an effect unless its declaration has noEffect.
func TestKeysWithAnEffectAreRead(t *testing.T) {
	all, read := sourceDeclarations(t), readIdentifiers(t)
	for _, d := range all {
		if read[d.ident] && token.IsExported(d.ident) {
			for _, synonym := range d.traits {
				read[synonym] = true
			}
		}
	}
	for _, d := range all {
		switch effect, exported := !slices.Contains(d.traits, "noEffect"), token.IsExported(d.ident); {
		case effect && !exported:
			t.Errorf("%s has no exported identifier, so it needs noEffect", d.name)
		case !effect && exported:
			t.Errorf("%s has noEffect, so its identifier %s must not be exported", d.name, d.ident)
		case effect && !read[d.ident]:
			t.Errorf("no code reads %s: read config.%s, or declare the key with _ and noEffect", d.name, d.ident)
		}
	}
}

func TestNoCodeReadsAKeyByAString(t *testing.T) {
	isKey := map[string]bool{}
	for _, d := range sourceDeclarations(t) {
		isKey[d.name] = true
	}
	getters := []string{"Lookup", "String", "Int", "Long", "Float", "Bool", "List", "Assignors", "GroupNumber", "GroupString", "GroupList"}
	files := token.NewFileSet()
	reported := map[ast.Node]bool{}
	report := func(n ast.Node) {
		if !reported[n] {
			t.Errorf("%v: use the declaration of %s, not its name", files.Position(n.Pos()), stringIn(n))
		}
		reported[n] = true
	}
	others := users(t, files)
	all := slices.Clone(others)
	for _, path := range ownFiles(t) {
		all = append(all, parseFile(t, files, path))
	}
	for _, f := range all {
		for n := range ast.Preorder(f) {
			call, ok := n.(*ast.CallExpr)
			if !ok || len(call.Args) == 0 {
				continue
			}
			method, ok := call.Fun.(*ast.SelectorExpr)
			if key := call.Args[len(call.Args)-1]; ok && slices.Contains(getters, method.Sel.Name) && isKey[stringIn(key)] {
				report(key)
			}
		}
	}
	// Other packages could also look into the map of a topic or group. Names without a dot are ordinary words, and the file
	// meta.properties has its own node.id and broker.id.
	for _, f := range others {
		for n := range ast.Preorder(f) {
			if text := stringIn(n); isKey[text] && strings.Contains(text, ".") && f.Name.Name != "kafkadir" {
				report(n)
			}
		}
	}
}

// If several values are invalid, the first key of the table decides the error. Go initializes a declaration late if its `from` names
// a key in a later file.
func TestTablesHaveTheOrderOfTheSource(t *testing.T) {
	inSource := map[string][]string{}
	for _, d := range sourceDeclarations(t) {
		inSource[d.constructor] = append(inSource[d.constructor], d.name)
	}
	for constructor, table := range map[string]declarations{"topicKey": topicKeys, "groupKey": groupKeys, "clientMetricsKey": clientMetricsKeys} {
		if !slices.EqualFunc(table, inSource[constructor], func(d *Def, name string) bool { return d.Name == name }) {
			t.Errorf("the keys of %s do not have the order of the source", constructor)
		}
	}
}
