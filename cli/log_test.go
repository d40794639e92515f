package cli

import (
	"encoding/json"
	"errors"
	"net"
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestLogFormat(t *testing.T) {
	for _, c := range []struct {
		args     []string
		variable string
		json     bool
		err      string
	}{
		{},
		{args: []string{"--log-format", "json"}, json: true},
		{variable: "json", json: true},
		{args: []string{"--log-format", "text"}, variable: "json"},
		{args: []string{"--log-format", "xml"}, err: `--log-format: "xml" is neither text nor json`},
		{variable: "xml", err: `BLUMFELD_LOG_FORMAT: "xml" is neither text nor json`},
	} {
		env := environment{logFormatVariable + "=" + c.variable}
		f := newFlags(env.get)
		if err := f.Parse(c.args); err != nil {
			t.Fatal(err)
		}
		if got, err := f.logsJSON(env); got != c.json || (err == nil) != (c.err == "") || err != nil && err.Error() != c.err {
			t.Errorf("%v with the variable %q: JSON is %v, the error is %v", c.args, c.variable, got, err)
		}
	}
}

func TestJSONHasValuesAsInText(t *testing.T) {
	var line strings.Builder
	jsonLogger(&line, nil).Warn("two\nlines", "peer", &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 9}, "waited", time.Second, "err", errors.New(`"no"`), "n", 3)
	var got map[string]any
	if err := json.Unmarshal([]byte(line.String()), &got); err != nil || strings.Count(line.String(), "\n") != 1 {
		t.Fatalf("%q is not one line of JSON: %v", &line, err)
	}
	delete(got, "time")
	if want := map[string]any{"level": "WARN", "msg": "two\nlines", "peer": "10.0.0.1:9", "waited": "1s", "err": `"no"`, "n": 3.0}; !reflect.DeepEqual(got, want) {
		t.Errorf("the line has %v, want %v", got, want)
	}
}

func TestLogsHaveNoControls(t *testing.T) {
	var text, asJSON strings.Builder
	const client = "shop\u009b2J\u202e"
	newLogger(&text, nil, false).Warn("refused", "client", client)
	jsonLogger(&asJSON, nil).Warn("refused", "client", client)
	for _, line := range []string{text.String(), asJSON.String()} {
		if !strings.Contains(line, `"shop\u009b2J\u202e"`) {
			t.Errorf("the line lacks the escapes: %q", line)
		}
	}
}
