package cli

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"

	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
)

func TestInitSources(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFiles(t, map[string]string{"flag.yaml": "topics: {flag: {}}", "variable.yaml": "topics: {variable: {}}"})
	for args, want := range map[string]string{
		"":                             "",
		"--init flag.yaml":             "flag",
		"--container":                  "variable",
		"--container --init flag.yaml": "flag",
	} {
		o, err := parse(strings.Fields(args), environment{initVariable + "=variable.yaml"})
		if err != nil {
			t.Fatalf("%q: %v", args, err)
		}
		got := ""
		if o.init != nil {
			got = o.init.Topics[0].Name
		}
		if got != want {
			t.Errorf("%q: the file has topic %q, want %q", args, got, want)
		}
	}
}

func TestInvalidInitFileChangesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFiles(t, map[string]string{
		"key.yaml":      "topics:\n  orders:\n    partitons: 6\n",
		"name.yaml":     "topics:\n  a/b: {}\n",
		"value.yaml":    "topics:\n  orders:\n    config:\n      cleanup.policy: shred\n",
		"config.yaml":   "topics:\n  orders:\n    config:\n      retension.ms: 5\n",
		"foreign.yaml":  "topics:\n  orders:\n    config: {vendor.storage.class: cold}\n",
		"records.yaml":  "topics:\n  orders:\n    records: missing.jsonl\n",
		"password.yaml": "users:\n  shop: {password: {env: UNSET}}\n",
		"schema.yaml":   "schemas:\n  a: {format: avro, schema: '{\"type\": 5}'}\n",
	})
	for path, want := range map[string]string{
		"key.yaml": "key.yaml:3:", "name.yaml": "name.yaml:2:", "value.yaml": "value.yaml:4:",
		"config.yaml": "config.yaml:4:", "records.yaml": "records.yaml:3:", "password.yaml": "password.yaml:2:",
		"schema.yaml": "schema.yaml:2:", "foreign.yaml": "foreign.yaml:2:", "missing.yaml": "missing.yaml",
		"": "--init requires",
	} {
		ctx, stop := context.WithCancel(t.Context())
		stop() // in case the broker starts
		var message strings.Builder
		c := &call.Call{Terminal: terminal.New(strings.NewReader(""), io.Discard, &message)}
		args := []string{"--init=" + path, "--secure", "--log-dirs=data", "--listeners=SASL_SSL://127.0.0.1:0"}
		if code := Execute(ctx, c, args); code != 1 || !strings.Contains(message.String(), want) {
			t.Errorf("%q: exit code %d and message %q, want 1 and %q", path, code, &message, want)
		}
		if _, err := os.Stat("data"); err == nil {
			t.Fatalf("%q: the data directory was created", path)
		}
	}
}
