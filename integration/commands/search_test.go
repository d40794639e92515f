//go:build synctests && long

package commands

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/cli/call"
	"blumfeld/integration/kafkatest"
	"blumfeld/integration/wait"
)

func TestSearch(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		topic := c.recordsTopic("orders", 3) // with three nodes, each has one partition
		var records []*kgo.Record
		for i, city := range []string{"Praha", "Wien", "Praha", "Oslo", "Praha\x1b"} {
			records = append(records, &kgo.Record{
				Partition: int32(i % 3), Timestamp: time.Now().Add(time.Duration(i-5) * time.Hour),
				Key: fmt.Append(nil, "order-", i), Value: fmt.Appendf(nil, `{"city":"%s"}`, city),
			})
		}
		records[1].Value = append(records[1].Value, strings.Repeat(" ", 10_000)+"end"...) // longer than an excerpt of the search
		c.writeWith(c.writer(topic), records...)
		search := func(args ...string) result {
			return c.runAs(user{env: []string{"CONSOLE_PASSWORD=" + consolePassword}}, append([]string{"search", topic}, args...)...)
		}
		search("praha").want(0, `\APARTITION +OFFSET +TIME +KEY +VALUE\n1 +1 .*order-4 .*Praha\\x1b"\}\n2 +0 .*order-2 .*\n0 +0 .*order-0 .*\n\z`)
		search(`city = "Praha"`, "-n", "1", "--json").want(0, `\A\{.*"key":"order-2".*\}\nThere may be older`)
		search(`/order-[01]$/`, "-p", "1", "--json").want(0, `\A\{.*"value":"\{.*Wien\\"\} +end".*\}\n\z`)
		search("Praha", "--from", "90m", "--json").want(0, `\A\{.*"key":"order-4".*\}\n\z`)
		search("order", "--from", "1", "--json").want(0, `\A.*order-4.*\n.*order-3.*\n\z`)
		search("Brno").want(call.Failed, `\Ablumfeld: no record matches\n\z`)
		search("city=Praha").want(call.Failed, `no record matches\nTo compare a field, put spaces`)
		search("/(/").want(call.Failed, `invalid search`)
		search("x", "-p", "3").want(call.NotFound, `no partition 3`)
		search("x", "-n", "1001").want(call.Usage)
		c.run("search", "absent", "x").want(call.NotFound)
	})
}

func TestSearchSaysWhatItLeavesOut(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		topic := c.recordsTopic("orders", 3)
		c.writeWith(c.writer(topic), append(append(valuesIn(0, "hit"), valuesIn(1, "hit")...), valuesIn(2, "hit")...)...)
		c.nodes.Stop(0) // the first address of -b
		wait.For(t, func() error {
			return c.runAs(user{env: []string{"CONSOLE_PASSWORD=" + consolePassword}}, "search", topic, "hit").
				check(call.Unreachable, `hit\n.*hit\n.*skipped partitions`)
		})
	})
}

func TestSearchNeedsThePassword(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		topic := c.recordsTopic("secret", 1)
		c.writeWith(c.writer(topic), valuesIn(0, "hit")...)
		c.run("search", topic, "hit").want(call.Failed, `\Ablumfeld: search requires the password`, `--password-file`)
		wrong := user{env: []string{"CONSOLE_PASSWORD=guess"}}
		c.runAs(wrong, "search", topic, "hit").want(call.Failed, `\Ablumfeld: .*Wrong password`)
		file := filepath.Join(t.TempDir(), "password")
		c.run("search", topic, "hit", "--password-file", file).want(call.Failed, syscall.ENOENT.Error())
		if err := os.WriteFile(file, []byte(consolePassword+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		c.runAs(wrong, "search", topic, "hit", "--password-file", file).want(0, `hit$`)
	})
}

// A broker without a password lets in only its own machine, and only by a local name.
func TestSearchWithoutAPassword(t *testing.T) {
	t.Parallel()
	address := kafkatest.Start(t).Addr()
	c := &target{t: t, brokers: []string{address}, dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, address)
	}}
	c.runAs(pipes("hit\n"), "produce", "local").want(0)
	c.run("search", "local", "hit").want(0, `hit$`)
	c.run("search", "local", "hit", "-b", "remote:9092").want(call.Failed, `rejected the search: Without a password, the console`, `--console FILE`)
}

// httpDeaf is a connection to a broker that ends it at an HTTP request, as Apache Kafka does.
type httpDeaf struct{ net.Conn }

func (c httpDeaf) Write(p []byte) (int, error) {
	if strings.HasPrefix(string(p), "GET ") {
		return len(p), c.Close()
	}
	return c.Conn.Write(p)
}

func TestSearchOnApacheKafka(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		if dial := c.dial; c.nodes != nil {
			c.dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := dial(ctx, network, address)
				return httpDeaf{conn}, err
			}
		}
		c.run("search", c.recordsTopic("unsearchable", 1), "x").want(call.Failed, `does not support search: it is Apache Kafka`, `blumfeld consume`)
	})
}
