package console_test

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/kafkatest"
)

// site is the console of a running broker, as a browser sees it.
type site struct {
	*testing.T
	broker *kafkatest.Broker
	client *kgo.Client

	user, password string // empty unless the broker is secure; see as
}

func open(t *testing.T, options ...kafkatest.Option) *site {
	b := kafkatest.Start(t, options...)
	return &site{T: t, broker: b, client: newClient(t, b)}
}

// openSecure starts a broker as --secure does, and signs in as the user root, whom an ACL makes an administrator. The
// Kafka client of the site is the super user.
func openSecure(t *testing.T, options ...kafkatest.Option) *site {
	options = append(options, kafkatest.User("root", "root-secret"), kafkatest.Allow("root", "alter", "cluster"))
	b := kafkatest.Start(t, options...)
	s := &site{T: t, broker: b, client: newClient(t, b, b.Client("admin")...)}
	return s.as("root")
}

// as returns the site for another user, whose password is NAME-secret.
func (s *site) as(user string) *site {
	other := *s
	other.user, other.password = user, user+"-secret"
	return &other
}

func (s *site) origin() string {
	if s.user != "" {
		return "https://" + s.broker.Addr()
	}
	return "http://" + s.broker.Addr()
}

func newClient(t *testing.T, b *kafkatest.Broker, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(b.Addr()), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func (s *site) produce(records ...*kgo.Record) {
	s.Helper()
	if err := s.client.ProduceSync(s.Context(), records...).FirstErr(); err != nil {
		s.Fatal(err)
	}
}

// consumeOne starts a consumer that reads the topic orders, and commits the first record. The consumer stays in its group.
func (s *site) consumeOne(group, clientID string, options ...kgo.Opt) {
	s.Helper()
	options = append(options, kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"), kgo.ClientID(clientID), kgo.DisableAutoCommit())
	consumer := newClient(s.T, s.broker, options...)
	for {
		fetches := consumer.PollFetches(s.Context())
		if err := fetches.Err(); err != nil {
			s.Fatal(err)
		}
		if records := fetches.Records(); len(records) > 0 {
			if err := consumer.CommitRecords(s.Context(), records[0]); err != nil {
				s.Fatal(err)
			}
			return
		}
	}
}

// request sends a request. `headers` has the name and then the value of each header.
func (s *site) request(method, page string, form url.Values, headers ...string) (*http.Response, string) {
	s.Helper()
	r, err := http.NewRequest(method, s.origin()+"/console/"+page, strings.NewReader(form.Encode()))
	if err != nil {
		s.Fatal(err)
	}
	if form != nil {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
		if headers[i] == "Host" {
			r.Host = headers[i+1] // net/http sends this field, and ignores the header Host
		}
	}
	return s.send(r)
}

// send sends a request and returns the response with its body. It follows no redirects.
func (s *site) send(r *http.Request) (*http.Response, string) {
	s.Helper()
	transport := http.DefaultTransport
	if s.user != "" {
		r.SetBasicAuth(s.user, s.password)
		transport = &http.Transport{TLSClientConfig: s.broker.TLS(), DisableKeepAlives: true}
	}
	resp, err := transport.RoundTrip(r)
	if err != nil {
		s.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		s.Fatal(err)
	}
	return resp, string(body)
}

// get returns a page.
func (s *site) get(page string) string {
	s.Helper()
	resp, body := s.request("GET", page, nil)
	if resp.StatusCode != http.StatusOK {
		s.Fatalf("%s has status %d, want 200:\n%s", page, resp.StatusCode, text(body))
	}
	return body
}

// expect checks that a page has all these texts, in this order.
func (s *site) expect(page string, texts ...string) {
	s.Helper()
	body := text(s.get(page))
	rest := body
	for _, want := range texts {
		_, after, ok := strings.Cut(rest, want)
		if !ok {
			s.Errorf("%s: %q is missing, or it comes too early:\n%s", page, want, body)
			return
		}
		rest = after
	}
}

var (
	tags   = regexp.MustCompile(`<[^>]*>`)
	spaces = regexp.MustCompile(`\s+`)
)

// text returns the text of a page as a reader sees it, on one line.
func text(page string) string {
	return spaces.ReplaceAllString(html.UnescapeString(tags.ReplaceAllString(page, " ")), " ")
}

// A new broker has no topics. The overview then shows how to write the first record.
func TestEmptyBroker(t *testing.T) {
	s := open(t)
	s.expect("", s.broker.Addr(), "1 broker, 0 topics, 0 groups", "No topics yet", "kcat -P -b "+s.broker.Addr()+" -t demo", "Brokers")
	s.expect("topics", "No topics yet")
	s.expect("groups", "No groups yet")
}

func TestTopicPages(t *testing.T) {
	s := open(t, kafkatest.Topic("orders", 2, "retention.ms=1234567"), kafkatest.Topic("quiet", 1))
	s.produce(&kgo.Record{Topic: "orders", Partition: 1, Value: []byte("a")}, &kgo.Record{Topic: "orders", Partition: 1, Value: []byte("b")})
	s.expect("", "1 broker, 2 topics", "All replicas are in sync", "orders 2 2", "quiet 1 0")
	s.expect("topics", "orders 2 2", "quiet 1 0 0 bytes")
	s.expect("partitions?name=orders", "2 records in 2 partitions", "0 1 1 1 0 0 0 bytes", "1 1 1 1 0 2")
	s.expect("configuration?name=orders", "Set for this topic", "retention.ms", "1234567", "Inherited from the broker", "cleanup.policy", "delete")
	s.expect("find?q=ORD", "Names containing “ORD”", "orders", "Records containing “ORD”", "Search in orders Search in quiet")
	if names, _, _ := strings.Cut(text(s.get("find?q=ORD")), "Records containing"); strings.Contains(names, "quiet") {
		t.Error("the search for ORD finds the topic quiet")
	}
}

func TestGroupPages(t *testing.T) {
	s := open(t, kafkatest.Topic("orders", 1))
	for range 3 {
		s.produce(&kgo.Record{Topic: "orders", Value: []byte("a")})
	}
	s.consumeOne("billing", "billing-1")
	s.expect("", "Consumer lag 2 records", "billing Stable 1 2")
	s.expect("groups", "billing Stable orders 1 2")
	s.expect("group?name=billing", "Stable , 1 member. Lag: 2", "billing-1 127.0.0.1 orders 0", "orders 0 billing-1 1 3 2")
	s.expect("readers?name=orders", "billing Stable 2")
	s.expect("delete?name=orders", "deletes 3 records", "These groups have read the topic: billing")
	// The new group uses the consumer protocol (KIP-848). Its page must look like the page of the group billing.
	s.consumeOne("shipping", "shipping-1", kgo.ServerSideBalancer(), kgo.Balancers(kgo.RangeBalancer()))
	s.expect("group?name=shipping", "Stable , 1 member. Lag: 2", "shipping-1 127.0.0.1 orders 0", "orders 0 shipping-1 1 3 2")
	// A share group (KIP-932) has no committed offsets. An administrator lets it begin with offset 1.
	member := newClient(t, s.broker, kgo.ClientID("jobs-1"))
	begin := &kmsg.AlterShareGroupOffsetsRequest{GroupID: "jobs", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
		Topic: "orders", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: 1}},
	}}}
	if out, err := begin.RequestWith(t.Context(), member); err != nil || out.ErrorCode != 0 {
		t.Fatal(err, out)
	}
	for epoch := int32(0); ; {
		in := &kmsg.ShareGroupHeartbeatRequest{GroupID: "jobs", MemberID: "m", MemberEpoch: epoch, SubscribedTopicNames: []string{"orders"}}
		out, err := in.RequestWith(t.Context(), member)
		if err != nil || out.ErrorCode != 0 {
			t.Fatal(err, out)
		}
		if epoch = out.MemberEpoch; len(out.Assignment.TopicPartitions) > 0 {
			break
		}
	}
	s.expect("groups", "jobs Stable orders 1 2")
	s.expect("group?name=jobs", "Stable , 1 member. Lag: 2", "jobs-1 127.0.0.1 orders 0", "Start End Lag", "orders 0 jobs-1 1 3 2", "Delete this group")
	s.expect("readers?name=orders", "jobs Stable 2")
	if page := s.get("group?name=jobs"); strings.Contains(page, "Reset offsets") || strings.Contains(page, "Cannot load") {
		t.Errorf("the page of a share group offers to reset offsets, or has a note about missing data:\n%s", text(page))
	}
}

func TestRecords(t *testing.T) {
	s := open(t, kafkatest.Topic("orders", 2))
	begin := time.Date(2026, 1, 31, 14, 0, 0, 0, time.Local)
	for i := range 120 { // even numbers go to partition 0, odd numbers to partition 1; one record per minute
		s.produce(&kgo.Record{
			Topic: "orders", Partition: int32(i % 2), Timestamp: begin.Add(time.Duration(i) * time.Minute),
			Key: fmt.Appendf(nil, "key-%d", i), Value: fmt.Appendf(nil, "value-%d;", i), Headers: []kgo.RecordHeader{{Key: "source", Value: []byte("web")}},
		})
	}
	for _, tc := range []struct {
		name, parameters string
		first, second    int // numbers of the first two records
		last, records    int
		kcat             string
	}{
		{"newest first", "", 119, 118, 70, 50, "-t orders -o -50 -e"},
		{"one partition", "&partition=1", 119, 117, 21, 50, "-t orders -p 1 -o 10 -c 50 -e"},
		{"older records", "&partition=1&at=10", 19, 17, 1, 10, "-t orders -p 1 -o 0 -c 10 -e"},
		{"from an offset", "&partition=0&from=50", 100, 102, 118, 10, "-t orders -p 0 -o 50 -c 10 -e"},
		{"from a time", "&from=2026-01-31+15:40", 100, 101, 119, 20, fmt.Sprintf("-o s@%d -c 50", begin.Add(100*time.Minute).UnixMilli())},
		{"after the end", "&from=2026-02-01", -1, -1, -1, 0, ""},
	} {
		page := text(s.get("topic?name=orders" + tc.parameters))
		found := regexp.MustCompile(`key-(\d+) value-(\d+);`).FindAllStringSubmatch(page, -1)
		if len(found) != tc.records {
			t.Errorf("%s: %d records, want %d:\n%s", tc.name, len(found), tc.records, page)
			continue
		}
		if len(found) > 0 {
			got := fmt.Sprint(found[0][1], " ", found[1][1], " ", found[len(found)-1][1])
			if want := fmt.Sprint(tc.first, " ", tc.second, " ", tc.last); got != want {
				t.Errorf("%s: the first, second and last records are %s, want %s", tc.name, got, want)
			}
		}
		if !strings.Contains(page, tc.kcat) {
			t.Errorf("%s: the kcat command does not contain %q:\n%s", tc.name, tc.kcat, page)
		}
	}
	s.expect("topic?name=orders&partition=1", "2026-01-31 15:59:00.000 "+begin.Format("MST"), "source web", "Older records", "Equivalent kcat command")
	s.expect("record?name=orders&partition=1&offset=3", "Partition 1, offset 3", "key-7", "value-7", "source", "web", "-p 1 -o 3 -c 1 -J")

	older := regexp.MustCompile(`rel="next" href="([^"]*)"`).FindStringSubmatch(s.get("topic?name=orders&partition=1"))
	if older == nil {
		t.Fatal("the page has no link to older records")
	}
	s.expect(html.UnescapeString(older[1]), "key-19 ", "key-1 ")
}

// All records are in one batch. A page shows only some of them, so it must have a link to the others.
func TestPagesOfOneBatch(t *testing.T) {
	s := open(t, kafkatest.Topic("orders", 1))
	writer := newClient(t, s.broker, kgo.ManualFlushing())
	for i := range 120 {
		writer.Produce(t.Context(), &kgo.Record{Topic: "orders", Value: fmt.Appendf(nil, "value-%d;", i)}, nil)
	}
	if err := writer.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct{ page, first, last string }{
		{"topic?name=orders", "value-119;", "value-0;"},
		{"topic?name=orders&from=0", "value-0;", "value-119;"},
	} {
		var found []string
		for page := tc.page; page != ""; {
			body := s.get(page)
			found = append(found, regexp.MustCompile(`<pre>(value-\d+;)`).FindAllString(body, -1)...)
			page = ""
			if next := regexp.MustCompile(`rel="next" href="([^"]*)"`).FindStringSubmatch(body); next != nil {
				page = html.UnescapeString(next[1])
			}
		}
		if len(found) != 120 || found[0] != "<pre>"+tc.first || found[119] != "<pre>"+tc.last {
			t.Errorf("%s and the following pages have %d records %.60q, want 120 from %s to %s", tc.page, len(found), found, tc.first, tc.last)
		}
	}
}

// Each transaction ends with a control record, which has an offset but is not on any page. So the offsets of the shown records have gaps. A page
// must still show 50 records, and link to the next ones.
func TestRecordsWithGaps(t *testing.T) {
	s := open(t, kafkatest.Topic("orders", 1))
	writer := newClient(t, s.broker, kgo.TransactionalID("writer"))
	for i := range 60 {
		if err := writer.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := writer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: fmt.Appendf(nil, "value-%d;", i)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if err := writer.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
			t.Fatal(err)
		}
	}
	s.expect("topic?name=orders", "value-59;", "value-58;", "value-10;", "Older records")
	s.expect("topic?name=orders&from=1", "value-1;", "value-2;", "value-50;", "Next records")
	if resp, _ := s.request("GET", "record?name=orders&partition=0&offset=1", nil); resp.StatusCode != http.StatusNotFound {
		t.Errorf("the page of a control record has status %d, want 404", resp.StatusCode)
	}
}

func TestContents(t *testing.T) {
	s := open(t, kafkatest.Topic("mixed", 1))
	for _, value := range []string{`{"id":"o-1","total":42.50,"items":[{"n":1},{"n":2}]}`, "two\nlines", "broken \xff\xfe text", "\x00\x01\x02", ""} {
		s.produce(&kgo.Record{Topic: "mixed", Value: []byte(value)})
	}
	s.produce(&kgo.Record{Topic: "mixed"})
	s.expect("topic?name=mixed", "null", "empty", "00000000 00 01 02", "62 72 6f 6b 65 6e 20 ff fe", "two lines", `"id" : "o-1"`, `"total" : 42.50`, "2 items ]")
	s.expect("record?name=mixed&partition=0&offset=0&as=text", `{"id":"o-1","total":42.50`)
	s.expect("record?name=mixed&partition=0&offset=0&as=hex", "7b 22 69 64 22")
	s.expect("record?name=mixed&partition=0&offset=2&as=text", "broken \uFFFD text")
	if page := s.get("record?name=mixed&partition=0&offset=2&as=text"); strings.Contains(page, "\xff") {
		t.Error("the page contains broken UTF-8")
	}
}

// A page must stay small, even if a record is large. The value is available as a file.
func TestLargeRecord(t *testing.T) {
	const size = 20_000_000
	s := open(t, kafkatest.Topic("large", 1), kafkatest.Properties(map[string]string{"message.max.bytes": "30000000"}))
	writer := newClient(t, s.broker, kgo.ProducerBatchMaxBytes(size+1000), kgo.BrokerMaxWriteBytes(size+1_000_000), kgo.ProducerBatchCompression(kgo.NoCompression()))
	value := []byte(strings.Repeat("x", size))
	if err := writer.ProduceSync(t.Context(), &kgo.Record{Topic: "large", Value: value}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	s.produce(&kgo.Record{Topic: "large", Value: []byte("small")})
	for _, page := range []string{"topic?name=large", "record?name=large&partition=0&offset=0"} {
		if n := len(s.get(page)); n > 1_000_000 {
			t.Errorf("%s has %d bytes", page, n)
		}
		s.expect(page, "19 MiB")
	}
	if got := s.get("value?name=large&partition=0&offset=0"); got != string(value) {
		t.Errorf("the file has %d bytes, want %d", len(got), size)
	}
}

// Two clients ask for a large value, but do not read the response. So the value stays in the memory of the broker. A third client must get an
// error: with many such clients, the broker would run out of memory.
func TestSlowClientsWithLargeValues(t *testing.T) {
	const size = 16 << 20 // more than the buffers of a connection
	s := open(t, kafkatest.Topic("large", 1))
	writer := newClient(t, s.broker, kgo.ProducerBatchMaxBytes(size+1000), kgo.BrokerMaxWriteBytes(size+1_000_000), kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	if err := writer.ProduceSync(t.Context(), &kgo.Record{Topic: "large", Value: make([]byte, size)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	for i, want := range []int{http.StatusOK, http.StatusOK, http.StatusServiceUnavailable} {
		resp, err := http.Get("http://" + s.broker.Addr() + "/console/value?name=large&partition=0&offset=0")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("client %d gets the status %d, want %d", i+1, resp.StatusCode, want)
		}
	}
	s.expect("topic?name=large", "16 MiB")
}

func TestMissingThings(t *testing.T) {
	s := open(t, kafkatest.Topic("orders", 1))
	for page, status := range map[string]int{
		"nothing":                       404,
		"topic?name=missing":            404,
		"topic":                         404,
		"topic?name=orders&partition=1": 404,
		"topic?name=orders&from=noon":   400,
		"record?name=orders&partition=0&offset=0":   404,
		"record?name=orders&partition=0&offset=x":   404,
		"value?name=orders&partition=0&offset=-1":   404,
		"partitions?name=missing":                   404,
		"readers?name=missing":                      404,
		"configuration?name=missing":                404,
		"setting?name=orders&key=missing":           404,
		"delete?name=missing":                       404,
		"group?name=missing":                        404,
		"topic?name=%zz":                            400,
		"topic?name=%3Cscript%3Ealert(1)%3C/script": 404,
	} {
		resp, body := s.request("GET", page, nil)
		if resp.StatusCode != status || !strings.Contains(body, "Request failed") || strings.Contains(body, "<script>") {
			t.Errorf("%s has status %d, want %d and an explanation:\n%s", page, resp.StatusCode, status, body)
		}
	}
	// A Metadata request can create the topic that it asks for. The console must not do this.
	if page := text(s.get("topics")); strings.Contains(page, "missing") || strings.Contains(page, "Cannot load") {
		t.Errorf("a look at a missing topic has created it:\n%s", page)
	}
}

func TestPartOfTheClusterFails(t *testing.T) {
	s := open(t, kafkatest.Topic("orders", 1))
	s.broker.Inject(kmsg.ListOffsets, kafkatest.Fault{DropRequest: true})
	s.expect("topics", "broker 1 did not respond to ListOffsets", "orders 1")
}
