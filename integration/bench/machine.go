package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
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

// productCommit returns the last commit that has changed the product. If its files have changes that are not in a commit, the text ends with "-dirty".
func productCommit(ctx context.Context) string {
	product := []string{"--", ":/", ":(top,exclude)*.md", ":(top,exclude)*_test.go", ":(top,exclude)docs", ":(top,exclude)integration", ":(top,exclude)compat"}
	commit, err := exec.CommandContext(ctx, "git", append([]string{"log", "-1", "--format=%h"}, product...)...).Output()
	if err != nil {
		return "unknown"
	}
	changes, err := exec.CommandContext(ctx, "git", append([]string{"status", "--porcelain"}, product...)...).Output()
	if err != nil || len(changes) > 0 {
		return strings.TrimSpace(string(commit)) + "-dirty"
	}
	return strings.TrimSpace(string(commit))
}
