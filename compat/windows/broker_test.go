//go:build system

package windows

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

// The script `run` sets these variables.
func onWindows() string { return os.Getenv("BLUMFELD_EXE") }
func onLinux() string   { return os.Getenv("BLUMFELD") }

// drive returns the name that Wine has for an absolute path.
func drive(path string) string { return "Z:" + strings.ReplaceAll(path, "/", `\`) }

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// start starts one broker. `dir` is a path of Windows.
func start(t *testing.T, dir string, args ...string) *process.Nodes {
	t.Helper()
	port, err := process.FreePort()
	must(t, err)
	nodes := process.ForTest(t, process.Options{Binary: onWindows(), Dir: dir, Port: port, Args: args})
	must(t, nodes.Form(t.Context()))
	return nodes
}

// command runs blumfeld.exe, and returns its output.
func command(t *testing.T, addr, input string, words ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Limit)
	defer cancel()
	cmd, log := exec.CommandContext(ctx, onWindows(), append(words, "-b", addr)...), new(strings.Builder)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), log
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("blumfeld %q: %v: %s", words, err, log)
	}
	return string(out)
}

func client(t *testing.T, addr string, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append(process.ClientOptions(addr), options...)...)
	must(t, err)
	t.Cleanup(cl.Close)
	return cl
}

// quiet fails the test for each warning and each error in a log, except those about a busy machine.
func quiet(t *testing.T, log string) {
	t.Helper()
	for line := range strings.Lines(log) {
		if !strings.Contains(line, "INFO") && !strings.Contains(line, "metadata store request failed") {
			t.Errorf("the broker has logged: %s", line)
		}
	}
}

// strays returns an error with the files of a log directory that belong neither to the directory itself nor to one of these topics.
func strays(dir string, topics ...string) error {
	own := regexp.MustCompile(`^(\.lock|\.kafka_cleanshutdown|meta\.properties|log-manifest(\.format\d)?|broker\.(dirs|stamp|epoch|mark|disposable)|(backup|token)\.sock|[a-z-]+-offset-checkpoint|audit(/changes-\d+\.jsonl)?)$`)
	ofLog := regexp.MustCompile(`^(.+)-\d+(/(partition\.metadata|(leader-epoch|purge)-checkpoint|(\d{20})\.(log|index|timeindex|txnindex|snapshot|.*\.owner)))?$`)
	topics = append(topics, "__consumer_offsets", "__transaction_state")
	var found []string
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		if name == "__cluster_metadata-0" {
			return fs.SkipDir
		}
		match := ofLog.FindStringSubmatch(name)
		if match == nil && name != "." && !own.MatchString(name) || match != nil && !slices.Contains(topics, match[1]) {
			found = append(found, name)
		} else if match != nil && match[5] != "" && match[6] != "snapshot" { // a part of a segment
			if _, err := os.Stat(filepath.Join(dir, filepath.Dir(name), match[5]+".log")); err != nil {
				found = append(found, name)
			}
		}
		return err
	})
	if len(found) > 0 {
		return fmt.Errorf("stray files: %q", found)
	}
	return err
}
