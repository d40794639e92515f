//go:build synctests && long

package commands

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/wait"
)

// Idle logs drop their memory while people watch them. No view and no periodic job loads them again.
func TestViewsLetLogsSleep(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		c.run("topic", "create", "orders", "--partitions", "4").want(0)
		c.run("topic", "create", "prices", "--partitions", "4", "--config", "cleanup.policy=compact").want(0)
		var ofGroup []string
		if len(c.brokers) == 1 { // an hour of three nodes takes too long
			ofGroup = []string{"/console/group?name=billing", "group describe billing"}
			c.runAs(pipes("first\n"), "produce", "orders", "--partition", "3").want(0)
			c.run("consume", "orders", "--group", "billing", "--from", "earliest", "--count", "1").want(0)
			wait.Pass(70 * time.Minute) // the chart of a group has to read its commits of the last hour
		}
		writer := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.TransactionalID("writer"))
		c.nodes.Check(writer.BeginTransaction())
		// The charts begin an hour ago: after these logs, inside them, and before them.
		for partition, minutes := range [][]time.Duration{{200}, {200, 30, 10}, {20, 0}} {
			for _, age := range minutes {
				for _, topic := range []string{"orders", "prices"} {
					r := &kgo.Record{Topic: topic, Partition: int32(partition), Key: []byte("k"), Timestamp: time.Now().Add(-age * time.Minute)}
					c.nodes.Check(writer.ProduceSync(t.Context(), r).FirstErr())
				}
			}
		}
		c.nodes.Check(writer.EndTransaction(t.Context(), kgo.TryCommit))
		c.client(kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())) // it waits for records

		views := []string{
			"/metrics", "/readyz", "/console/", "/console/topics", "/console/partitions?name=orders", "/console/readers?name=orders",
			"/console/configuration?name=prices", "/console/groups", "/console/brokers", "/console/schemas",
			"cluster status", "cluster controllers", "cluster dirs", "cluster transactions", "cluster strays",
			"topic list", "topic describe orders", "group list", "doctor",
		}
		views = append(views, ofGroup...)
		look := func(view string) {
			if view[0] == '/' {
				c.page(c.brokers[0], view)
			} else {
				c.run(strings.Fields(view)...).want(0)
			}
		}
		wantAsleep := func(after string) {
			for _, broker := range c.brokers {
				if n := regexp.MustCompile(`\nblumfeld_loaded_logs (\d+)`).FindStringSubmatch(c.page(broker, "/metrics"))[1]; n != "0" {
					t.Fatalf("after %s, %s has loaded %s logs", after, broker, n)
				}
			}
		}
		if strings.Contains(c.page(c.brokers[0], "/metrics"), "\nblumfeld_loaded_logs 0") {
			t.Fatal("the metric does not count the logs in use")
		}
		for range 4 {
			wait.Pass(45 * time.Second)
			for _, view := range views {
				look(view)
			}
		}
		wantAsleep("three minutes of views")
		for _, view := range views {
			wait.Pass(3 * time.Second)
			wantAsleep("the periodic jobs")
			look(view)
			wantAsleep(view)
		}
	}, "log.retention.check.interval.ms=50000", "producer.id.expiration.check.interval.ms=50000", "offsets.retention.check.interval.ms=50000",
		"log.flush.scheduler.interval.ms=50000")
}

func (c *target) page(broker, path string) string {
	c.t.Helper()
	request, err := http.NewRequestWithContext(c.t.Context(), "GET", "http://"+broker+path, nil)
	c.nodes.Check(err)
	request.SetBasicAuth("user", consolePassword)
	response, err := (&http.Transport{DialContext: c.dial, DisableKeepAlives: true}).RoundTrip(request)
	c.nodes.Check(err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if c.nodes.Check(err); response.StatusCode != http.StatusOK {
		c.t.Fatalf("%s: %s\n%s", path, response.Status, page)
	}
	return string(page)
}
