package console

import (
	"context"

	"blumfeld/admin"
)

type deleteOffsetsPage struct {
	Group   *group
	Topic   string
	Commits []*admin.Commit
	More    int // how many commits the page does not list
	Error   string
}

// readDeleteOffsets lets the user choose a topic of a group, and shows the offsets that deleteOffsets would delete.
func readDeleteOffsets(ctx context.Context, v *visit) (any, error) {
	g, err := v.admin.Group(ctx, v.form.Get("name"))
	if err != nil {
		return nil, err
	}
	v.title = "Delete offsets of " + g.Name
	page := &deleteOffsetsPage{Group: g, Topic: v.form.Get("topic")}
	if page.Topic != "" {
		all, err := g.PlanDeleteOffsets(page.Topic)
		if err != nil {
			page.Error = sentence(err)
		}
		page.Commits, page.More = all[:min(len(all), maxRows)], max(len(all)-maxRows, 0)
	}
	return page, nil
}

// deleteOffsets deletes the offsets of a group in one topic.
func deleteOffsets(ctx context.Context, v *visit) (any, error) {
	g, err := v.admin.Group(ctx, v.form.Get("name"))
	if err != nil {
		return nil, err
	}
	next := redirect("group", g.Name)
	if len(g.Topics()) == 1 && !g.IsActive() { // the group can end with its last offset
		next = redirectTo("groups")
	}
	return next, v.admin.DeleteOffsets(ctx, g, v.form.Get("topic"))
}
