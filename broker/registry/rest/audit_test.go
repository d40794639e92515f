package rest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"blumfeld/internal/audit"
)

func TestEveryRouteThatCanWriteIsAudited(t *testing.T) {
	readOnly := []string{
		"POST /", "POST /subjects/*", "POST /compatibility/subjects/*/versions", "POST /compatibility/subjects/*/versions/*",
	}
	for _, r := range routes() {
		name := r.method + " /" + strings.Join(r.path, "/")
		mayWrite := r.method != http.MethodGet && !slices.Contains(readOnly, name)
		if mayWrite != (r.action != "") {
			t.Errorf("%s has the audit action %q", name, r.action)
		}
	}
}

func TestAuditEvents(t *testing.T) {
	const intSchema, stringSchema = `{"schema":"\"int\""}`, `{"schema":"\"string\""}`
	var got string
	h := open(newMemory())
	h.Audit = func(_ *http.Request, e audit.Event) {
		got = strings.TrimSpace(fmt.Sprintf("%s %s:%s %s %s", e.Action, e.ResourceType, e.Resource, e.Result, e.Details()))
	}
	for _, step := range []struct{ method, target, body, want string }{
		{"POST", "/subjects/a/versions", intSchema, "register subject:a success id=1 version=1"},
		{"POST", "/subjects/a/versions", intSchema, ""},
		{"POST", "/subjects/a", intSchema, ""},
		{"POST", "/subjects/a/versions", stringSchema, "register subject:a failed error code 40901"},
		{"PUT", "/config", `{"compatibility":"none"}`, "alter-configs registry: success compatibility=NONE"},
		{
			"PUT", "/config/a", `{"defaultMetadata":{"properties":{"key":"secret"}}}`,
			"alter-configs subject:a success defaultMetadata=(hidden)",
		},
		{"DELETE", "/config/a", "", "delete-configs subject:a success"},
		{"PUT", "/mode/a", `{"mode":"READONLY"}`, "set-mode subject:a success mode=READONLY"},
		{"DELETE", "/mode/a", "", "delete-mode subject:a success"},
		{"DELETE", "/subjects/a/versions/latest", "", "delete-version subject:a success version=1"},
		{"DELETE", "/subjects/a?permanent=true", "", "delete subject:a success permanent=true versions=[1]"},
	} {
		got = ""
		send(h, step.method, step.target, step.body)
		if got != step.want {
			t.Errorf("%s %s: got %q, want %q", step.method, step.target, got, step.want)
		}
	}
}
