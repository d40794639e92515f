package console_test

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/kafkatest"
	"blumfeld/integration/wait"
)

// field matches a hidden field of a form, or a button with a value.
var field = regexp.MustCompile(`<(?:input type="hidden"|button[^>]*) name="([^"]*)" value="([^"]*)"`)

// formOf returns the fields of a form that changes something, as the page shows them to the user.
func (s *site) formOf(body, action string) url.Values {
	s.Helper()
	_, form, found := strings.Cut(body, `method="post" action="`+action+`"`)
	if !found {
		s.Fatalf("the page has no form for %q:\n%s", action, text(body))
	}
	form, _, _ = strings.Cut(form, "</form>")
	fields := make(url.Values)
	for _, f := range field.FindAllStringSubmatch(form, -1) {
		fields.Add(f[1], html.UnescapeString(f[2]))
	}
	return fields
}

// post sends a form of the console.
func (s *site) post(action string, form url.Values) (*http.Response, string) {
	s.Helper()
	return s.request("POST", action, form, "Origin", s.origin())
}

// change sends a form, and returns the address to which the console redirects the browser.
func (s *site) change(action string, form url.Values) string {
	s.Helper()
	resp, body := s.post(action, form)
	if resp.StatusCode != http.StatusSeeOther {
		s.Fatalf("%s has status %d, want a redirect:\n%s", action, resp.StatusCode, text(body))
	}
	return resp.Header.Get("Location")
}

// refuse sends a form that the console must refuse, and checks the status and the explanation.
func (s *site) refuse(action string, form url.Values, status int, explanation string) {
	s.Helper()
	if resp, body := s.post(action, form); resp.StatusCode != status || !strings.Contains(text(body), explanation) {
		s.Errorf("%s has status %d, want %d and %q:\n%s", action, resp.StatusCode, status, explanation, text(body))
	}
}

// await requests the page again and again until it contains the text `want`.
func (s *site) await(page, want string) string {
	s.Helper()
	var body string
	wait.For(s, func() error {
		if body = s.get(page); !strings.Contains(text(body), want) {
			return fmt.Errorf("%s: %q does not appear:\n%s", page, want, text(body))
		}
		return nil
	})
	return body
}

// read reads a partition from the offset `from` on. It returns at least as many records as `records` says.
func (s *site) read(topic string, partition int32, from int64, records int) []*kgo.Record {
	s.Helper()
	reader := newClient(s.T, s.broker, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().At(from)}}))
	var found []*kgo.Record
	for len(found) < records {
		fetches := reader.PollFetches(s.Context())
		if err := fetches.Err(); err != nil {
			s.Fatal(err)
		}
		found = append(found, fetches.Records()...)
	}
	return found
}

// A web page of another site must not be able to use any of these forms.
func TestChangesNeedTheToken(t *testing.T) {
	s := open(t, kafkatest.Topic("orders", 1))
	s.produce(&kgo.Record{Topic: "orders", Value: []byte("a")})
	s.commit("billing", "orders", 1)
	form := url.Values{"name": {"orders"}, "before": {"0:1"}, "target": {"orders"}, "from": {"0:0"}, "to": {"0:1"}, "topic": {"orders"}, "offsets": {"0:0"}}
	for _, action := range []string{
		"write", "send", "sending", "empty", "reset", "delete-group", "delete-offsets", "subject-settings",
		"create-user", "delete-user", "create-acls", "delete-acl", "register",
	} {
		form.Set("token", s.token())
		if resp, _ := s.request("POST", action, form, "Origin", "http://evil.example"); resp.StatusCode != http.StatusForbidden {
			t.Errorf("%s: a foreign page gets the status %d, want 403", action, resp.StatusCode)
		}
		form.Del("token")
		s.refuse(action, form, http.StatusForbidden, "Nothing was changed")
	}
	s.expect("group?name=billing", "orders 0 1 1 0")
	s.expect("partitions?name=orders", "0 1 1 1 0 1")
}
