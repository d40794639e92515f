//go:build long

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// repository is a git repository with the parts a and b.
type repository struct {
	*testing.T
	root string
}

func newRepository(t *testing.T) repository {
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("GIT_CONFIG_NOSYSTEM", "1")
	r := repository{t, t.TempDir()}
	r.write("main.go", "package main")
	r.write("README.md", section.Empty())
	r.write(resultsPage, section.Empty())
	r.write(resultsFile, "")
	r.git("init")
	r.commit()
	r.wantPending("a b")
	return r
}

func (r repository) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r repository) write(file, text string) {
	file = filepath.Join(r.root, file)
	r.must(os.MkdirAll(filepath.Dir(file), 0o755))
	r.must(os.WriteFile(file, []byte(text), 0o644))
}

func (r repository) git(args ...string) {
	_, err := git(r.root, args...)
	r.must(err)
}

func (r repository) commit() {
	r.git("add", ".")
	r.git("-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "test")
}

func (r repository) try(command string) (string, error) {
	var out strings.Builder
	err := run(r.root, strings.Fields(command), strings.NewReader(""), &out)
	return strings.Join(strings.Fields(out.String()), " "), err
}

func (r repository) run(command string) string {
	r.Helper()
	out, err := r.try(command)
	r.must(err)
	return out
}

func (r repository) record(part, verdict string) {
	r.run("record -product " + r.run("hash") + " -verdict " + verdict + " " + part)
}

func (r repository) wantPending(want string) {
	r.Helper()
	if got := r.run("plan a b"); got != want {
		r.Errorf("pending parts are %q, want %q", got, want)
	}
	if _, err := r.try("status"); (err == nil) != (want == "") {
		r.Errorf("status returned %v while %q are pending", err, want)
	}
}

func TestCheckResumesInClone(t *testing.T) {
	r := newRepository(t)
	r.write("uncommitted.go", "package main")
	if _, err := r.try("hash"); err == nil || !strings.Contains(err.Error(), "uncommitted.go") {
		t.Errorf("with an untracked file, hash returned %v", err)
	}
	r.git("add", "uncommitted.go")
	r.must(os.Remove(filepath.Join(r.root, "main.go")))
	r.record("a", "passed")
	r.commit()

	clone := repository{t, t.TempDir()}
	clone.git("clone", r.root, ".")
	clone.wantPending("b")
	clone.record("b", "passed")
	clone.wantPending("")
	if got := clone.run("plan -again -select b a b"); got != "b" {
		t.Errorf("planned %q, want b", got)
	}
}

func TestOnlyProductChangesInvalidateResults(t *testing.T) {
	r := newRepository(t)
	r.record("a", "passed")
	r.write("main_test.go", "package main")
	r.write("NOTES.md", "text")
	r.wantPending("b")
	r.write("main.go", "package changed")
	r.wantPending("a b")
}

func TestFailuresRemainVisibleUntilProductChanges(t *testing.T) {
	r := newRepository(t)
	wantRetried := func(want int) {
		t.Helper()
		saved, err := loadResults(r.root)
		r.must(err)
		if saved[0].Retried != want {
			t.Errorf("%d retries, want %d", saved[0].Retried, want)
		}
	}
	r.record("a", "FAILED")
	r.wantPending("a b")
	r.record("a", "passed")
	r.record("a", "passed")
	wantRetried(1)
	r.write("main.go", "package fixed")
	r.record("a", "passed")
	wantRetried(0)
}

func TestInvalidInputIsRejected(t *testing.T) {
	r := newRepository(t)
	for _, tc := range []struct{ saved, command, want string }{
		{`{"part":"a"}`, "record -product stale -verdict passed a", "changed while it ran"},
		{`{"part":"a"}`, "record -product " + r.run("hash") + " typo", "unknown part"},
		{`{"part":"a"}`, "plan -select typo a", "no part matches"},
		{``, "status", "no part matches"},
		{`{"part":"a"} {"part":"a"}`, "status", "two results"},
		{`{"part":"a","faild":1}`, "status", "unknown field"},
		{`<<<<<<< HEAD`, "status", "result 1"},
	} {
		r.write(resultsFile, tc.saved)
		if _, err := r.try(tc.command); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s with %s returned %v, want %q", tc.command, tc.saved, err, tc.want)
		}
	}
}
