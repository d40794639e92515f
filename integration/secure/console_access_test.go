//go:build synctests && long

package secure

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// change submits a form that must succeed.
func (b browser) change(page string, form url.Values) {
	b.T.Helper()
	form.Set("token", b.token())
	if status, body := b.ask(http.MethodPost, "/console/"+page, form); status != http.StatusSeeOther {
		b.T.Fatalf("%s: status %d:\n%s", page, status, body)
	}
}

// The console of each broker makes changes with its user's permissions, whichever broker is the controller or the
// registry leader, and the next broker shows them at once.
func TestConsoleChangesAccessOnEachBroker(t *testing.T) {
	run(t, three, func(t *testing.T, s *site) {
		createOnAll(s.Cluster, manualClient(s),
			browserRights("User:alice", kadm.OpAlter).Clusters(), browserRights("User:alice", kadm.OpWrite).Topics("*"))
		for i := range s.Brokers() {
			here, next := s.browser(i, "alice"), s.browser((i+1)%3, "alice")
			name := fmt.Sprint("app-", i)
			access := func() string { return next.await("/console/access?q="+name, http.StatusOK) }

			here.change("create-user", url.Values{
				"name": {name}, "password": {"x"}, "confirmation": {"x"}, "mechanism": {"SCRAM-SHA-512"},
			})
			here.change("create-acls", url.Values{"principal": {name}, "operation": {"read"}, "resources": {"topic:a"}})
			here.change("register", url.Values{"name": {name + "-value"}, "type": {"AVRO"}, "schema": {`"int"`}})
			next.await("/console/schema?version=1&name="+name+"-value", http.StatusOK, `"int"`)
			page := access()
			id := regexp.MustCompile(`delete-acl\?id=(\w+)`).FindStringSubmatch(page)
			if id == nil || !strings.Contains(page, "delete-user?name="+name) {
				t.Fatalf("the user or its ACL is missing:\n%s", page)
			}

			here.change("delete-acl", url.Values{"id": {id[1]}})
			here.change("delete-user", url.Values{"name": {name}})
			if page := access(); strings.Contains(page, "Delete…") {
				t.Errorf("the user or its ACL remains:\n%s", page)
			}
		}
	})
}
