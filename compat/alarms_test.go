package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"blumfeld/compat/diagnosis"
	"blumfeld/integration/wait"
)

func TestWatch(t *testing.T) {
	slow := []diagnosis.Finding{{Kind: "slow_consumer", Group: "late-7", Evidence: "It took 9 s."}}
	problem := diagnosis.Report{Problems: slow}
	for name, c := range map[string]struct {
		misbehaves    string
		during, after diagnosis.Report
		err           error
		failure       string
	}{
		"advice":          {during: diagnosis.Report{Advice: slow}},
		"problem ends":    {during: problem, failure: "group=late-7"},
		"problem at last": {after: problem, failure: "group=late-7"},
		"cluster":         {during: diagnosis.Report{Cluster: []diagnosis.Finding{{Kind: "offline"}}}, failure: "offline"},
		"no answer":       {err: errors.New("timeout"), failure: "timeout"},
		"excused":         {misbehaves: "# title\n\nslow_consumer group=late-* # sleeps", during: problem},
		"by its evidence": {misbehaves: "slow_consumer evidence=*took*9* # sleeps", during: problem},
		"other kind":      {misbehaves: "dead_consumer group=late-* # dies", during: problem, failure: "group=late-7"},
		"other field":     {misbehaves: "slow_consumer topic=late-* # sleeps", during: problem, failure: "group=late-7"},
		"part of a name":  {misbehaves: "slow_consumer group=late # sleeps", during: problem, failure: "group=late-7"},
		"no reason":       {misbehaves: "slow_consumer group=late-*", failure: "REASON"},
		"any name":        {misbehaves: "slow_consumer group=* # sleeps", failure: "more than *"},
	} {
		t.Run(name, func(t *testing.T) {
			got := &client{dir: t.TempDir()}
			if err := os.WriteFile(filepath.Join(got.dir, "misbehaves"), []byte(c.misbehaves), 0o600); err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				now := c.during
				got.watch(t.Context(), io.Discard, func() (diagnosis.Report, error) { return now, c.err }, func() {
					wait.Pass(askEvery)
					now = c.after
				})
			})
			if failures := strings.Join(got.failures, "\n"); (got.sum.failed == 0) != (c.failure == "") || !strings.Contains(failures, c.failure) {
				t.Errorf("the FAIL lines are %q, want %q in them (empty means no FAIL lines)", failures, c.failure)
			}
		})
	}
}
