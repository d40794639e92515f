package group

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/cli/call"
	"blumfeld/cli/internal/redrive"
)

// letterGroup is a share group whose dead letters a command reads. It implements redrive.Sources.
type letterGroup struct {
	*admin.Group
	call      *call.Call
	admin     *call.Admin
	letters   *redrive.Client
	compacted map[string]bool
}

func openLetterGroup(ctx context.Context, c *call.Call, a *call.Admin, name string) (*letterGroup, error) {
	g := &letterGroup{call: c, admin: a, compacted: make(map[string]bool)}
	if err := a.Read(ctx, func() (err error) { g.Group, err = a.Group(ctx, name); return err }); err != nil {
		return nil, err
	}
	if len(a.Gaps()) > 0 {
		return nil, a.Blame(fmt.Errorf("cannot determine which topics group %s consumes", name))
	}
	if g.Type != admin.ShareGroup {
		return nil, call.Errorf(call.Failed, "%s is a %s group; only share groups have dead letters", name, g.Type)
	}
	g.AddAssigned()
	kafka, err := c.Client(redrive.ProducerOptions()...)
	if err != nil {
		return nil, err
	}
	g.letters = redrive.New(kafka, c.Timeout, c.Notef)
	return g, nil
}

// property returns a group property, or "".
func (g *letterGroup) property(ctx context.Context, key string) (string, error) {
	properties, err := g.admin.Properties(ctx, admin.Resource{Type: kmsg.ConfigResourceTypeGroupConfig, Name: g.Name})
	for _, p := range properties {
		if p.Name == key && p.Value != nil {
			return *p.Value, err
		}
	}
	return "", err
}

func (g *letterGroup) Consumes(topic string, partition int32) bool {
	wanted := admin.Place{Topic: topic, Partition: partition}
	return slices.ContainsFunc(g.Commits, func(at *admin.Commit) bool { return at.Place == wanted })
}

func (g *letterGroup) Copies(ctx context.Context) bool {
	value, err := g.property(ctx, "errors.deadletterqueue.copy.record.enable")
	if err != nil {
		g.call.Notef("warning: assuming that group %s copies records, because its configuration is unknown: %v\n",
			g.Name, err)
		return true
	}
	return strings.EqualFold(strings.TrimSpace(value), "true")
}

func (g *letterGroup) Compacted(ctx context.Context, topic string) bool {
	if compacted, known := g.compacted[topic]; known {
		return compacted
	}
	settings, err := g.admin.Settings(ctx, topic)
	if err != nil {
		g.call.Notef("warning: assuming that topic %s is compacted, because its configuration is unknown: %v\n",
			topic, err)
	}
	g.compacted[topic] = err != nil || settings.HasPolicy("compact")
	return g.compacted[topic]
}
