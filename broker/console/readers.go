package console

import (
	"cmp"
	"context"
	"slices"
)

// The groups with the largest lag have charts: up to maxLargeCharts on the page of a topic, up to maxSmallCharts in the table of all groups.
const (
	maxLargeCharts = 4
	maxSmallCharts = 20
)

type readersPage struct {
	topicPage
	Groups []*groupRow
	Behind []*groupRow // the groups with the largest lag; they have charts
}

// readReaders is the page with the groups that read a topic.
func readReaders(ctx context.Context, v *visit) (any, error) {
	t, err := v.topic(ctx, v.form.Get("name"))
	if err != nil {
		return nil, err
	}
	v.title = t.Name + ", groups"
	page := &readersPage{topicPage: topicPage{t, "readers"}, Groups: groupRows(v.admin.Readers(ctx, t))}
	page.Behind = mostBehind(page.Groups, maxLargeCharts)
	v.addPastLag(ctx, page.Behind)
	return page, nil
}

// mostBehind returns the n groups with the largest lag, the largest first.
func mostBehind(groups []*groupRow, n int) []*groupRow {
	sorted := slices.Clone(groups)
	slices.SortStableFunc(sorted, func(a, b *groupRow) int { return cmp.Compare(b.TotalLag(), a.TotalLag()) })
	return sorted[:min(len(sorted), n)]
}
