package console

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf8"

	"blumfeld/schema/registry"
)

// registerPage has the fields of the form, as the user has written them.
type registerPage struct {
	Name, Type, Schema, References string
	Normalize                      bool

	Error string
	Check *compatibility // nil unless the user asked for a check
}

// compatibility is the result of a compatibility check.
type compatibility struct {
	Compatible bool     `json:"is_compatible"`
	Reasons    []string `json:"messages"`
	NewSubject bool     `json:"-"` // there was no version to compare with
}

// Types returns the schema types of the registry.
func (*registerPage) Types() []string { return []string{"AVRO", "PROTOBUF", "JSON"} }

// readRegister is the form for a new schema. For an existing subject, it starts with the latest version.
func readRegister(ctx context.Context, v *visit) (any, error) {
	v.title = "Register a schema"
	page := &registerPage{Name: v.form.Get("name")}
	all, err := v.schemas(ctx)
	if err != nil {
		return nil, err
	}
	latest, found := all.latest(page.Name)
	if !found {
		return page, nil
	}
	page.Type = latest.Type
	page.Schema = strings.Join(all.lines(latest), "\n")
	for _, r := range latest.References {
		page.References += fmt.Sprintf("%s=%s@%d\n", r.Name, r.Subject, r.Version)
	}
	return page, nil
}

// latest returns the latest version of a subject, if the visitor may see it.
func (s *schemas) latest(name string) (e registry.Entry, found bool) {
	name = registry.Qualify(registry.DefaultContext, name)
	target := s.Unalias(name)
	if !s.shows(name) || !s.shows(target) {
		return registry.Entry{}, false
	}
	e, err := s.Version(target, registry.Latest, registry.Live)
	return e, err == nil
}

// registerSchema registers a schema and shows its version, or only checks its compatibility. After an error, the form
// appears again.
func registerSchema(ctx context.Context, v *visit) (any, error) {
	v.title = "Register a schema"
	page := &registerPage{
		Name:       strings.TrimSpace(v.form.Get("name")),
		Type:       v.form.Get("type"),
		Schema:     strings.ReplaceAll(v.form.Get("schema"), "\r\n", "\n"), // browsers submit line breaks as CRLF
		References: v.form.Get("references"),
		Normalize:  v.form.Has("normalize"),
	}
	content, err := page.content()
	if err != nil {
		return page.failed(err), nil
	}
	path := fmt.Sprintf("/subjects/%s/versions?normalize=%t", url.PathEscape(page.Name), page.Normalize)

	if v.form.Has("check") {
		var result compatibility
		err := v.callRegistry(ctx, http.MethodPost, "/compatibility"+path+"&verbose=true", content, &result)
		if err != nil {
			return page.failed(err), nil
		}
		all, err := v.schemas(ctx)
		if err != nil {
			return page.failed(err), nil
		}
		_, exists := all.latest(page.Name)
		result.NewSubject = !exists
		page.Check = &result
		return page, nil
	}

	var added struct {
		Subject string // differs from page.Name if that is an alias
		Version int
	}
	if err := v.callRegistry(ctx, http.MethodPost, path, content, &added); err != nil {
		return page.failed(err), nil
	}
	return redirectTo(versionAddress(added.Subject, added.Version)), nil
}

func (p *registerPage) failed(err error) *registerPage {
	p.Error = sentence(err)
	return p
}

// content returns the body of the registry request.
func (p *registerPage) content() (registry.Content, error) {
	content := registry.Content{Type: p.Type, Text: p.Schema}
	switch {
	case p.Name == "":
		return content, invalidField("Enter a subject.")
	case strings.TrimSpace(p.Schema) == "":
		return content, invalidField("Enter a schema.")
	case !utf8.ValidString(p.Schema) || !utf8.ValidString(p.References): // JSON encoding would replace the bytes
		return content, invalidField("The form data is not valid UTF-8.")
	}
	for line := range strings.Lines(p.References) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		reference, err := parseReference(line)
		if err != nil {
			return content, err
		}
		content.References = append(content.References, reference)
	}
	return content, nil
}

// parseReference parses NAME=SUBJECT[@VERSION], as `blumfeld schema register --reference` does.
func parseReference(line string) (registry.Reference, error) {
	name, subject, _ := strings.Cut(line, "=")
	name, subject = strings.TrimSpace(name), strings.TrimSpace(subject)
	r := registry.Reference{Name: name, Subject: subject, Version: registry.Latest}
	if r.Name == "" || r.Subject == "" {
		return r, invalidField("Invalid reference %.255q: expected NAME=SUBJECT or NAME=SUBJECT@VERSION.", line)
	}
	at := strings.LastIndexByte(r.Subject, '@')
	if version, err := strconv.Atoi(r.Subject[at+1:]); at > 0 && err == nil {
		r.Subject, r.Version = r.Subject[:at], version
		return r, nil
	}
	r.Subject = strings.TrimSuffix(r.Subject, "@latest")
	return r, nil
}
