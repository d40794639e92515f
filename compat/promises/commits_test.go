//go:build history

package promises

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"blumfeld/integration/process"
)

// version is the source and the broker of a commit, or of today.
type version struct {
	source, binary string
	format         int // that it writes
}

var (
	today   = version{source: "../.."}
	commits = map[string]version{} // by their names in the file `commits`
)

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(func() int {
		dir, err := os.MkdirTemp("", "blumfeld-promises")
		if err == nil {
			defer os.RemoveAll(dir)
			err = build(dir)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		return m.Run()
	}())
}

func build(dir string) error {
	install := exec.Command("./install")
	install.Stderr = os.Stderr
	out, err := install.Output()
	if err != nil {
		return fmt.Errorf("install: %w", err)
	}
	for line := range strings.Lines(string(out)) {
		name, source, _ := strings.Cut(strings.TrimSpace(line), " ")
		v := version{source: source, binary: filepath.Join(source, "blumfeld")}
		if _, err := fmt.Sscanf(name, "format-%d", &v.format); err != nil {
			if v.format, err = newestFormat(source); err != nil {
				return err
			}
		}
		commits[name] = v
	}
	if today.format, err = newestFormat(today.source); err != nil {
		return err
	}
	for format := 1; format <= max(commits["released"].format, today.format-1); format++ {
		if ofFormat(format).binary == "" {
			return fmt.Errorf("the file `commits` lacks the line format-%d", format)
		}
	}
	today.binary, err = process.Build(context.Background(), dir, "-ldflags=-w") // -w halves the time of the linker
	return err
}

func newestFormat(source string) (int, error) {
	text, err := os.ReadFile(filepath.Join(source, "controller/metadata/format.go"))
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(matches(`(NewestFormat) += Format(\d+)`, string(text))["NewestFormat"])
}

func ofFormat(format int) version { return commits[fmt.Sprint("format-", format)] }

// raised reports whether an update from v raises the format, and so locks v out.
func (v version) raised() bool { return v.format < today.format }

// fromEach runs a test with each version that has joined clusters: the released one, and the last of each earlier format from 4 on.
func fromEach(t *testing.T, name string, test func(t *testing.T, old version)) {
	released := commits["released"]
	for format := 4; format < released.format; format++ {
		t.Run(fmt.Sprint(name, " from format ", format), func(t *testing.T) { test(t, ofFormat(format)) })
	}
	t.Run(name, func(t *testing.T) { test(t, released) })
}

// output runs a command in a folder, and returns its standard output.
func output(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir = dir
	out, err := cmd.Output()
	if exit, ok := err.(*exec.ExitError); ok {
		t.Fatalf("%s %v in %s: %v\n%s%s", name, args, dir, err, out, exit.Stderr)
	}
	check(t, err)
	return string(out)
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	return string(must(os.ReadFile(filepath.Join(path...)))(t))
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// must ends the test if a call has failed, and else returns its value: must(os.Open(path))(t).
func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		check(t, err)
		return value
	}
}
