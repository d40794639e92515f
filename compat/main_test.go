package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/internal/lib/backoff"
)

func TestRunClient(t *testing.T) {
	for name, c := range map[string]struct {
		install string
		script  string
		want    tally
		failure string // a part of the FAIL lines; empty if no case fails
	}{
		"all cases pass":      {"", "echo PASS $1; echo 3 passed, 0 failed", tally{3, 0}, ""},
		"a case fails":        {"", "echo FAIL $1; echo 2 passed, 1 failed; exit 1", tally{2, 1}, "FAIL 127.0.0.1:9092"},
		"message":             {"", "echo FAIL a; echo why; echo PASS b; echo FAIL c; echo 1 passed, 2 failed", tally{1, 2}, "FAIL a\nwhy\n\nFAIL c"},
		"gives up":            {"", "echo no compiler >&2; exit 2", tally{0, 1}, "no compiler"},
		"no sum":              {"", "echo PASS $1", tally{0, 1}, "want `N passed, N failed`"},
		"no output":           {"", "exit 0", tally{0, 1}, "want `N passed, N failed`"},
		"sum without newline": {"", "printf '1 passed, 0 failed'", tally{1, 0}, ""},
		"crash after sum":     {"", "echo 1 passed, 0 failed; exit 3", tally{1, 1}, "exit status 3"},
		"install":             {"touch installed", "test -f installed && echo 1 passed, 0 failed", tally{1, 0}, ""},
		"install fails once":  {"test -f tried || { touch tried; exit 1; }", "echo 1 passed, 0 failed", tally{1, 0}, ""},
		"install fails":       {"echo no network; exit 1", "echo 1 passed, 0 failed", tally{0, 1}, "no network"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			t.Chdir(dir)
			write := func(file, script string) {
				if err := os.WriteFile(filepath.Join(dir, file), []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
					t.Fatal(err)
				}
			}
			write("run", c.script)
			if c.install != "" {
				write("install", c.install)
			}
			got := &client{dir: dir}
			schedule(t.Context(), []*client{got}, 1, func(c *client) { c.run(t.Context(), "127.0.0.1:9092", io.Discard) })
			if got.sum != c.want {
				t.Errorf("the sum is %v, want %v", got.sum, c.want)
			}
			failures := strings.Join(got.failures, "\n")
			if (failures == "") != (c.failure == "") || !strings.Contains(failures, c.failure) {
				t.Errorf("the FAIL lines are %q, want %q in them (empty means no FAIL lines)", failures, c.failure)
			}
		})
	}
}

func TestSchedule(t *testing.T) {
	clients := []*client{{dir: t.TempDir()}, {dir: t.TempDir()}, {dir: t.TempDir()}, {dir: t.TempDir()}}
	if err := os.WriteFile(filepath.Join(clients[2].dir, "alone"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		began, starts := time.Now(), make(map[*client]time.Duration)
		schedule(t.Context(), clients, 2, func(c *client) {
			mu.Lock()
			starts[c] = time.Since(began)
			mu.Unlock()
			backoff.Sleep(t.Context(), time.Second)
		})
		for i, want := range []time.Duration{time.Second, time.Second, 0, 2 * time.Second} {
			if got, ok := starts[clients[i]]; !ok || got != want {
				t.Errorf("client %d has run: %v, after %v; want %v", i, ok, got, want)
			}
		}
	})
}

func TestSummarize(t *testing.T) {
	var out strings.Builder
	total := summarize(&out, []*client{
		{dir: "kcat", sum: tally{44, 0}, running: 20 * time.Second},
		{dir: "go", sum: tally{99, 1}, installing: 3 * time.Second, running: 41 * time.Second, failures: []string{"FAIL TestSarama/keys: lost\n  want 3\n"}},
	})
	if want := (tally{143, 1}); total != want {
		t.Errorf("the total is %v, want %v", total, want)
	}
	const want = `client       passed failed install s   run s
kcat             44      0         0      20
go               99      1         3      41
all             143      1         3      61
== failed cases
go: FAIL TestSarama/keys: lost
    want 3
`
	if got := out.String(); got != want {
		t.Errorf("the summary is\n%swant\n%s", got, want)
	}
}

func TestFind(t *testing.T) {
	dir := t.TempDir()
	for _, client := range []string{"b", "a", "launcher", "slow"} {
		if err := os.Mkdir(filepath.Join(dir, client), 0o700); err != nil {
			t.Fatal(err)
		}
		if client != "launcher" {
			if err := os.WriteFile(filepath.Join(dir, client, "run"), nil, 0o700); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "slow", "long"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := find(dir, nil); err != nil || strings.Join(got, " ") != "a b" {
		t.Errorf("find returns the clients %v and the error %v, want a and b", got, err)
	}
	if got, err := find(dir, []string{"b"}); err != nil || strings.Join(got, " ") != "b" {
		t.Errorf("find returns the clients %v and the error %v, want only b", got, err)
	}
	if _, err := find(dir, []string{"c"}); err == nil {
		t.Error("no error for an unknown client")
	}
	if _, err := find(t.TempDir(), nil); err == nil {
		t.Error("no error for a folder without clients")
	}
}
