//go:build synctests && long

package commands

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"blumfeld/cli/call"
	"blumfeld/integration/wait"
)

func asOldClient(id string, more ...kgo.Opt) []kgo.Opt {
	return append(more, kgo.ClientID(id), kgo.MaxVersions(kversion.V0_10_1()), kgo.DisableIdempotentWrite())
}

func TestDoctorListsLegacyClients(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		topic := c.recordsTopic("orders", 1)
		c.writeWith(c.writer(topic, asOldClient("billing")...), valuesIn(0, "a b")...)
		c.polling("shipping", topic, asOldClient("shipping")...)
		c.polling("current", topic)
		wait.Pass(time.Second)

		c.diagnoses("legacy_client legacy_client")
		c.run("doctor").want(0, `"billing".* sent Produce v2\.`, `"shipping".* sent Fetch v3\.`)
	})
}

func TestDoctorReportsDisconnectedClients(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		topic := c.recordsTopic("orders", 1)
		old := c.writer(topic, asOldClient("billing")...)
		old.Produce(t.Context(), kgo.StringRecord("v"), nil)
		wait.Pass(30 * time.Second)
		c.diagnoses("!disconnected_client")
		c.run("doctor").want(call.Unwell, `"billing".*Produce v2 is not served, because blumfeld.legacy.clients.enable is false`)

		old.Close()
		wait.Pass(30 * time.Second)
		c.writeWith(c.writer(topic, kgo.ClientID("billing")), valuesIn(0, "upgraded")...)
		c.diagnoses("disconnected_client")
	}, "blumfeld.legacy.clients.enable=false")
}

func TestDoctorHidesFailedHandshakesFromOtherUsers(t *testing.T) {
	eachGuarded(t, func(t *testing.T, g guarded) {
		g.runAs(pipes("apples\n"), "user", "create", "alice").want(0)
		alice := []string{"--command-config", g.login("alice", "apples")}
		if g.client(kgo.SeedBrokers("10.0.0.1:9094")).Ping(t.Context()) == nil {
			t.Fatal("a client without TLS was admitted")
		}

		if out := g.run("doctor").want(0).out; !strings.Contains(out, "requires TLS") {
			t.Errorf("the administrator sees: %s", out)
		}
		g.diagnoses("", alice...)
	})
}

func TestSchemaValidationAppliesToOldProducers(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		topic := c.recordsTopic("orders", 1, "confluent.value.schema.validation=true")
		ctx, cancel := context.WithTimeout(t.Context(), wait.Limit)
		defer cancel()
		err := c.writer(topic, asOldClient("billing")...).ProduceSync(ctx, kgo.StringRecord("no schema")).FirstErr()
		if !errors.Is(err, kerr.InvalidRecord) {
			t.Errorf("a record without a schema: %v", err)
		}
	})
}
