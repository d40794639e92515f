package integration

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestNoChainedSteps rejects cmp.Or(a(), b()) and errors.Join(a(), b()) in the product: they read like a sequence that
// stops at the first error, but Go evaluates every argument. It uses only syntax, so it covers all platforms.
func TestNoChainedSteps(t *testing.T) {
	t.Parallel()
	files := token.NewFileSet()
	err := filepath.WalkDir("..", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := filepath.ToSlash(path)
		if entry.IsDir() && (name == "../compat" || name == "../integration" || strings.Contains(name, "/.")) {
			return fs.SkipDir
		}
		if entry.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, step := range chainedSteps(file) {
			t.Errorf("%s: %s runs even after an error. Return early or, if it must run, write errors.Join(err, step())",
				files.Position(step.Pos()), types.ExprString(step))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestChainedStepsAreFound(t *testing.T) {
	for statement, want := range map[string]int{
		`return 0, cmp.Or(p.repeatDeletion(s), p.setState(s), p.yield())`: 2,
		`if err := cmp.Or(save(), export()); err != nil {}`:               1,
		`n, syncErr = 1, cmp.Or(write(), sync())`:                         1,
		`report(cmp.Or(err, remove()))`:                                   1,
		`if cmp.Or(write(), sync()) != nil {}`:                            1,
		`err = cmp.Or(err, fmt.Errorf("%w", cause), ctx.Err())`:           0,
		`err = cmp.Or(checkName(a), checkName(b))`:                        0,
		`err = cmp.Or(write(), errRetry)`:                                 0,
		`return cmp.Or(size(a), size(b)), nil`:                            0,
		`sort(func() int { return cmp.Or(size(a), size(b)) })`:            0,
		`run(func() error { return cmp.Or(write(), sync()) })`:            1,
		`report(errors.Join(write(), sync()))`:                            1,
		`report(errors.Join(f.Sync(), f.Close()))`:                        0,
		`report(errors.Join(err, remove()))`:                              0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func f() (int, error) {"+statement+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(chainedSteps(file)); got != want {
			t.Errorf("%s: found %d steps, want %d", statement, got, want)
		}
	}
}

var (
	errorVariable = regexp.MustCompile(`(^|\.)(err|failed|failure|refusal)$|Err$`)
	// By convention, these functions only build or return an error, or validate their arguments.
	withoutEffect = regexp.MustCompile(`^(errors\.\w+|error|context\.Cause|os\.NewSyscallError)$|` +
		`(^|\.)([eE]rr\w*|[cC]heck\w*|[rR]efus\w*)$`)
)

// chainedSteps returns the calls that run although an earlier argument of cmp.Or or errors.Join may be an error.
func chainedSteps(file *ast.File) (found []ast.Expr) {
	ast.PreorderStack(file, nil, func(node ast.Node, parents []ast.Node) bool {
		call, ok := node.(*ast.CallExpr)
		if !ok || len(call.Args) < 2 {
			return true
		}
		function := callee(call)
		for i, arg := range call.Args {
			if i == 0 || !isStep(arg) {
				continue
			}
			inOr := function == "cmp.Or" && yieldsError(call, parents)
			inJoin := function == "errors.Join" && slices.ContainsFunc(call.Args[:i], isStep)
			if inOr || (inJoin && !strings.HasSuffix(callee(arg), ".Close")) {
				found = append(found, arg)
			}
		}
		return true
	})
	return found
}

// callee returns the function that e calls, or "".
func callee(e ast.Expr) string {
	if call, ok := e.(*ast.CallExpr); ok {
		return types.ExprString(call.Fun)
	}
	return ""
}

func isStep(e ast.Expr) bool { return callee(e) != "" && !withoutEffect.MatchString(callee(e)) }

func isErrorVariable(e ast.Expr) bool { return errorVariable.MatchString(types.ExprString(e)) }

// yieldsError infers the type of a call of cmp.Or from its arguments and from the use of its result.
func yieldsError(call *ast.CallExpr, parents []ast.Node) bool {
	if slices.ContainsFunc(call.Args, isErrorVariable) {
		return true
	}
	switch parent := parents[len(parents)-1].(type) {
	case *ast.AssignStmt:
		i := slices.Index(parent.Rhs, ast.Expr(call))
		return i >= 0 && isErrorVariable(parent.Lhs[i])
	case *ast.BinaryExpr:
		return types.ExprString(parent.Y) == "nil"
	case *ast.ReturnStmt:
		results := innermostFunction(parents).Results.List
		isLast := parent.Results[len(parent.Results)-1] == call
		return isLast && types.ExprString(results[len(results)-1].Type) == "error"
	}
	return false
}

func innermostFunction(parents []ast.Node) (signature *ast.FuncType) {
	for _, node := range parents {
		switch function := node.(type) {
		case *ast.FuncDecl:
			signature = function.Type
		case *ast.FuncLit:
			signature = function.Type
		}
	}
	return signature
}
