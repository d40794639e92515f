//go:build synctests && long

package secure

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/cluster"
	"blumfeld/integration/wait"
)

// browserHost is the address of the test's machine.
const browserHost = "10.0.0.100"

// browser visits one broker.
type browser struct {
	*cluster.Cluster
	origin         string
	tls            *tls.Config
	user, password string // empty: no header Authorization
}

// browser returns a browser for the listener SECURE of a broker.
func (s *site) browser(broker int, user string) browser {
	return browser{s.Cluster, "https://" + s.secureAddrs()[broker], s.trusting(), user, user + "-secret"}
}

// open sends the parameters in the address, or with POST in a form. The caller closes the body.
func (b browser) open(method, path string, parameters url.Values) *http.Response {
	b.T.Helper()
	address, form := b.origin+path, ""
	if method == http.MethodPost {
		form = parameters.Encode()
	} else if parameters != nil {
		address += "?" + parameters.Encode()
	}
	r, err := http.NewRequestWithContext(b.T.Context(), method, address, strings.NewReader(form))
	b.Check(err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Origin", b.origin)
	if b.user != "" {
		r.SetBasicAuth(b.user, b.password)
	}
	response, err := (&http.Transport{DialContext: b.Dial, TLSClientConfig: b.tls, DisableKeepAlives: true}).RoundTrip(r)
	b.Check(err)
	return response
}

var inlineTags = regexp.MustCompile(`</?mark>`)

// ask returns a response with its HTML unescaped, and without the marks of a search.
func (b browser) ask(method, path string, parameters url.Values) (status int, body string) {
	b.T.Helper()
	response := b.open(method, path, parameters)
	defer response.Body.Close()
	read, err := io.ReadAll(response.Body)
	b.Check(err)
	return response.StatusCode, html.UnescapeString(inlineTags.ReplaceAllString(string(read), ""))
}

// await waits until a page has a status and all texts, because a broker learns changes a little later than a client.
func (b browser) await(path string, status int, texts ...string) (body string) {
	b.T.Helper()
	wait.For(b.T, func() error {
		var got int
		got, body = b.ask(http.MethodGet, path, nil)
		for _, text := range append(texts, "") {
			if got != status || !strings.Contains(body, text) {
				return fmt.Errorf("%s for %q: status %d, want %d and %q:\n%s", path, b.user, got, status, text, body)
			}
		}
		return nil
	})
	return body
}

// token returns the secret of this visitor's forms.
func (b browser) token() string {
	b.T.Helper()
	return regexp.MustCompile(`name="token" value="(\w+)"`).FindStringSubmatch(b.await("/console/create", http.StatusOK, `name="token"`))[1]
}

// browserRights returns ACLs for a principal at the test's machine. So they do not hold for a request with the address of a broker.
func browserRights(principal string, ops ...kadm.ACLOperation) *kadm.ACLBuilder {
	return kadm.NewACLs().Allow(principal).AllowHosts(browserHost).ResourcePatternType(kadm.ACLPatternLiteral).Operations(ops...)
}

// createOnAll creates ACLs, and waits until each broker has them. The client must be a super user.
func createOnAll(c *cluster.Cluster, cl *kgo.Client, acls ...*kadm.ACLBuilder) {
	c.T.Helper()
	for _, b := range acls {
		wait.For(c.T, func() error { // a new cluster stores ACLs only when all nodes have registered
			results, err := kadm.NewClient(cl).CreateACLs(c.T.Context(), b)
			for _, r := range results {
				err = cmp.Or(err, r.Err)
			}
			return err
		})
	}
	wait.Pass(time.Second)
}
