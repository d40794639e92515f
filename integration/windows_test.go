//go:build long

package integration

import (
	"go/build"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestNothingFailsSilentlyOnWindows looks for calls that compile there, and do not do what they seem to.
func TestNothingFailsSilentlyOnWindows(t *testing.T) {
	rules := []struct{ pattern, unless, instead string }{
		{`(errors\.Is\(\w+, |[=!]= |case )syscall\.E[A-Z]+\b`, `EAGAIN|EINTR`, "oserr.Is: Windows has other numbers"},
		{`\bos\.Rename\(`, `RetryWhileLocked`, "oserr.RetryWhileLocked: another program can hold the file"},
		{`\bos\.CreateTemp\(|\.Perm\(\)`, `^$`, "package system: a mode protects nothing on Windows"},
	}
	// These are the seams, or get their errors from one. A container is Linux.
	exempt := regexp.MustCompile(`^(logstore|internal/lib/(oserr|system|atomicfile)|broker/replica|cli/container|integration|compat)(/|$)`)
	windows := build.Default
	windows.GOOS = "windows"
	module, packages := listPackages(t)
	for _, p := range packages {
		if exempt.MatchString(p.path(module)) {
			continue
		}
		for _, name := range p.GoFiles {
			if built, _ := windows.MatchFile(p.Dir, name); !built {
				continue
			}
			text, err := os.ReadFile(filepath.Join(p.Dir, name))
			if err != nil {
				t.Fatal(err)
			}
			for line := range strings.Lines(string(text)) {
				if !strings.Contains(line, "syscall.") && !strings.Contains(line, "os.") && !strings.Contains(line, ".Perm") {
					continue
				}
				for _, r := range rules {
					if regexp.MustCompile(r.pattern).MatchString(line) && !regexp.MustCompile(r.unless).MatchString(line) {
						t.Errorf("%s/%s: %s\nuse %s", p.path(module), name, strings.TrimSpace(line), r.instead)
					}
				}
			}
		}
	}
}
