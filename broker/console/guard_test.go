package console_test

import (
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/kafkatest"
)

// script is the text that an attacker writes wherever a client can write a text.
const script = `<script>alert(1)</script><img src=x onerror=alert(1)>"'` + "`${alert(1)}"

// pages lists all pages of the topic "orders" and of a group whose name is the script.
func pages() []string {
	return []string{
		"write?name=orders", "grow?name=orders&partitions=2", "grow?name=orders&partitions=" + url.QueryEscape(script), "send?name=orders&target=orders", "empty?name=orders", "reset?name=" + url.QueryEscape(script), "delete-group?name=" + url.QueryEscape(script),
		"audit", "audit?principal=" + url.QueryEscape(script) + "&since=" + url.QueryEscape(script),
		"create-user?name=" + url.QueryEscape(script), "register?name=" + url.QueryEscape(script),
		"", "topics", "groups", "brokers", "drain?id=1", "create", "find?q=" + url.QueryEscape(script), "topic?name=orders", "topic?name=orders&from=0", "partitions?name=orders",
		"configuration?name=orders", "setting?name=orders&key=retention.ms", "readers?name=orders", "delete?name=orders", "record?name=orders&partition=0&offset=0", "record?name=orders&partition=0&offset=0&as=text",
		"record?name=orders&partition=0&offset=1", "delete-offsets?name=" + url.QueryEscape(script) + "&topic=" + url.QueryEscape(script),
		"topic?name=orders&q=" + url.QueryEscape(script), "search?name=orders&q=alert", "tail?name=orders&live=on&at=0", "group?name=" + url.QueryEscape(script),
	}
}

// openHostile returns the console of a broker whose clients have written scripts into keys, values, headers and names.
func openHostile(t *testing.T) *site {
	s := open(t, kafkatest.Topic("orders", 1))
	s.produce(
		&kgo.Record{Topic: "orders", Key: []byte(script), Value: []byte(script), Headers: []kgo.RecordHeader{{Key: script, Value: []byte(script)}}},
		&kgo.Record{Topic: "orders", Value: []byte(`{"<script>alert(1)</script>": "</pre><script>alert(1)</script>"}`)},
	)
	s.consumeOne(script, script)
	return s
}

func TestMarkupIsText(t *testing.T) {
	s := openHostile(t)
	// The HTML of the console contains no scripts, event handlers or styles, because the content security policy forbids them. So if a page
	// contains one, it comes from a record or a name.
	forbidden := regexp.MustCompile(`(?i)<script[^>]*>[^<]|<img src=x|<[^>]* on[a-z]+=|<style|<[^>]* style=|javascript:`)
	inField := regexp.MustCompile(` value="[^"]*"`) // the search field shows the text of the user
	for _, page := range pages() {
		resp, body := s.request("GET", page, nil)
		if resp.StatusCode != http.StatusOK {
			t.Errorf("%s has status %d:\n%s", page, resp.StatusCode, text(body))
		}
		if found := forbidden.FindString(inField.ReplaceAllString(body, "")); found != "" {
			t.Errorf("%s contains %q", page, found)
		}
		if policy := resp.Header.Get("Content-Security-Policy"); !strings.Contains(policy, "default-src 'none'") || strings.Contains(policy, "unsafe") {
			t.Errorf("%s has the content security policy %q", page, policy)
		}
	}
	s.expect("topic?name=orders", "alert(1)")
}

// A GET request must change nothing.
func TestGetChangesNothing(t *testing.T) {
	s := open(t, kafkatest.Topic("orders", 1))
	for _, page := range []string{"create?name=created-by-get&partitions=1", "delete?name=orders", "delete?name=orders&token=" + s.token()} {
		s.get(page)
	}
	s.expect("topics", "orders 1 0")
	if strings.Contains(text(s.get("topics")), "created-by-get") {
		t.Error("a GET request has created a topic")
	}
}

// token returns the token of a form.
func (s *site) token() string {
	s.Helper()
	found := regexp.MustCompile(`name="token" value="([^"]+)"`).FindStringSubmatch(s.get("create"))
	if found == nil {
		s.Fatal("the form has no token")
	}
	return found[1]
}

func TestChanges(t *testing.T) {
	s := open(t)
	own := "http://" + s.broker.Addr()
	form := url.Values{"token": {s.token()}, "name": {"orders"}, "partitions": {"3"}, "replicas": {""}, "configs": {"cleanup.policy=compact\r\nretention.ms = 1000\r\n"}}

	for field, value := range map[string]string{"name": "a/b", "partitions": "many", "replicas": "9", "configs": "no-such-key=1"} {
		bad := maps.Clone(form)
		bad.Set(field, value)
		if resp, body := s.request("POST", "create", bad, "Origin", own); resp.StatusCode != 200 || !strings.Contains(body, `role="alert"`) || !strings.Contains(body, value) {
			t.Errorf("%s=%s: status %d, want the form with an explanation:\n%s", field, value, resp.StatusCode, text(body))
		}
	}

	resp, body := s.request("POST", "create", form, "Origin", own)
	if to := resp.Header.Get("Location"); resp.StatusCode != http.StatusSeeOther || to != "topic?name=orders" {
		t.Fatalf("status %d, location %q; want a redirect to the new topic:\n%s", resp.StatusCode, to, text(body))
	}
	s.expect("topic?name=orders", "0 records in 3 partitions", "No records to show", "kcat -P")
	s.expect("configuration?name=orders", "cleanup.policy", "compact", "retention.ms", "1000", "Inherited from the broker")

	// Set a configuration of the topic, and then reset it.
	change := url.Values{"token": {s.token()}, "name": {"orders"}, "key": {"retention.ms"}, "value": {"never"}}
	if resp, body := s.request("POST", "setting", change, "Origin", own); resp.StatusCode != 200 || !strings.Contains(body, `role="alert"`) {
		t.Errorf("a wrong value: status %d, want the form with an explanation:\n%s", resp.StatusCode, text(body))
	}
	for _, tc := range []struct{ field, value, page string }{
		{"value", "2000", "Topic override: 2000"},
		{"reset", "1", "Inherited from the broker: 604800000"},
	} {
		change.Set(tc.field, tc.value)
		resp, body := s.request("POST", "setting", change, "Origin", own)
		if to := resp.Header.Get("Location"); resp.StatusCode != http.StatusSeeOther || to != "configuration?name=orders" {
			t.Errorf("%s=%s: status %d, location %q; want a redirect to the configuration:\n%s", tc.field, tc.value, resp.StatusCode, to, text(body))
		}
		s.expect("setting?name=orders&key=retention.ms", tc.page)
	}

	resp, body = s.request("POST", "delete", url.Values{"token": {s.token()}, "name": {"orders"}}, "Origin", own)
	if to := resp.Header.Get("Location"); resp.StatusCode != http.StatusSeeOther || to != "topics" {
		t.Fatalf("status %d, location %q; want a redirect to the topics:\n%s", resp.StatusCode, to, text(body))
	}
	s.expect("topics", "No topics yet")
}

// The token of these forms is valid. But a part of the form is missing or malformed, so nothing may change.
func TestBrokenForms(t *testing.T) {
	s := open(t, kafkatest.Topic("orders", 1))
	own, begin := "http://"+s.broker.Addr(), "token="+s.token()+"&name=orders&key=retention.ms&value=1"
	for _, tc := range []struct {
		rest   string
		status int
		text   string
	}{
		{"%zz", http.StatusBadRequest, "Malformed request"},
		{strings.Repeat("0", 5_000_000), http.StatusRequestEntityTooLarge, "The form data exceeds"},
	} {
		r, err := http.NewRequest("POST", own+"/console/setting", strings.NewReader(begin+tc.rest))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Origin", own)
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		if resp, body := s.send(r); resp.StatusCode != tc.status || !strings.Contains(body, tc.text) {
			t.Errorf("status %d, want %d with the text %q:\n%s", resp.StatusCode, tc.status, tc.text, text(body))
		}
	}
	s.expect("setting?name=orders&key=retention.ms", "Inherited from the broker")
}

// A foreign web page can send any request. But it cannot read the token, and it cannot change the headers Origin and Sec-Fetch-Site. So the
// console can recognize such a request, and must refuse it.
func TestForeignPages(t *testing.T) {
	s := open(t, kafkatest.Topic("orders", 1))
	own, token := "http://"+s.broker.Addr(), s.token()
	for _, tc := range []struct {
		name, method, page string
		token              string
		headers            []string
		status             int
	}{
		{"no Origin", "POST", "delete", token, nil, 403},
		{"another Origin", "POST", "delete", token, []string{"Origin", "http://evil.example"}, 403},
		{"another port", "POST", "delete", token, []string{"Origin", "http://127.0.0.1:1"}, 403},
		{"a hidden Origin", "POST", "delete", token, []string{"Origin", "null"}, 403},
		{"no token", "POST", "delete", "", []string{"Origin", own}, 403},
		{"a wrong token", "POST", "delete", token + "x", []string{"Origin", own}, 403},
		{"a form of another page", "POST", "delete", token, []string{"Origin", own, "Sec-Fetch-Site", "cross-site"}, 403},
		{"an image in another page", "GET", "topics", "", []string{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Dest", "image"}, 403},
		{"a frame in another page", "GET", "topics", "", []string{"Sec-Fetch-Site", "same-site", "Sec-Fetch-Dest", "iframe"}, 403},
		{"a link in another page", "GET", "topics", "", []string{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Dest", "document"}, 200},
		{"a link in the console", "GET", "topics", "", []string{"Sec-Fetch-Site", "same-origin", "Sec-Fetch-Dest", "document"}, 200},
		{"another Host", "GET", "topics", "", []string{"Host", "evil.example"}, 403},
		{"another method", "PUT", "topics", "", []string{"Origin", own}, 405},
	} {
		var form url.Values
		if tc.method == "POST" {
			form = url.Values{"name": {"orders"}, "token": {tc.token}}
		}
		if resp, body := s.request(tc.method, tc.page, form, tc.headers...); resp.StatusCode != tc.status {
			t.Errorf("%s: status %d, want %d:\n%s", tc.name, resp.StatusCode, tc.status, text(body))
		}
	}
	s.expect("topics", "orders 1 0")
}
