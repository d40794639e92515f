package main

import (
	"os/exec"
	"strings"
	"testing"
)

func TestProductIncludesAllCompiledFiles(t *testing.T) {
	const format = `{{range .GoFiles}}{{$.ImportPath}}/{{.}} {{end}}{{range .EmbedFiles}}{{$.ImportPath}}/{{.}} {{end}}`
	list := exec.Command("go", "list", "-deps", "-f", format, ".", "./integration/kafkatest", "./integration/dist")
	list.Dir = moduleRoot
	out, err := list.Output()
	if err != nil || !strings.Contains(string(out), "blumfeld/main.go") {
		t.Fatalf("go list did not find main.go: %v", err)
	}
	for name := range strings.FieldsSeq(string(out)) {
		if file, ours := strings.CutPrefix(name, "blumfeld/"); ours && !isProduct(file) {
			t.Errorf("a change to %s would not invalidate the results", file)
		}
	}
}

func TestIsProduct(t *testing.T) {
	for file, want := range map[string]bool{
		"go.sum":                                true,
		"image/Containerfile":                   true,
		"deploy/helm/blumfeld/values.yaml":      true,
		"integration/dist/compile":              true,
		"unknown/file":                          true,
		"README.md":                             false,
		resultsFile:                             false,
		"logstore/log_test.go":                  false,
		"logstore/testdata/fuzz/FuzzLoad/input": false,
		"internal/bucket/buckettest/mem.go":     false,
		"integration/sim/run.go":                false,
		"compat/apache/reasons":                 false,
	} {
		if got := isProduct(file); got != want {
			t.Errorf("isProduct(%q) = %t, want %t", file, got, want)
		}
	}
}
