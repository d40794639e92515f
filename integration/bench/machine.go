package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"time"
)

// machine describes the machine: processor, kernel and Go version.
func machine() string {
	model := "unknown CPU"
	if f, err := os.Open("/proc/cpuinfo"); err == nil {
		defer f.Close()
		for s := bufio.NewScanner(f); s.Scan(); {
			if name, value, ok := strings.Cut(s.Text(), ":"); ok && strings.TrimSpace(name) == "model name" {
				model = strings.TrimSpace(value)
				break
			}
		}
	}
	kernel := runtime.GOOS
	if out, err := exec.Command("uname", "-sr").Output(); err == nil {
		kernel, _, _ = strings.Cut(strings.TrimSpace(string(out)), "-") // the rest names a build of the same version
	}
	return fmt.Sprintf("%d CPUs (%s), %s, %s",
		runtime.NumCPU(), model, kernel, runtime.Version())
}

// version returns the date and the commit that is measured. If the files have changes that are not in the commit,
// the text ends with "and changes". Changes of the files that the bench writes do not matter.
func version(ctx context.Context) string {
	day := time.Now().Format(time.DateOnly)
	commit, err := exec.CommandContext(ctx, "git", "rev-parse", "--short", "HEAD").Output()
	if err != nil {
		return day
	}
	changes, err := exec.CommandContext(ctx, "git", "status", "--porcelain", "--untracked-files=no", "--",
		":/", ":(top,exclude)README.md", ":(top,exclude)docs/reference/performance.*").Output()
	text := day + " " + strings.TrimSpace(string(commit))
	if err != nil || len(changes) > 0 {
		text += " and changes"
	}
	return text
}
