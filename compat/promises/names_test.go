//go:build history

package promises

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"iter"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// packages are the packages whose exported names stay, by their paths: kafkatest, and all of the product that other modules can import.
type packages map[string]*types.Package

func loadPackages(t *testing.T, v version) packages {
	args := []string{"list", "-buildvcs=false", "-export", "-f", `{{if ne .Name "main"}}{{.ImportPath}} {{.Export}}{{end}}`, "./integration/kafkatest"}
	for _, entry := range must(os.ReadDir(v.source))(t) {
		if name := entry.Name(); entry.IsDir() && name[0] != '.' && name != "compat" && name != "integration" {
			args = append(args, "./"+name+"/...")
		}
	}
	files := matches(`(?m)^(\S+) (.+)`, output(t, v.source, "go", args...))
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(files[path]) })
	all := packages{}
	for path := range files {
		if !strings.Contains(path+"/", "/internal/") {
			all[path] = must(compiled.Import(path))(t)
		}
	}
	return all
}

// exportedNames has the type of each exported name, field and method. It calls types by their names in `now`. So a type may move
// to another package if it leaves an alias, which golang.org/x/exp/apidiff would report as a change. An internal type counts if one
// of these names mentions it, because callers can use its members.
func exportedNames(of, now packages) facts {
	f := facts{}
	for path, p := range of {
		for _, name := range p.Scope().Names() {
			object := p.Scope().Lookup(name)
			if !object.Exported() {
				continue
			}
			name = path + "." + name
			switch object.(type) {
			case *types.TypeName:
				now.addType(f, name, object.Type())
			case *types.Const:
				f[name] = "const " + now.text(object.Type())
			case *types.Var:
				f[name] = "var " + now.text(object.Type())
			default:
				f[name] = now.text(object.Type())
			}
		}
	}
	signatures := strings.Join(slices.Collect(maps.Values(f)), " ")
	for name, t := range of.internalTypes() {
		if regexp.MustCompile(regexp.QuoteMeta(name) + `\b`).MatchString(signatures) {
			now.addType(f, name, t)
		}
	}
	return f
}

// internalTypes returns the types of the internal packages that these packages import, by their full names.
func (of packages) internalTypes() map[string]types.Type {
	all := map[string]types.Type{}
	for _, p := range of {
		for _, imported := range p.Imports() {
			if path := imported.Path(); strings.HasPrefix(path, "blumfeld/") && strings.Contains(path, "/internal/") {
				for _, name := range imported.Scope().Names() {
					if t, ok := imported.Scope().Lookup(name).(*types.TypeName); ok && t.Exported() {
						all[path+"."+name] = t.Type()
					}
				}
			}
		}
	}
	return all
}

func (now packages) addType(f facts, name string, t types.Type) {
	// A struct may get more fields. An interface with more methods would break its implementations.
	if s, ok := t.Underlying().(*types.Struct); ok {
		f[name] = "struct"
		for field := range s.Fields() {
			if field.Exported() {
				f[name+"."+field.Name()] = now.text(field.Type())
			}
		}
	} else {
		f[name] = now.text(t.Underlying())
	}
	for receiver, t := range map[string]types.Type{name: t, "(*" + name + ")": types.NewPointer(t)} {
		for method := range types.NewMethodSet(t).Methods() {
			if method.Obj().Exported() {
				f[receiver+"."+method.Obj().Name()] = now.text(method.Type())
			}
		}
	}
}

// text describes a type, without aliases and without the names of parameters.
func (now packages) text(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		object := t.Obj()
		if object.Pkg() == nil {
			return object.Name()
		}
		if p := now[object.Pkg().Path()]; p != nil && p.Scope().Lookup(object.Name()) != nil {
			if moved, ok := types.Unalias(p.Scope().Lookup(object.Name()).Type()).(*types.Named); ok && moved.Obj().Pkg() != nil {
				object = moved.Obj()
			}
		}
		return object.Pkg().Path() + "." + object.Name() + list("[%s]", t.TypeArgs().Types(), now.text)
	case *types.Pointer:
		return "*" + now.text(t.Elem())
	case *types.Slice:
		return "[]" + now.text(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), now.text(t.Elem()))
	case *types.Map:
		return fmt.Sprintf("map[%s]%s", now.text(t.Key()), now.text(t.Elem()))
	case *types.Chan:
		return map[types.ChanDir]string{types.SendRecv: "chan ", types.SendOnly: "chan<- ", types.RecvOnly: "<-chan "}[t.Dir()] + now.text(t.Elem())
	case *types.Signature:
		typeOf := func(v *types.Var) string { return now.text(v.Type()) }
		parameters := list("%s", t.Params().Variables(), typeOf)
		if t.Variadic() {
			parameters += "..."
		}
		return "func(" + parameters + ")" + list(" (%s)", t.Results().Variables(), typeOf)
	case *types.Struct:
		return "struct" + list("{%s}", t.Fields(), func(v *types.Var) string { return v.Name() + " " + now.text(v.Type()) })
	case *types.Interface:
		return "interface" + list("{%s}", t.Methods(), func(m *types.Func) string { return m.Name() + " " + now.text(m.Type()) })
	default:
		return t.String()
	}
}

// list puts the texts of the elements into a format. It returns "" if there are none.
func list[T any](format string, elements iter.Seq[T], text func(T) string) string {
	var texts []string
	for e := range elements {
		texts = append(texts, text(e))
	}
	if len(texts) == 0 {
		return ""
	}
	return fmt.Sprintf(format, strings.Join(texts, ", "))
}
