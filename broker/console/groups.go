package console

import (
	"context"
	"slices"

	"blumfeld/admin"
	"blumfeld/internal/clientmetrics"
	"blumfeld/internal/grouphistory"
	"blumfeld/internal/queue/queuestatus"
	"blumfeld/internal/status/survey"
	"blumfeld/security/acl"
)

// groupRow is a group with the chart of its lag during the last hour.
type groupRow struct {
	*group
	Hour    *chart
	History *grouphistory.History           // only on the page of the group; the newest event is first
	Pushed  map[string]clientmetrics.Client // only there, by member id

	QueueConfig queuestatus.Config // only there; a group of any type can have them
	Queue       *queuestatus.Queue // only there, and only for a share group with queue settings
}

func groupRows(groups []*group) []*groupRow {
	rows := make([]*groupRow, len(groups))
	for i, g := range groups {
		rows[i] = &groupRow{group: g}
	}
	return rows
}

type groupsPage struct {
	Groups []*groupRow
	More   int // how many groups the page does not list
}

// readGroups is the page with all groups.
func readGroups(ctx context.Context, v *visit) (any, error) {
	v.title = "Groups"
	if _, err := v.admin.Metadata(ctx, []string{}); err != nil {
		return nil, err
	}
	all := v.admin.ListGroups(ctx)
	groups := all[:min(len(all), maxRows)]
	v.admin.AddMembers(ctx, groups)
	v.admin.AddCommits(ctx, groups)
	if err := v.addLag(ctx, groups); err != nil {
		return nil, err
	}
	page := &groupsPage{groupRows(groups), len(all) - len(groups)}
	v.addPastLag(ctx, mostBehind(page.Groups, maxSmallCharts))
	return page, nil
}

// readGroup is the page of one group.
func readGroup(ctx context.Context, v *visit) (any, error) {
	g, err := v.admin.Group(ctx, v.form.Get("name"))
	if err != nil {
		return nil, err
	}
	v.title = g.Name
	if err := v.addLag(ctx, []*group{g}); err != nil {
		return nil, err
	}
	page := &groupRow{group: g, Pushed: clientmetrics.OfMembers(ctx, v.admin, g)}
	if page.History, page.QueueConfig, err = survey.GroupHistory(ctx, v.admin, g); err != nil {
		v.notes = append(v.notes, "The coordinator did not return this group's history and queue settings.")
	} else if page.History != nil {
		slices.Reverse(page.History.Events)
	}
	v.addQueue(ctx, page)
	v.addPastLag(ctx, []*groupRow{page})
	return page, nil
}

func (v *visit) addQueue(ctx context.Context, page *groupRow) {
	var gaps []error
	page.Queue, gaps = survey.Queue(ctx, v.admin, page.group, page.QueueConfig)
	for _, gap := range gaps {
		v.note("%s", sentence(gap))
	}
}

// addLag completes groups that have their members and commits. Members can read topics that the visitor may not ask about.
func (v *visit) addLag(ctx context.Context, groups []*group) error {
	for _, g := range groups {
		g.AddAssigned()
		g.Commits = slices.DeleteFunc(g.Commits, func(c *admin.Commit) bool { return c.Offset < 0 && !v.May(acl.Describe, acl.Topic(c.Topic)) })
	}
	return v.admin.AddEnds(ctx, groups)
}
