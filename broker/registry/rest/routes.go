package rest

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"blumfeld/schema/registry"
)

// route is not a pattern of http.ServeMux, which answers unknown routes with plain text, and redirects subjects such as "..".
type route struct {
	method string
	path   []string // "*" matches any segment
	serve  func(*call) (any, error)
	action string // in the audit log; empty if the route changes nothing
}

const (
	actionSetMode       = "set-mode"
	actionDeleteContext = "delete-context"
)

func routes() []route {
	var all []route
	addChange := func(action, method, path string, serve func(*call) (any, error)) {
		all = append(all, route{method, strings.Fields(strings.ReplaceAll(path, "/", " ")), serve, action})
	}
	add := func(method, path string, serve func(*call) (any, error)) { addChange("", method, path, serve) }
	add("GET", "/schemas/ids/*", (*call).schemaByID)
	add("GET", "/schemas/ids/*/schema", (*call).textByID)
	add("GET", "/schemas/ids/*/subjects", (*call).subjectsByID)
	add("GET", "/schemas/ids/*/versions", (*call).versionsByID)
	add("GET", "/schemas/guids/*", (*call).schemaByGUID)
	add("GET", "/schemas/guids/*/ids", (*call).idsByGUID)
	add("GET", "/schemas/types", constant(`["JSON","PROTOBUF","AVRO"]`))
	add("GET", "/schemas", (*call).listSchemas)
	add("GET", "/subjects", (*call).listSubjects)
	add("POST", "/subjects/*", (*call).lookup)
	addChange("delete", "DELETE", "/subjects/*", (*call).deleteSubject)
	add("GET", "/subjects/*/metadata", (*call).withMetadata)
	add("GET", "/subjects/*/versions", (*call).listVersions)
	addChange("register", "POST", "/subjects/*/versions", (*call).register)
	add("GET", "/subjects/*/versions/*", (*call).getVersion)
	addChange("delete-version", "DELETE", "/subjects/*/versions/*", (*call).deleteVersion)
	add("GET", "/subjects/*/versions/*/schema", (*call).getText)
	add("GET", "/subjects/*/versions/*/referencedby", (*call).referencedBy)
	add("POST", "/compatibility/subjects/*/versions", (*call).test)
	add("POST", "/compatibility/subjects/*/versions/*", (*call).test)
	for _, subject := range []string{"", "/*"} {
		add("GET", "/config"+subject, (*call).getConfig)
		addChange("alter-configs", "PUT", "/config"+subject, (*call).setConfig)
		addChange("delete-configs", "DELETE", "/config"+subject, (*call).deleteConfig)
		add("GET", "/mode"+subject, (*call).getMode)
		addChange(actionSetMode, "PUT", "/mode"+subject, (*call).setMode)
		addChange("delete-mode", "DELETE", "/mode"+subject, (*call).deleteMode)
	}
	add("GET", "/contexts", (*call).listContexts)
	addChange(actionDeleteContext, "DELETE", "/contexts/*", (*call).deleteContext)
	// Serializers ask which subject belongs to their topic. With no association, they use the topic's name.
	add("GET", "/associations/resources/*", constant("[]"))
	add("GET", "/associations/resources/*/*", constant("[]"))
	add("GET", "/associations/subjects/*", constant("[]"))
	add("GET", "/", constant("{}"))
	add("POST", "/", constant("{}"))
	return all
}

func constant(body plain) func(*call) (any, error) {
	return func(*call) (any, error) { return body, nil }
}

// Owns says whether a path belongs to the registry. The Handler also answers "/", but that path may belong to others.
func Owns(path string) bool {
	first, _, _ := strings.Cut(strings.TrimLeft(path, "/"), "/")
	switch first {
	case "schemas", "subjects", "compatibility", "config", "mode", "contexts", "associations":
		return true
	}
	return false
}

func (c *call) serve(w http.ResponseWriter) (any, error) {
	path := strings.FieldsFunc(c.r.URL.EscapedPath(), func(r rune) bool { return r == '/' })
	for i, segment := range path {
		path[i], _ = url.PathUnescape(segment) // EscapedPath is always valid
	}
	if len(path) > 2 && path[0] == "contexts" {
		c.context, path = contextName(path[1]), path[2:]
	}
	var allowed []string
	for _, r := range c.routes {
		if !slices.EqualFunc(r.path, path, func(pattern, segment string) bool { return pattern == "*" || pattern == segment }) {
			continue
		}
		if r.method != c.r.Method && (r.method != "GET" || c.r.Method != "HEAD") {
			allowed = append(allowed, r.method)
			continue
		}
		for i, pattern := range r.path {
			if pattern == "*" {
				c.args = append(c.args, path[i])
			}
		}
		c.action = r.action
		if err := c.readBody(w); err != nil {
			return nil, err
		}
		if err := c.checkQuery(); err != nil {
			return nil, err
		}
		return r.serve(c)
	}
	if len(allowed) == 0 {
		return nil, registry.Errorf(http.StatusNotFound, "HTTP 404 Not Found")
	}
	w.Header().Set("Allow", strings.Join(allowed, ", "))
	return nil, registry.Errorf(http.StatusMethodNotAllowed, "HTTP 405 Method Not Allowed")
}

// contextName accepts "test", ".test" and ":.test:".
func contextName(text string) string {
	return registry.ContextOf(":." + strings.TrimPrefix(strings.TrimPrefix(text, ":"), "."))
}
