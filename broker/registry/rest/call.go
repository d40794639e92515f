package rest

import (
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"blumfeld/schema/registry"
)

// call is one request.
type call struct {
	*Handler
	r       *http.Request
	may     Access
	context string   // from the prefix /contexts/NAME
	args    []string // the segments of the path that the route leaves open
	query   url.Values
	body    []byte

	// For the audit log.
	action     string // of the route
	changed    bool   // the last decision had records
	registered registry.Entry
}

func (c *call) readBody(w http.ResponseWriter) (err error) {
	if c.r.Method != "POST" && c.r.Method != "PUT" {
		return nil
	}
	// The types that a form in a web page can send are not among these.
	switch t, _, _ := mime.ParseMediaType(c.r.Header.Get("Content-Type")); t {
	case ContentType, "application/vnd.schemaregistry+json", "application/json", "application/octet-stream":
	default:
		if c.r.Header.Get("Content-Type") != "" || c.r.Header.Get("Origin") != "" {
			return registry.Errorf(http.StatusUnsupportedMediaType, "HTTP 415 Unsupported Media Type: send the header Content-Type: %s", ContentType)
		}
	}
	c.body, err = io.ReadAll(http.MaxBytesReader(w, c.r.Body, MaxBody))
	if _, long := errors.AsType[*http.MaxBytesError](err); long {
		return registry.Errorf(http.StatusRequestEntityTooLarge, "The request exceeds %d bytes: move parts of the schema into references", MaxBody)
	} else if err != nil {
		return registry.Errorf(http.StatusBadRequest, "Incomplete request body: %v", err)
	}
	return nil
}

func (c *call) decode(v any) error {
	if len(c.body) > maxFields {
		var text struct{ Schema json.RawMessage }
		if json.Unmarshal(c.body, &text) == nil && len(c.body)-len(text.Schema) > maxFields {
			return registry.Errorf(registry.SchemaTooLarge, "The request exceeds %d bytes, excluding the schema text: shorten its metadata, rules or references", maxFields)
		}
	}
	err := json.Unmarshal(c.body, v)
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && e.Field != "" {
		field := e.Field[strings.LastIndexByte(e.Field, '.')+1:]
		return registry.Errorf(http.StatusBadRequest, "Request field %.100q has the wrong type: expected %v", field, e.Type.Kind())
	} else if err != nil {
		return registry.Errorf(http.StatusBadRequest, "The request body is not a JSON object: %.200v", err)
	}
	return nil
}

func (c *call) flag(name string) bool { return strings.EqualFold(c.query.Get(name), "true") }

func (c *call) filter() registry.Filter {
	switch {
	case c.flag("deletedOnly"):
		return registry.OnlyDeleted
	case c.flag("deleted"):
		return registry.WithDeleted
	}
	return registry.Live
}

// checkQuery refuses what no route can do, before anything changes.
func (c *call) checkQuery() error {
	for _, name := range []string{"offset", "limit"} {
		if text := c.query.Get(name); text != "" {
			if _, err := strconv.Atoi(text); err != nil {
				return registry.Errorf(http.StatusBadRequest, "Invalid %s parameter %.40q: must be an integer", name, text)
			}
		}
	}
	if strings.EqualFold(c.query.Get("format"), "logical") {
		return registry.Errorf(registry.NotPermitted, "This registry does not support format=logical: use Avro, Protobuf or JSON Schema")
	}
	return nil
}

// page applies offset and limit; the limit 0 is none. Its result is never nil, which would be null in JSON.
func page[T any](c *call, list []T) []T {
	if offset, err := strconv.Atoi(c.query.Get("offset")); err == nil && offset > 0 {
		list = list[min(offset, len(list)):]
	}
	if limit, err := strconv.Atoi(c.query.Get("limit")); err == nil && limit > 0 {
		list = list[:min(limit, len(list))]
	}
	if list == nil {
		return []T{}
	}
	return list
}

// named returns the subject in the path, or the scope if there is none.
func (c *call) named() string {
	if len(c.args) == 0 {
		return registry.Qualify(c.context, "")
	}
	return registry.Qualify(c.context, c.args[0])
}

func (c *call) version() (int, error) {
	text := strings.TrimSpace(c.args[1])
	if strings.EqualFold(text, "latest") {
		return registry.Latest, nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 1 && n != registry.Latest {
		return 0, registry.Errorf(registry.InvalidVersion, `The specified version %.40q is not a valid version id: use a number from 1 to 2^31-1, or "latest"`, text)
	}
	return int(n), nil
}

func (c *call) need(action Action, subject string) error {
	if c.may(action, subject) {
		return nil
	}
	if subject == "" {
		return registry.Errorf(registry.Forbidden, "User is denied operation on the registry settings: ask an administrator for permission")
	}
	return registry.Errorf(registry.Forbidden, "User is denied operation %s on subject %.300q: ask an administrator for permission",
		[]string{"Read", "Write", "Delete", "Configure"}[action], subject)
}

func (c *call) current() (*registry.State, error) { return c.backend.State(c.r.Context(), true) }

// open returns the current State and the subject in the path. For an alias, the caller needs the right on both subjects.
func (c *call) open(action Action) (*registry.State, string, error) {
	if err := c.need(action, c.named()); err != nil {
		return nil, "", err
	}
	s, err := c.current()
	if err != nil {
		return nil, "", err
	}
	subject := s.Unalias(c.named())
	if subject != c.named() {
		err = c.need(action, subject)
	}
	return s, subject, err
}

// slowly runs work that parses schemas.
func (c *call) slowly(work func() (any, error)) (any, error) {
	select {
	case c.parsing <- struct{}{}:
		defer func() { <-c.parsing }()
		return work()
	case <-time.After(maxWaiting):
		return nil, registry.Errorf(registry.TimedOut, "The broker is busy with other schemas: try again")
	case <-c.r.Context().Done():
		return nil, c.r.Context().Err()
	}
}

// stopAfter returns a function that fails when the time is over or the client has gone. Clients would retry an error of the server.
func (c *call) stopAfter(limit time.Duration) func() error {
	start := time.Now()
	return func() error {
		if time.Since(start) > limit {
			return registry.Errorf(registry.InvalidSchema, "Checking all versions took longer than %v: delete old versions, or use a non-transitive compatibility level", limit)
		}
		return c.r.Context().Err()
	}
}

// write runs a decision that needs no new id, and returns its result.
func write[T any](c *call, decide func(*registry.State) (T, registry.Change, error)) (result T, err error) {
	err = c.store(func(s *registry.State, _ registry.Floor) (change registry.Change, err error) {
		result, change, err = decide(s)
		return change, err
	})
	return result, err
}
