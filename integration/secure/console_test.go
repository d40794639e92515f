//go:build synctests && long

package secure

import (
	"bufio"
	"crypto/rand"
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/console"
	"blumfeld/integration/cluster/bubble"
	"blumfeld/integration/wait"
	"blumfeld/protocol"
)

// fillConsole creates the topics orders and payroll, with one partition and one record on each broker, and the group accountants.
func fillConsole(s *site, admin *kgo.Client) {
	var replicas [][]int32
	for i := range s.Brokers() {
		replicas = append(replicas, []int32{int32(i + 1)})
	}
	for topic, value := range map[string]string{"orders": "order", "payroll": "salary"} {
		s.CreateTopicOn(admin, topic, replicas...)
		for i := range replicas {
			s.Check(admin.ProduceSync(s.T.Context(), &kgo.Record{Topic: topic, Partition: int32(i), Value: fmt.Append(nil, value, "-no-", i)}).FirstErr())
		}
	}
	var offsets kadm.Offsets
	offsets.AddOffset("payroll", 0, 1, -1)
	wait.For(s.T, func() error { return kadm.NewClient(admin).CommitAllOffsets(s.T.Context(), "accountants", offsets) })
}

func everyOrder(s *site) (values []string) {
	for i := range s.Brokers() {
		values = append(values, fmt.Sprint("order-no-", i))
	}
	return values
}

func manualClient(s *site) *kgo.Client {
	return s.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
}

// statusWithoutRights has the status of each route for a visitor who aims it at a topic or group of others.
var statusWithoutRights = map[string]int{
	"GET /{$}": 200, "GET /topics": 200, "GET /groups": 200, "GET /find": 200, "GET /access": 200, "GET /brokers": 200, "GET /": 404,
	"GET /create": 200, "POST /create": 200, "GET /search": 200, // the form or the stream has the refusal
	"GET /clients": 200, "GET /client": 404,
	"GET /sending": 404, "POST /sending": 404,
	"GET /topic": 403, "GET /matches": 403, "GET /tail": 403, "GET /record": 403, "GET /value": 403, "GET /partitions": 403, "GET /readers": 403,
	"GET /write": 403, "POST /write": 403, "GET /send": 403, "POST /send": 403, "GET /configuration": 403, "GET /setting": 403, "POST /setting": 403,
	"GET /empty": 403, "POST /empty": 403, "GET /delete": 403, "POST /delete": 403,
	"GET /group": 403, "GET /reset": 403, "POST /reset": 403, "GET /delete-group": 403, "POST /delete-group": 403,
	"GET /grow": 403, "POST /grow": 403, "POST /download": 403, "GET /drain": 403, "POST /drain": 403,
	"GET /schemas": 200, "GET /subjects": 403, "GET /subject": 403, "GET /schema": 403, "GET /difference": 403,
	"GET /delete-offsets": 403, "POST /delete-offsets": 403, "GET /subject-settings": 403, "POST /subject-settings": 403,
	"GET /trace": 403, "GET /exchanges": 403, "GET /audit": 403,
	"GET /create-user": 403, "POST /create-user": 403, "GET /delete-user": 403, "POST /delete-user": 403,
	"GET /create-acls": 403, "POST /create-acls": 403, "GET /delete-acl": 403, "POST /delete-acl": 403,
	"GET /register": 200, "POST /register": 200, // the form has the refusal
}

// Alice may read and write orders, and bob may only describe payroll. No route gives them more, even after admin has used it.
func TestConsoleRoutes(t *testing.T) {
	for name, size := range map[string]bool{"single": single, "three": three} {
		t.Run(name, func(t *testing.T) { run(t, size, testConsoleRoutes) })
	}
}

func testConsoleRoutes(t *testing.T, s *site) {
	cl := manualClient(s)
	fillConsole(s, cl)
	s.CreateTopicOn(cl, "archive", []int32{1})
	createOnAll(s.Cluster, cl,
		browserRights("User:alice", kadm.OpRead, kadm.OpWrite).Topics("orders"), browserRights("User:bob", kadm.OpDescribe).Topics("payroll"))
	admin, alice, bob := s.browser(0, "admin"), s.browser(0, "alice"), s.browser(0, "bob")

	const sending = "AAAAAAAAAAAAAAAAAAAAAAAAAA"
	admin.await("/console/", 200, "payroll", "accountants", "User:admin")
	admin.await("/console/search?name=payroll&q=salary", 200, "salary-no-0")
	admin.ask("POST", "/console/send", url.Values{"token": {admin.token()}, "id": {sending}, "name": {"payroll"}, "target": {"archive"}, "from": {"0:0"}, "to": {"0:1"}})
	admin.await("/console/sending?id="+sending, 200, "payroll")
	admin.await("/console/topic?name=archive", 200, "salary-no-0")

	alice.await("/console/topic?name=orders", 200, everyOrder(s)...)
	alice.await("/console/search?name=orders&q=order", 200, everyOrder(s)...)
	alice.await("/console/tail?name=orders&live=1", 200, everyOrder(s)...)
	alice.await("/console/write?name=orders", 200)
	alice.await("/console/access", 200, "User:alice needs the Describe permission on the cluster.")
	bob.await("/console/topic?name=payroll", 200, `User:bob needs the Read permission on topic "payroll".`)
	for _, page := range []string{"", "topics", "groups", "brokers", "partitions?name=orders", "readers?name=orders"} {
		if body := alice.await("/console/"+page, 200); strings.Contains(body, `class="note"`) {
			t.Errorf("the page %q complains about what alice has not asked for:\n%s", page, body)
		}
	}

	state := func() string {
		a := kadm.NewClient(cl)
		starts, err := a.ListStartOffsets(t.Context())
		s.Check(err)
		ends, err := a.ListEndOffsets(t.Context())
		s.Check(err)
		commits, err := a.FetchOffsets(t.Context(), "accountants")
		s.Check(err)
		configs, err := a.DescribeTopicConfigs(t.Context(), "payroll")
		s.Check(err)
		own := 0
		for _, c := range configs[0].Configs {
			if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
				own++
			}
		}
		return fmt.Sprint(starts, ends, commits, own)
	}
	before := state()
	topics, err := kadm.NewClient(cl).ListTopics(t.Context(), "payroll")
	s.Check(err)
	id := topics["payroll"].ID
	aliceToken, bobToken := alice.token(), bob.token()
	for _, pattern := range console.Patterns() {
		want, ok := statusWithoutRights[pattern]
		if !ok {
			t.Fatalf("the test does not know the route %s", pattern)
		}
		method, path, _ := strings.Cut(pattern, " ")
		path = "/console" + strings.TrimSuffix(path, "{$}")
		form := url.Values{
			"name": {"payroll"}, "partition": {"0"}, "offset": {"0"}, "q": {"a"}, "live": {"1"}, "key": {"retention.ms"}, "value": {"1"}, "id": {sending},
			"target": {"orders"}, "before": {"0:1"}, "topic": {"payroll"}, "offsets": {"0:0"}, "token": {aliceToken}, "record": {"0:0"}, "partitions": {"9"},
		}
		switch {
		case pattern == "GET /":
			path += "unknown"
		case pattern == "POST /create":
			form.Set("name", "new")
		case path == "/console/register":
			form.Set("name", "new-value")
			form.Set("schema", `"int"`)
		case pattern == "POST /send":
			form["from"], form["to"] = []string{"0:0"}, []string{"0:1"}
		case pattern == "POST /empty":
			form.Set("id", hex.EncodeToString(id[:]))
		case pattern == "GET /subject" || pattern == "GET /schema" || pattern == "GET /difference" || path == "/console/subject-settings":
			form.Set("name", "payroll-value")
		case strings.Contains(path, "group") || strings.Contains(path, "reset") || strings.Contains(path, "offsets"):
			form.Set("name", "accountants")
		}
		status, body := alice.ask(method, path, form)
		if status != want {
			t.Errorf("%s: status %d, want %d:\n%s", pattern, status, want, body)
		}
		body = strings.NewReplacer(`"`+form.Get("name")+`"`, "", `\"`+form.Get("name")+`\"`, "").Replace(body) // a refusal quotes the name
		for _, secret := range []string{"payroll", "salary", "accountants", "archive", "User:bob"} {
			if strings.Contains(body, secret) {
				t.Errorf("%s shows %q to alice:\n%s", pattern, secret, body)
			}
		}
		form.Set("token", bobToken)
		if _, body := bob.ask(method, path, form); strings.Contains(body, "salary") || strings.Contains(body, `"offset":`) {
			t.Errorf("%s shows records to bob:\n%s", pattern, body)
		}
	}
	copyTo := url.Values{"token": {aliceToken}, "id": {sending}, "name": {"orders"}, "target": {"payroll"}, "from": {"0:0"}, "to": {"0:1"}}
	if status, _ := alice.ask("POST", "/console/send", copyTo); status != 403 {
		t.Errorf("alice sends to payroll: status %d", status)
	}
	if status, _ := admin.ask("POST", "/console/delete", url.Values{"token": {aliceToken}, "name": {"payroll"}}); status != 403 {
		t.Errorf("a form of admin with the token of alice: status %d", status)
	}
	wait.Pass(time.Minute)
	if after := state(); after != before {
		t.Errorf("the cluster has changed from\n%s\nto\n%s", before, after)
	}

	// In the background alice keeps her rights, also on another broker. Her sending has the id of admin's.
	last := len(s.Brokers()) - 1
	copyTo["target"], copyTo["from"], copyTo["to"] = []string{"orders"}, []string{fmt.Sprint(last, ":0")}, []string{fmt.Sprint(last, ":1")}
	alice.ask("POST", "/console/send", copyTo)
	alice.await("/console/topic?name=orders", 200, fmt.Sprint(last+2, " records in"))
}

// A visitor with only a certificate has no credentials that the console could show to the other brokers. These connect with certificates too.
func TestConsoleWithCertificate(t *testing.T) {
	run(t, three, func(t *testing.T, s *site) {
		cl := manualClient(s)
		fillConsole(s, cl)
		createOnAll(s.Cluster, cl, browserRights("User:CN=carol", kadm.OpRead).Topics("orders"))
		pair, err := s.authority.Issue("carol", nil, time.Now(), time.Hour)
		s.Check(err)
		certificate, err := tls.X509KeyPair([]byte(pair.CertificatePEM()), []byte(pair.KeyPEM()))
		s.Check(err)
		carol := s.browser(1, "")
		carol.await("/console/", 401)
		carol.tls.Certificates = []tls.Certificate{certificate}
		carol.await("/console/topic?name=orders", 200, append(everyOrder(s), "User:CN=carol")...)
		carol.await("/console/topic?name=payroll", 403)
		if body := carol.await("/console/groups", 200); strings.Contains(body, "accountants") {
			t.Errorf("carol sees a group:\n%s", body)
		}
	}, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SSL", "ssl.client.auth=requested", "inter.broker.listener.name=SECURE")
}

func TestHTTPLogins(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		cl := manualClient(s)
		fillConsole(s, cl)
		nobody, alice := s.browser(0, ""), s.browser(0, "alice")
		nobody.await("/healthz", 200)
		nobody.await("/readyz", 200)
		nobody.await("/console/", 401)
		nobody.await("/console/assets/style.css", 401)
		nobody.await("/metrics", 401)
		wrong := alice
		wrong.password = bubble.ConsolePassword
		wrong.await("/console/", 401)
		wrong.origin = "http://" + s.secureAddrs()[0]
		wrong.await("/console/", 400, "https://")
		wrong.origin = "http://" + s.Brokers()[0]
		wrong.await("/console/topic?name=orders", 403, "User:console needs the Describe permission")

		alice.await("/metrics", 403, "Describe permission on the cluster")
		createOnAll(s.Cluster, cl, browserRights("User:alice", kadm.OpDescribe).Clusters().Topics("orders"))
		if body := alice.await("/metrics", 200, "blumfeld_connections", `topic="orders"`); strings.Contains(body, "payroll") {
			t.Errorf("alice sees the metrics of payroll:\n%s", body)
		}
		alice.await("/console/access", 200, "User:alice</td>", "Topic orders", browserHost, "needs the DescribeConfigs permission on the cluster")
		alice.await("/console/trace", 403)
	})
}

// The subjects of a topic follow its rights, and Read on _schemas shows all. The search also decodes the partitions of other brokers.
func TestConsoleSchemasNeedRight(t *testing.T) {
	run(t, three, func(t *testing.T, s *site) {
		cl := manualClient(s)
		s.CreateTopicOn(cl, "_schemas", []int32{3})
		s.CreateTopicOn(cl, "orders", []int32{2})
		for id, names := range [][2]string{{"orders-value", "seats"}, {"payroll-value", "discount"}} {
			text := fmt.Sprintf(`{"type":"record","name":"r","fields":[{"name":%q,"type":"int"}]}`, names[1])
			s.Check(cl.ProduceSync(t.Context(),
				&kgo.Record{
					Topic: "_schemas", Key: fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%q,"version":1}`, names[0]),
					Value: fmt.Appendf(nil, `{"subject":%q,"version":1,"id":%d,"schema":%q}`, names[0], id+1, text),
				},
				&kgo.Record{Topic: "orders", Value: []byte{0, 0, 0, 0, byte(id + 1), 2}},
			).FirstErr())
		}
		createOnAll(s.Cluster, cl, browserRights("User:alice", kadm.OpRead, kadm.OpWrite).Topics("orders"),
			browserRights("User:bob", kadm.OpRead).Topics("orders", "_schemas"))
		alice, bob := s.browser(0, "alice"), s.browser(0, "bob")
		const record, search = "/console/record?name=orders&partition=0&offset=1", "/console/search?name=orders&q=discount+%3D+1+or+seats+%3E+0"
		bob.await(record, 200, "discount")
		bob.await(search, 200, "2 results.")
		bob.await("/console/schemas", 200, "payroll-value")
		for _, body := range []string{
			alice.await(record, 200, `Read permission on topic "_schemas"`),
			alice.await(search, 200, "1 result.", "could not decode 1 value"),
			alice.await("/console/schemas", 200, "orders-value"),
			alice.await("/console/schema?name=orders-value&version=1", 200, "seats"),
			alice.await("/console/write?name=orders", 200, "orders-value"),
		} {
			if strings.Contains(body, "discount") || strings.Contains(body, "payroll") {
				t.Errorf("alice sees the schema of payroll:\n%s", body)
			}
		}
	})
}

// The trace has no secrets, and ends with the right to it.
func TestConsoleTrace(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		cl := s.Client()
		right := browserRights("User:alice", kadm.OpAlter).Clusters()
		createOnAll(s.Cluster, cl, right)
		trace := s.browser(0, "alice").open(http.MethodGet, "/console/exchanges", nil)
		defer trace.Body.Close()
		admin := kadm.NewClient(s.client(s.as("admin")))
		_, err := admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "listener.name.secure.ssl.key.password", Value: new("key-secret")}}, 1)
		s.Check(err)
		_, err = admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{
			{User: "dave", Mechanism: kadm.ScramSha256, Iterations: 4096, Salt: []byte("salt-secret"), SaltedPassword: []byte(strings.Repeat("-secret-", 4))},
		})
		s.Check(err)
		lines, seen := bufio.NewReader(trace.Body), ""
		for !strings.Contains(seen, "SaltedPassword") || !strings.Contains(seen, "ssl.key.password") {
			line, err := lines.ReadString('\n')
			s.Check(err)
			seen += line
		}
		if strings.Contains(seen, "-secret") {
			t.Errorf("the trace has a secret:\n%s", seen)
		}
		_, err = admin.DeleteACLs(t.Context(), right)
		s.Check(err)
		rest, err := io.ReadAll(lines)
		if err != nil || !strings.Contains(string(rest), "needs the Alter permission on the cluster") {
			t.Errorf("the trace ends with %v:\n%s", err, rest)
		}
	})
}

// Whoever names a visitor needs ClusterAction, and gains no right.
func TestSpeakingForVisitor(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		admin := s.client(s.as("admin"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		fillConsole(s, admin)
		// topics returns the topics that a connection sees after it has named visitors.
		topics := func(cl *kgo.Client, principals ...string) (names []string, err error) {
			broker := cl.SeedBrokers()[0]
			for _, principal := range principals {
				in := &kmsg.ApiVersionsRequest{ClientSoftwareName: "test", ClientSoftwareVersion: "1", NodeID: -1}
				protocol.Visitor{Principal: principal, Host: "10.9.9.9", Listener: "SECURE"}.NameIn(in)
				if out, err := in.RequestWith(t.Context(), broker); err != nil || !protocol.ConfirmsVisitor(out) {
					return nil, fmt.Errorf("not confirmed: %v", err)
				}
			}
			out, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), broker)
			s.Check(err)
			if port := fmt.Sprint(out.Brokers[0].Port); port != securePort {
				t.Errorf("the connection gets the port %s", port)
			}
			for _, topic := range out.Topics {
				names = append(names, *topic.Topic)
			}
			return names, nil
		}
		if _, err := topics(s.Client(), "User:admin"); err == nil {
			t.Error("a sender without ClusterAction speaks for admin")
		}
		createOnAll(s.Cluster, admin,
			browserRights("User:ANONYMOUS", kadm.OpClusterAction).Clusters(), browserRights("User:ANONYMOUS", kadm.OpDescribe).Topics("orders"),
			browserRights("User:alice", kadm.OpDescribe).Topics("orders"))
		for principal, want := range map[string]string{"User:admin": "[orders]", "User:alice": "[]"} { // alice has her right at another host
			if got, err := topics(s.Client(), principal); err != nil || fmt.Sprint(got) != want {
				t.Errorf("for %s the sender sees %v, %v; want %s", principal, got, err, want)
			}
		}
		if _, err := topics(s.Client(), "User:alice", "User:admin"); err == nil {
			t.Error("a connection changes its visitor")
		}
		if _, err := topics(s.client(s.as("admin")), "User:alice"); err == nil {
			t.Error("a listener for clients speaks for visitors")
		}
	}, "super.users=User:admin", "inter.broker.listener.name=PLAINTEXT")
}

func TestStrangersDoNotEndAPage(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		trace := s.browser(0, "admin").open(http.MethodGet, "/console/exchanges", nil)
		defer trace.Body.Close()
		for range 150 {
			nc, err := s.Dial(t.Context(), "tcp", s.secureAddrs()[0])
			s.Check(err)
			defer nc.Close()
			nc.Write([]byte("GET / HT"))
		}
		wait.Pass(time.Second)
		s.CreateTopicOn(s.Client(), "after-the-flood", []int32{1})
		for lines, line := bufio.NewReader(trace.Body), ""; !strings.Contains(line, "after-the-flood"); {
			var err error
			line, err = lines.ReadString('\n')
			s.Check(err)
		}
	})
}

func TestConsoleOfThrottledVisitor(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		cl := manualClient(s)
		s.CreateTopicOn(cl, "orders", []int32{1})
		s.Check(cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("order-" + rand.Text() + rand.Text())}).FirstErr())
		s.setQuota("user", "admin", "consumer_byte_rate", 100)
		for range 30 {
			page := s.browser(0, "admin").open(http.MethodGet, "/console/record?name=orders&partition=0&offset=0", nil)
			body, err := io.ReadAll(page.Body)
			if page.Body.Close(); err != nil || !strings.Contains(string(body), "order-") {
				t.Fatalf("status %d, error %v:\n%s", page.StatusCode, err, body)
			}
		}
	})
}
