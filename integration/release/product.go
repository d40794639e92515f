package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// isProduct reports whether a file can affect what users install: the binary, its packages, the image or the chart.
// Unknown files count, so that an omission here causes an extra run instead of a stale result.
func isProduct(file string) bool {
	name := path.Base(file)
	if strings.Contains(name, "_test.") || path.Ext(name) == ".md" || strings.Contains(file, "/testdata/") {
		return false
	}
	top, rest, _ := strings.Cut(file, "/")
	switch top {
	case "integration":
		pkg, _, _ := strings.Cut(rest, "/")
		return pkg == "dist" || pkg == "kafkatest" || pkg == "notices"
	case ".ci", ".github", ".gitignore", "Makefile", "compat", "docs", "examples":
		return false
	}
	isFixture := strings.HasSuffix(path.Dir(file), "test") // such as storetest
	return !isFixture && file != "deploy/monitoring/check"
}

// hashProduct hashes the product's files in the working tree, whether or not they are committed.
func hashProduct(root string) (string, error) {
	untracked, err := listProduct(root, "--others", "--exclude-standard")
	if err != nil {
		return "", err
	}
	if len(untracked) > 0 {
		return "", fmt.Errorf("no clone would have these files; add them to git or remove them: %q", untracked)
	}
	files, err := listProduct(root, "--cached")
	if err != nil {
		return "", err
	}

	sum := sha256.New()
	for _, file := range files {
		digest, err := digestFile(filepath.Join(root, file))
		if errors.Is(err, fs.ErrNotExist) {
			continue // the deletion is not staged yet
		}
		if err != nil {
			return "", err
		}
		fmt.Fprintf(sum, "%q %s\n", file, digest)
	}
	return fmt.Sprintf("%.6x", sum.Sum(nil)), nil
}

// listProduct returns the product's files among those that git ls-files selects, sorted by name.
func listProduct(root string, flags ...string) ([]string, error) {
	listed, err := git(root, append([]string{"ls-files", "-z"}, flags...)...)
	files := strings.FieldsFunc(listed, func(r rune) bool { return r == 0 })
	return slices.DeleteFunc(files, func(file string) bool { return !isProduct(file) }), err
}

// digestFile covers only what git preserves, so that all clones agree.
func digestFile(name string) (string, error) {
	info, err := os.Lstat(name)
	if err != nil {
		return "", err
	}
	if info.Mode()&fs.ModeSymlink != 0 {
		target, err := os.Readlink(name)
		return fmt.Sprintf("link %q", target), err
	}
	data, err := os.ReadFile(name)
	executable := info.Mode()&0o100 != 0
	return fmt.Sprintf("%t %x", executable, sha256.Sum256(data)), err
}

func git(root string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("git", args...)
	cmd.Dir = root
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, strings.TrimSpace(stderr.String()))
	}
	return string(out), nil
}
