package console

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/admin"
	"blumfeld/security/acl"
)

const noAuthorizer = "This broker has no authorizer, so all clients have full access. " +
	"To use ACLs, start the broker with --secure, or set authorizer.class.name."

type accessPage struct {
	Query    string
	ReadOnly string // why the visitor cannot change users and ACLs, or ""
	Users    accessList[admin.User]
	ACLs     accessList[acl.Binding]
	Quotas   accessList[quotaRow]
}

// accessList is one of the tables of the page.
type accessList[T any] struct {
	Rows []T
	More int    // how many rows the page does not list
	Note string // why there is no table
}

// quotaRow is one limit.
type quotaRow struct{ Entity, Key, Value string }

// readAccess is the page with the users, ACLs and quotas whose names contain the parameter `q`.
func readAccess(ctx context.Context, v *visit) (any, error) {
	v.title = "Access"
	if _, err := v.admin.Metadata(ctx, []string{}); err != nil {
		return nil, err
	}
	page := &accessPage{Query: strings.TrimSpace(v.form.Get("q"))}
	if !v.May(acl.Alter, acl.Cluster()) {
		page.ReadOnly = v.lacks(acl.Alter, acl.Cluster())
	}
	page.Users = listAccess(v, acl.Describe, page.Query,
		func() ([]admin.User, error) { return v.admin.Users(ctx) },
		func(u admin.User) string { return "User:" + u.Name })
	page.ACLs = listAccess(v, acl.Describe, page.Query,
		func() ([]acl.Binding, error) { return v.admin.ACLs(ctx, admin.AllACLs()) },
		func(b acl.Binding) string { return b.Principal + "\n" + b.Name })
	page.Quotas = listAccess(v, acl.DescribeConfigs, page.Query,
		func() ([]quotaRow, error) { return v.quotaRows(ctx) },
		func(q quotaRow) string { return q.Entity })
	return page, nil
}

// redirectToAccess sends the browser to the access page with a filter, which can be empty.
func redirectToAccess(query string) http.Handler {
	if query == "" {
		return redirectTo("access")
	}
	return redirectTo("access?" + url.Values{"q": {query}}.Encode())
}

// listAccess reads a table that needs an operation on the cluster, and keeps the rows whose names contain the query.
func listAccess[T any](v *visit, op acl.Operation, query string, read func() ([]T, error), names func(T) string) accessList[T] {
	if !v.May(op, acl.Cluster()) {
		return accessList[T]{Note: v.lacks(op, acl.Cluster())}
	}
	rows, err := read()
	if errors.Is(err, kerr.SecurityDisabled) {
		return accessList[T]{Note: noAuthorizer}
	} else if err != nil {
		return accessList[T]{Note: sentence(err)}
	}
	query = strings.ToLower(query)
	rows = slices.DeleteFunc(rows, func(row T) bool { return !strings.Contains(strings.ToLower(names(row)), query) })
	n := min(len(rows), maxRows)
	return accessList[T]{Rows: rows[:n], More: len(rows) - n}
}

func (v *visit) quotaRows(ctx context.Context) (rows []quotaRow, err error) {
	quotas, err := v.admin.Quotas(ctx)
	for _, q := range quotas {
		for _, key := range slices.Sorted(maps.Keys(q.Values)) {
			rows = append(rows, quotaRow{q.Entity.String(), key, strconv.FormatFloat(q.Values[key], 'f', -1, 64)})
		}
	}
	return rows, err
}
