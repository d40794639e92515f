package main

import (
	"strings"
	"testing"
)

func TestCountTests(t *testing.T) {
	for name, tc := range map[string]struct {
		log       string
		succeeded bool
		want      counts
	}{
		"go test": {
			"--- PASS: TestA (0s)\n    --- PASS: TestA/x (0s)\n    --- SKIP: TestA/y (0s)\n--- PASS: TestB (0s)\nok  \tp\t1s\n",
			true, counts{Passed: 2, LeftOut: 1}},
		"failed go tests":    {"--- FAIL: TestA (0s)\n--- FAIL: TestB (0s)\nFAIL\n", false, counts{Failed: 2}},
		"panic":              {"--- PASS: TestA (0s)\npanic: x\nFAIL\n", false, counts{Passed: 1, Failed: 1}},
		"no test matches":    {"PASS\nok  \tp\t1s [no tests to run]\n", true, counts{Failed: 1}},
		"no test files":      {"?   \tp\t[no test files]\n", true, counts{Failed: 1}},
		"test prints totals": {"7 passed, 0 failed\n--- PASS: TestA (0s)\nok  \tp\t1s\n", true, counts{Passed: 1}},
		"compat": {
			"retried: a: x\nleft out: b: x\nanother level: c: x\nexpected failure: d: x\n9 passed, 0 failed\nmake[1]: Leaving\n",
			true, counts{Passed: 9, Retried: 1, LeftOut: 1, OtherLevel: 1, ExpectedFailures: 1}},
		"compat quotes a go test": {
			"FAIL a:\n--- FAIL: TestA (0s)\n9 passed, 1 failed\n9 passed, 2 failed\nexit status 1\nmake: *** Error 1\n",
			false, counts{Passed: 9, Failed: 2}},
		"other command":        {"go vet ./...\n", true, counts{Passed: 1}},
		"other command failed": {"", false, counts{Failed: 1}},
	} {
		got, err := countTests(strings.NewReader(tc.log), tc.succeeded)
		if err != nil || got != tc.want {
			t.Errorf("%s: got %+v, %v; want %+v", name, got, err, tc.want)
		}
	}
}
