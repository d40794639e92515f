//go:build synctests && long

package bubble

import (
	"fmt"
	"slices"
	"testing"

	"blumfeld/admin"
	"blumfeld/internal/audit"
	"blumfeld/internal/audit/collect"
)

func (c *nodes) auditPage(q audit.Query) collect.Page {
	page, err := collect.Events(c.T.Context(), admin.New(c.Client()), q)
	c.Check(err)
	return page
}

func TestAuditLogOfAControllerOnlyNode(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newNodesWithControllers(t)
		last := len(c.node) - 1
		c.Check(c.node[last].disk.MkdirAll(dataDir)) // as etcd would
		c.StartAll()
		c.Check(setNodeConfig(t, c.clientAt(ip(last)+":9093"), 1, "max.connections", "99"))

		page := c.auditPage(audit.Query{})
		found := len(page.Events) == 1 && page.Events[0].Node == int32(last+1) && page.Events[0].Details() == "max.connections=99"
		if !found || len(page.Missing) > 0 {
			t.Errorf("got %+v", page)
		}

		c.Kill(last)
		if missing := c.auditPage(audit.Query{}).Missing; len(missing) != 1 || missing[0].Node != int32(last+1) {
			t.Errorf("got the missing nodes %v", missing)
		}
	})
}

func TestAuditLogHasJoiningNodes(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := joinedNodes(t, 3)
		var got []string
		for _, e := range slices.Backward(c.auditPage(audit.Query{Action: "join"}).Events) {
			got = append(got, fmt.Sprint(e.Resource, " ", e.Address, " ", e.Result))
		}
		if want := []string{"2 " + ip(1) + " success", "3 " + ip(2) + " success"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
