package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const manualPage = "docs/guides/back-to-kafka.md"

// manual gives the cases the code blocks of manualPage, so that they test what users copy.
type manual struct{ text, binary string }

func (s *suite) readManual() (manual, error) {
	text, err := os.ReadFile(manualPage)
	if err != nil {
		return manual{}, err
	}
	binary, err := s.compile()
	return manual{string(text), binary}, err
}

// block returns the code block that begins with the prefix. The replacements are pairs of old and new text.
func (m manual) block(prefix string, replacements ...string) (string, error) {
	for part := range strings.SplitSeq(m.text, "```") {
		_, code, _ := strings.Cut(part, "\n")
		if strings.HasPrefix(code, prefix) {
			return strings.NewReplacer(replacements...).Replace(code), nil
		}
	}
	return "", fmt.Errorf("%s has no code block that begins with %q", manualPage, prefix)
}

// run runs a block in a directory, and returns its standard output.
func (m manual) run(ctx context.Context, dir, prefix string, replacements ...string) (string, error) {
	script, err := m.block(prefix, replacements...)
	if err != nil {
		return "", err
	}
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, "bash", "-o", "pipefail", "-c", script)
	cmd.Dir, cmd.Stderr = dir, &stderr
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(m.binary)+":"+os.Getenv("PATH"))
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", prefix, err, &stderr)
	}
	return string(out), nil
}
