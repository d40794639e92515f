package console

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"blumfeld/admin"
	"blumfeld/internal/audit"
	"blumfeld/internal/audit/collect"
)

// eventsPerPage is small, because the page contains the details of every event.
const eventsPerPage = 50

type auditPage struct {
	collect.Page
	Filter url.Values // the filter fields that are not empty, as the user has written them
	Error  string
	Newest string // the address of the first page, or "" if this is the first page
	Older  string // the address of the next page, or "" if this is the last page
}

// Results returns the choices of the result filter.
func (*auditPage) Results() []audit.Result { return audit.Results() }

// readAudit lists the audit events of all nodes, newest first. Besides the filters, it has the parameter `older`, the
// time of the last event on the previous page.
func readAudit(ctx context.Context, v *visit) (any, error) {
	v.title = "Audit log"
	page := &auditPage{Filter: make(url.Values)}
	for _, name := range []string{
		"principal", "address", "action", "type", "resource", "result", "since", "before", "changes",
	} {
		if value := strings.TrimSpace(v.form.Get(name)); value != "" {
			page.Filter.Set(name, value)
		}
	}
	older := v.form.Get("older")
	query, err := auditQuery(page.Filter, older, v.now)
	if err != nil {
		page.Error = sentence(err)
		return page, nil
	}
	if page.Page, err = collect.Events(ctx, v.admin, query); err != nil {
		return nil, err
	}

	if older != "" {
		page.Newest = "audit?" + page.Filter.Encode()
	}
	if page.More && len(page.Events) > 0 {
		next := maps.Clone(page.Filter)
		next.Set("older", page.Events[len(page.Events)-1].Time.UTC().Format(time.RFC3339Nano))
		page.Older = "audit?" + next.Encode()
	}
	return page, nil
}

func auditQuery(filter url.Values, older string, now time.Time) (q audit.Query, err error) {
	q = audit.Query{
		Principal:    filter.Get("principal"),
		Address:      filter.Get("address"),
		Action:       filter.Get("action"),
		ResourceType: filter.Get("type"),
		Resource:     filter.Get("resource"),
		Result:       audit.Result(filter.Get("result")),
		ChangesOnly:  filter.Has("changes"),
		Limit:        eventsPerPage,
	}
	if q.Result != "" && !slices.Contains(audit.Results(), q.Result) {
		return q, invalidField("Unknown result %.40q.", q.Result)
	}
	if q.Since, err = parseTime(filter.Get("since"), now); err != nil {
		return q, err
	}
	before := filter.Get("before")
	if older != "" { // the previous page has applied the filter, so this is the earlier time
		before = older
	}
	q.Before, err = parseTime(before, now)
	return q, err
}

// parseTime parses a time, or a duration before now. An empty field gives the zero time.
func parseTime(field string, now time.Time) (time.Time, error) {
	point, err := admin.ParsePoint(field, now)
	if err != nil || point.IsOffset {
		return time.Time{}, invalidField("%.40q is not a time. Use a duration such as 15m or 7d, "+
			"or a time such as 14:02 or 2026-01-31 14:02.", field)
	}
	return point.Time, nil
}
