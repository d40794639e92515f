//go:build synctests && long

package commands

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/cli/call"
)

// wrap changes all later connections of a target.
func (c *target) wrap(change func(net.Conn) net.Conn) {
	dial := c.dial
	c.dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return change(conn), nil
	}
}

// fragile is a connection that breaks at an HTTP request with this beginning, while `breaks` is above 0.
type fragile struct {
	net.Conn
	request string
	breaks  *atomic.Int32
}

func (c fragile) Write(p []byte) (int, error) {
	if bytes.HasPrefix(p, []byte(c.request)) && c.breaks.Add(-1) >= 0 {
		return len(p), c.Close()
	}
	return c.Conn.Write(p)
}

func TestBrokenConnectionToRegistry(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		var subjects, ids atomic.Int32
		c.wrap(func(conn net.Conn) net.Conn {
			return fragile{fragile{conn, "GET /subjects", &subjects}, "GET /schemas", &ids}
		})
		c.run("schema", "register", "orders-value", saved(t, "order.avsc", orderSchema)).want(0)
		subjects.Store(1000)
		c.runAs(pipes(`{"city":"Oslo"}`), "produce", "orders").want(call.Unreachable, `did not respond`, `--raw`)
		subjects.Store(2)
		c.runAs(pipes(`{"city":"Brno"}`), "produce", "orders").want(0, `\ACreated .*\n\z`)
		ids.Store(1000)
		c.run("consume", "orders", "-e").want(call.Unreachable, `\Ablumfeld: cannot get the schema`)
		ids.Store(2)
		c.run("consume", "orders", "-e").want(0, `\A\{"city":"Brno"\}\n\z`)
	})
}

// featureless hides a feature by which the commands recognize Blumfeld.
type featureless struct{ net.Conn }

func (c featureless) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	copy(p, bytes.ReplaceAll(p[:n], []byte("kraft.version"), []byte("other.version")))
	return n, err
}

func TestApacheKafkaWithSeedThatIsDown(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		c.recordsTopic("_schemas", 1)
		c.wrap(func(conn net.Conn) net.Conn { return httpDeaf{featureless{conn}} })
		for _, seeds := range []string{c.brokers[0] + ",10.0.0.1:1", "10.0.0.1:1," + c.brokers[0]} {
			c.runAs(pipes("plain"), "produce", "orders", "-b", seeds).want(0, `orders-value was not looked up`)
			c.run("schema", "list", "-b", seeds).want(call.Failed, `has no schema registry`)
		}
	})
}

// imported returns the record with which a registry stores the first version of a subject.
func imported(subject string, id int, text, more string) *kgo.Record {
	return &kgo.Record{
		Key:   fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%q,"version":1,"magic":1}`, subject),
		Value: fmt.Appendf(nil, `{"subject":%q,"version":1,"id":%d,%s"schema":%q}`, subject, id, more, text),
	}
}

func TestProduceExecutesNoRules(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		rules := func(list, more string) string {
			return fmt.Sprintf(`"ruleSet":{%q:[{"name":"hide","kind":"TRANSFORM","type":"ENCRYPT",%s}]},`, list, more)
		}
		c.writeWith(c.writer(c.recordsTopic("_schemas", 1)),
			imported("fields-value", 1, `"int"`, rules("domainRules", `"mode":"WRITEREAD"`)),
			imported("whole-value", 2, `"int"`, rules("encodingRules", `"mode":"WRITEREAD"`)),
			imported("off-value", 3, `"int"`, rules("domainRules", `"mode":"WRITEREAD","disabled":true`)),
			imported("readers-value", 4, `"int"`, rules("domainRules", `"mode":"READ"`)))
		for _, topic := range []string{"fields", "whole"} {
			c.runAs(pipes("1"), "produce", topic).want(call.Failed, `has rule "hide" \(ENCRYPT\)`, `--raw`)
		}
		c.runAs(pipes("\x00\x00\x00\x00\x01\x02"), "produce", "fields").want(0) // a copy
		c.runAs(pipes("1"), "produce", "off").want(0)
		c.runAs(pipes("1"), "produce", "readers").want(0)
	})
}

func TestConsumeInContexts(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		c.writeWith(c.writer(c.recordsTopic("_schemas", 1)),
			imported("orders-key", 1, `"int"`, ""),
			imported("part", 2, `{"type":"enum","name":"Plan","symbols":["wrong"]}`, ""),
			imported(":.other:part", 2, `{"type":"enum","name":"Plan","symbols":["pro"]}`, ""),
			imported(":.other:orders-value", 1, `{"type":"record","name":"Order","fields":[{"name":"plan","type":"Plan"}]}`,
				`"references":[{"name":"Plan","subject":"part","version":1}],`))
		c.runAs(pipes("\x00\x00\x00\x00\x01\x02|\x00\x00\x00\x00\x01\x00"), "produce", "orders", "--raw", "-K", "|").want(0)
		c.run("consume", "orders", "-e", "-K", "|", "--decode").want(0, `\A1\|\{"plan":"pro"\}\n\z`)
	})
}
