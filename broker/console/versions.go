package console

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"blumfeld/schema/registry"
)

// maxLines is how many lines of a difference a page shows.
const maxLines = 3000

type versionPage struct {
	*subject
	versionRow
	Schema     string
	Contract   string   // the metadata and the rules
	Problem    string   // why the schema cannot be parsed
	Warnings   []string // parts of the schema that have no effect
	Uses       []registry.Reference
	UsedBy     []registry.Entry
	MoreUsedBy int
}

// readVersion is the page of one version. Its parameters are `name` and `version`.
func readVersion(ctx context.Context, v *visit) (any, error) {
	s, err := v.subject(ctx)
	if err != nil {
		return nil, err
	}
	e, err := s.version(v.form.Get("version"))
	if err != nil {
		return nil, err
	}
	v.title = fmt.Sprintf("%s, version %d", s.Name, e.Version)
	page := &versionPage{subject: s, versionRow: e, Schema: strings.Join(s.all.lines(e.Entry), "\n"), Contract: strings.Join(contractLines(e.Entry), "\n")}
	if parsed, err := s.all.Parsed(e.Entry); err != nil {
		page.Problem = err.Error()
	} else {
		page.Warnings = parsed.Warnings()
	}
	for _, r := range e.References[:min(len(e.References), registry.MaxReferences)] {
		r.Subject = registry.Qualify(registry.ContextOf(s.Name), r.Subject)
		page.Uses = append(page.Uses, r)
	}
	users := s.all.visible(s.all.ReferencedBy(s.Name, e.Version, registry.Live))
	page.UsedBy, page.MoreUsedBy = users[:min(len(users), maxRows)], max(len(users)-maxRows, 0)
	return page, nil
}

// version returns the version whose number is in a form field.
func (s *subject) version(field string) (versionRow, error) {
	n, err := strconv.Atoi(strings.TrimSpace(field))
	i := slices.IndexFunc(s.versions, func(e registry.Entry) bool { return e.Version == n })
	if err != nil || i < 0 {
		return versionRow{}, problem{http.StatusNotFound, fmt.Sprintf("Subject %.255q has no version %.20q.", s.Name, field)}
	}
	return s.row(i), nil
}

// lines returns a schema in one layout, however it is stored.
func (s *schemas) lines(e registry.Entry) []string {
	if e.Type == "PROTOBUF" {
		if parsed, err := s.Parsed(e); err == nil {
			return prettyLines(parsed.Text())
		}
	}
	return prettyLines(e.Text)
}

// contractLines returns the metadata and the rules of a version as JSON, or nil if it has none.
func contractLines(e registry.Entry) []string {
	if e.Metadata == nil && e.RuleSet == nil {
		return nil
	}
	return prettyLines(string(jsonContent(struct {
		Metadata *registry.Metadata `json:"metadata,omitempty"`
		RuleSet  *registry.RuleSet  `json:"ruleSet,omitempty"`
	}{e.Metadata, e.RuleSet}).shown))
}

type differencePage struct {
	*subject
	From, To       versionRow
	Lines          []line
	Added, Removed int
	More           int // how many lines the page lacks
}

// readDifference compares the versions `from` and `to` of a subject.
func readDifference(ctx context.Context, v *visit) (any, error) {
	s, err := v.subject(ctx)
	if err != nil {
		return nil, err
	}
	page := &differencePage{subject: s}
	if page.From, err = s.version(v.form.Get("from")); err != nil {
		return nil, err
	}
	if page.To, err = s.version(v.form.Get("to")); err != nil {
		return nil, err
	}
	v.title = fmt.Sprintf("%s, from version %d to %d", s.Name, page.From.Version, page.To.Version)
	whole := func(e registry.Entry) (lines []string) {
		for _, r := range e.References {
			lines = append(lines, fmt.Sprintf("reference %q: subject %q, version %d", r.Name, r.Subject, r.Version))
		}
		return slices.Concat(lines, s.all.lines(e), contractLines(e))
	}
	lines := nearChanges(difference(whole(page.From.Entry), whole(page.To.Entry)))
	for _, l := range lines {
		if l.Added {
			page.Added++
		} else if l.Removed {
			page.Removed++
		}
	}
	page.Lines, page.More = lines[:min(len(lines), maxLines)], max(len(lines)-maxLines, 0)
	return page, nil
}

// formatName returns the name of a schemaType.
func formatName(schemaType string) string {
	if schemaType == "JSON" {
		return "JSON Schema"
	}
	return camel(schemaType)
}
