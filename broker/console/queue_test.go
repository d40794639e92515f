package console_test

import (
	"html"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/integration/kafkatest"
	"blumfeld/integration/wait"
)

func TestQueueShowsKeysOnlyToReaders(t *testing.T) {
	s := openSecure(t, kafkatest.Topic("jobs", 1),
		kafkatest.User("reader", "reader-secret"), kafkatest.Allow("reader", "read", "topic:jobs", "group:workers"),
		kafkatest.Allow("reader", "describe-configs", "group:workers"),
		kafkatest.User("viewer", "viewer-secret"), kafkatest.Allow("viewer", "describe", "topic:jobs", "group:workers"))
	err := admin.New(s.client).Configure(t.Context(), map[admin.Resource][]admin.Operation{
		{Type: kmsg.ConfigResourceTypeGroupConfig, Name: "workers"}: {
			{Name: "share.auto.offset.reset", Value: new("earliest")},
			{Name: "share.ordering", Value: new("key")},
			{Name: "share.delivery.delay.ms", Value: new("3600000")},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	job := func(value string) *kgo.Record {
		return &kgo.Record{Topic: "jobs", Key: []byte("customer-7"), Value: []byte(value)}
	}
	s.produce(job("first job"), job("second job"))
	newClient(t, s.broker, append(s.broker.Client("reader"), kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))...)

	const page = "group?name=workers"
	reader, viewer := s.as("reader"), s.as("viewer")
	wait.Until(t, "the page lists the blocking record", func() bool {
		_, body := reader.request("GET", page, nil)
		return strings.Contains(body, "Records that block their keys")
	})
	reader.expect(page, "share.ordering=key", "jobs 0 0 0 1 1 0 2,000", `"customer-7" jobs 0 0 1 waiting, ready in`)
	link := regexp.MustCompile(`href="(record\?[^"]*)"`).FindStringSubmatch(reader.get(page))
	reader.expect(html.UnescapeString(link[1]), "first job")

	viewer.expect(page, "settings are hidden", "jobs 0 0 0 1 1 0 2,000", "not available jobs 0 0 1 waiting")
	if strings.Contains(viewer.get(page), "customer-7") {
		t.Error("the page shows the key without Read permission")
	}
}
