package console_test

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/admin"
	"blumfeld/integration/kafkatest"
)

// events returns the summaries of the events on an audit page, without their times.
func events(page string) (rows []string) {
	summary := regexp.MustCompile(`<summary class="row event"><span>[^<]*</span>(.*)</summary>`)
	for _, m := range summary.FindAllStringSubmatch(page, -1) {
		rows = append(rows, strings.TrimSpace(text(m[1])))
	}
	return rows
}

// expectEvents checks that an audit page has exactly as many events as there are prefixes, and that they match.
func (s *site) expectEvents(filter string, prefixes ...string) {
	s.Helper()
	if got := events(s.get("audit?" + filter)); !slices.EqualFunc(got, prefixes, strings.HasPrefix) {
		s.Errorf("%s: got\n%s\nwant\n%s", filter, strings.Join(got, "\n"), strings.Join(prefixes, "\n"))
	}
}

func TestConsoleChangesAreAudited(t *testing.T) {
	s := openSecure(t, kafkatest.Allow("root", "write", "topic:orders"))
	const password = "correct-horse"
	user := s.newUser("alice", password)
	user.Set("mechanism", "SCRAM-SHA-512")
	s.change("create-user", user)
	s.change("create-acls", s.newACLs("alice", "read", "group:billing"))
	s.change("register", s.newSchema("orders-value", "AVRO", `"int"`))
	s.refuse("register?check=1", s.newSchema("orders-value", "AVRO", `"long"`), http.StatusOK, "is compatible")
	s.change("delete-acl", s.formOf(s.get(s.deleteLinks("alice")[0]), "delete-acl"))
	s.change("delete-user?name=alice", url.Values{"token": {s.token()}})

	s.expectEvents("principal=root",
		"User:root delete-password user alice success",
		"User:root delete acl billing success",
		"User:root register subject orders-value success id=1 version=1",
		"User:root create acl billing success",
		"User:root set-password user alice success")
	page := s.get("audit?principal=root")
	if n := strings.Count(text(page), "address 127.0.0.1 via console"); n != 5 || strings.Contains(page, password) {
		t.Errorf("want five events from the browser's address, and no password:\n%s", text(page))
	}
}

func TestAuditFilters(t *testing.T) {
	s := openSecure(t, kafkatest.User("eve", "eve-secret"), kafkatest.Allow("root", "all", "topic:*"))
	s.change("create", url.Values{"token": {s.token()}, "name": {"orders"}})
	if _, err := kadm.NewClient(s.client).DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	resp, body := s.as("eve").request("GET", "audit", nil)
	if resp.StatusCode != http.StatusForbidden || strings.Contains(body, "orders") {
		t.Errorf("eve gets the status %d:\n%s", resp.StatusCode, text(body))
	}

	const created, deleted = "User:root create topic orders", "User:admin delete topic orders"
	s.expectEvents("type=topic", deleted, created)
	s.expectEvents("resource=+ord*+&since=1h&address=127.*", deleted, created)
	s.expectEvents("action=delete", deleted)
	s.expectEvents("principal=User:root", created)
	s.expectEvents("result=denied", "User:eve alter cluster kafka-cluster denied")
	for _, filter := range []string{"resource=ord", "address=10.*", "before=1h", "since=2999-01-01", "principal=eve&changes=1"} {
		s.expect("audit?"+filter, "No matching events.")
	}
	for filter, want := range map[string]string{
		"since=soon": `"soon" is not a time`, "before=15": `"15" is not a time`, "result=ok": `Unknown result "ok"`,
	} {
		s.expect("audit?"+filter, want)
		s.expectEvents(filter)
	}
}

// The events of one request are closer together than the milliseconds that the page shows.
func TestAuditPaging(t *testing.T) {
	s := openSecure(t)
	grant := admin.Grant{User: "alice", Operations: "read"}
	var want []string
	for i := range 130 {
		grant.Resources = append(grant.Resources, fmt.Sprintf("group:g%03d", i))
		want = append(want, fmt.Sprintf("g%03d", 129-i))
	}
	bindings, err := grant.ACLs()
	if err != nil {
		t.Fatal(err)
	}
	if err := admin.New(s.client).AddACLs(t.Context(), bindings); err != nil {
		t.Fatal(err)
	}

	var got []string
	var sizes []int
	for address := "audit?resource=g*"; address != ""; {
		page := s.get(address)
		if hasLink := strings.Contains(page, "Newest events"); hasLink != (len(sizes) > 0) {
			t.Errorf("%s: link to the newest events: %t", address, hasLink)
		}
		sizes = append(sizes, len(events(page)))
		for _, row := range events(page) {
			got = append(got, strings.Fields(row)[3])
		}
		address = ""
		if next := regexp.MustCompile(`rel="next" href="([^"]*)"`).FindStringSubmatch(page); next != nil {
			address = html.UnescapeString(next[1])
		}
	}
	if !slices.Equal(got, want) || !slices.Equal(sizes, []int{50, 50, 30}) {
		t.Errorf("pages of %v events: %v", sizes, got)
	}
}

func TestAuditEventsAreText(t *testing.T) {
	s := open(t)
	const hostile = script + "\n\x1b\u202e"
	client := kadm.NewClient(newClient(t, s.broker, kgo.ClientID(hostile)))
	if _, err := client.CreateTopic(t.Context(), 1, 1, map[string]*string{hostile: new("1"), "retention.ms": new(hostile)}, hostile); err == nil {
		t.Fatal("created a topic with an invalid name")
	}
	page := s.get("audit")
	if strings.Contains(page, "<script>alert") || strings.Contains(page, "<img src=x") || strings.ContainsAny(page, "\x1b\u202e") {
		t.Errorf("the page has unescaped text:\n%s", page)
	}
	const shown = script + `\n\x1b\u202e`
	s.expect("audit", "topic "+shown+" failed", shown+" =(hidden)", "retention.ms ="+shown, "client ID "+shown)
}

func TestAuditLogDisabled(t *testing.T) {
	s := open(t, kafkatest.Properties(map[string]string{"blumfeld.audit.enable": "false"}))
	s.expect("audit", "Events of node 1 are missing: the audit log is disabled", "No events on the nodes that responded.")
}

// A reset resembles the routine commit of a consumer without a group membership, but must be listed as a change.
func TestOffsetResetIsAudited(t *testing.T) {
	s := open(t, kafkatest.Topic("orders", 1))
	s.produce(&kgo.Record{Topic: "orders", Value: []byte("a")})
	s.commit("billing", "orders", 1)
	s.change("reset", s.formOf(s.get("reset?name=billing&to=earliest"), "reset"))
	s.expectEvents("changes=1&action=alter-offsets", "User:ANONYMOUS alter-offsets group billing success offsets=0:0")
}
