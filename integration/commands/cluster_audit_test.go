//go:build synctests && long

package commands

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/cli/call"
	"blumfeld/internal/audit"
)

func TestAudit(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		c.cluster("audit").want(0, `No audit events found`)
		c.cluster("audit --json").want(0, `^\[\]$`)

		c.run("topic", "create", "orders", "--partitions", "2").want(0)
		c.runAs(pipes("private-record\n"), "produce", "orders").want(0)
		c.run("consume", "orders", "--group", "billing", "--from", "earliest", "-n", "1").want(0)
		c.run("group", "reset", "billing", "--to", "earliest", "--yes").want(0)
		c.runAs(pipes(`"int"`), "schema", "register", "orders-value", "-", "--format", "avro").want(0)
		c.run("topic", "delete", "orders", "--yes").want(0)
		if _, err := kadm.NewClient(c.client()).DeleteTopics(t.Context(), "bad\x1b[2Jname"); err != nil {
			t.Fatal(err)
		}

		var changes []audit.Event
		c.cluster("audit --changes --json").decode(&changes)
		var got string
		for _, e := range changes {
			got += fmt.Sprintf("%s %s %s %s %s; ", e.Principal, e.Address, e.Via, e.Action, e.Resource)
		}
		const user = "User:ANONYMOUS 10.0.0.100 "
		want := user + "kafka create orders; " + user + "kafka alter-offsets billing; " +
			user + "http register orders-value; " + user + "kafka delete orders; "
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}

		c.cluster("audit --result failed --action delete").want(0, `bad\\x1b\[2Jname +failed`)
		c.cluster("audit --changes --limit 1").want(0, `delete +topic +orders +success`, `There are older events`)
		c.cluster("audit --type group --since 1h").want(0, `alter-offsets +group +billing +success +offsets=\d:0.* topic=orders`)
		c.cluster("audit --before 1h").want(0, `No audit events found`)
		c.cluster("audit --since 12").want(call.Usage, `"12" is not a time`)
		c.cluster("audit --result ok").want(call.Usage, `success, ?unknown`)
	})
}

func TestAuditNamesAMissingNodeAndSurvivesRestarts(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		const perNode = audit.MaxLimit / 2 // so that all events need two pages
		for node := range 3 {
			in := kmsg.NewPtrAlterClientQuotasRequest()
			for i := range perNode {
				in.Entries = append(in.Entries, kmsg.AlterClientQuotasRequestEntry{
					Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new(fmt.Sprint(node, "-", i))}},
					Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1}},
				})
			}
			if _, err := in.RequestWith(t.Context(), c.nodes.Broker(node)); err != nil {
				t.Fatal(err)
			}
		}

		c.nodes.Kill(2)
		c.cluster("audit --resource user=0-7").want(call.Failed, `quota +user=0-7 +success`, `missing events from node 3`)

		c.nodes.Start(2)
		var events []audit.Event
		c.until([]string{"cluster", "audit", "--limit", "0", "--json"}).decode(&events)
		distinct := make(map[string]bool)
		for _, e := range events {
			distinct[e.Resource] = true
		}
		if len(events) != 3*perNode || len(distinct) != len(events) {
			t.Errorf("got %d events for %d quotas, want %d", len(events), len(distinct), 3*perNode)
		}
	})
}

func TestUnwritableAuditLogIsAProblem(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		c.until([]string{"cluster", "status"})
		disk, dir := c.nodes.Dir(0)
		obstacle, err := disk.Create(dir + "/audit") // a file in place of the directory
		c.nodes.Check(err)
		c.nodes.Check(obstacle.Close())
		c.run("topic", "create", "orders").want(0)

		c.cluster("status").want(call.Unwell, `cannot write the audit log.*broker 1`, `audit.*Free disk space`)
		c.cluster("status --json").want(call.Unwell, `"kind":"audit_failing"`)
		if metrics := c.scrapeAll(); !strings.Contains(metrics, `blumfeld_cluster_problems{kind="audit_failing"} 1`) {
			t.Error("the metrics lack the problem")
		}
		if r := c.cluster("audit").want(call.Failed, `incomplete`); strings.Contains(r.err, "No audit events found") {
			t.Errorf("an incomplete result claims that there are no events:\n%s", r.err)
		}

		c.nodes.Check(disk.Remove(dir + "/audit"))
		c.until([]string{"cluster", "status"})
		c.cluster("audit").want(0, `create +topic +orders`)
	})
}
