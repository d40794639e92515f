package schemas

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/cli/call"
	"blumfeld/cli/internal/registryclient"
	"blumfeld/schema"
	"blumfeld/schema/registry"
)

const (
	schemasTopic = "_schemas"
	latest       = -1
)

// errUnusable means that the registry has answered, but with a schema that cannot be parsed.
var errUnusable = errors.New("the schema cannot be used")

// splitVersion reads SUBJECT[@VERSION].
func splitVersion(text string) (subject string, version int) {
	if at := strings.LastIndexByte(text, '@'); at > 0 {
		if n, err := strconv.Atoi(text[at+1:]); err == nil {
			return text[:at], n
		}
	}
	return strings.TrimSuffix(text, "@latest"), latest
}

// byID returns the schema with a number or a GUID.
func (r *client) byID(ctx context.Context, id schema.ID) (sr.SubjectSchema, error) {
	if id.Number == 0 {
		return r.SchemaByGUID(ctx, registry.GUID(id.GUID).String())
	}
	s, err := r.SchemaByID(ctx, int(id.Number))
	return sr.SubjectSchema{ID: int(id.Number), Schema: s}, err
}

// ofRecord is like byID. Each context counts its own ids, so the subject of the record chooses among them.
func (r *client) ofRecord(ctx context.Context, subject string, id schema.ID) (sr.SubjectSchema, error) {
	if id.Number == 0 {
		return r.byID(ctx, id)
	}
	s, err := r.byID(sr.WithParams(ctx, sr.Subject(subject)), id)
	if registryclient.CodeOf(err).Status() == http.StatusNotFound && registry.ContextOf(subject) == registry.DefaultContext { // the topic can have other subjects
		subject = ""
		s, err = r.byID(ctx, id)
	}
	if err != nil || len(s.References) == 0 {
		return s, err
	}
	users, err := r.SchemaVersionsByID(sr.WithParams(ctx, sr.Subject(subject), sr.ShowDeleted), s.ID)
	if len(users) > 0 {
		s.Subject = users[0].Subject // the references are in its context
	}
	return s, err
}

// parse fetches all that a schema refers to, and parses it. `size` is that of all these texts.
func (r *client) parse(ctx context.Context, s sr.SubjectSchema) (_ *schema.Schema, size int, _ error) {
	var others []schema.Reference
	seen := make(map[sr.SchemaReference]bool)
	var add func(user sr.SubjectSchema) error
	add = func(user sr.SubjectSchema) error {
		size += len(user.Schema.Schema)
		for _, ref := range user.References {
			if ref.Subject = registry.Qualify(registry.ContextOf(user.Subject), ref.Subject); seen[ref] {
				continue
			}
			if seen[ref] = true; len(seen) > registry.MaxReferences {
				return fmt.Errorf("%w: it refers to more than %d schemas", errUnusable, registry.MaxReferences)
			}
			used, err := r.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), ref.Subject, ref.Version)
			if err == nil {
				err = add(used)
			}
			if err != nil {
				return err
			}
			others = append(others, schema.Reference{Name: ref.Name, Text: used.Schema.Schema})
		}
		return nil
	}
	if err := add(s); err != nil {
		return nil, 0, err
	}
	parsed, err := schema.Parse(s.Type.String(), s.Schema.Schema, others)
	if err != nil {
		return nil, 0, fmt.Errorf("%w: %w", errUnusable, err)
	}
	return parsed, size, nil
}

// cache remembers the schemas of ids, and why an id has none.
type cache struct {
	found map[use]cached
	size  int
}

// use is an id in a record of a subject.
type use struct {
	subject string
	id      schema.ID
}

type cached struct {
	schema *schema.Schema
	err    error
}

// A cache has at most maxCached bytes of text, or a single schema. Each entry counts entrySize more: values without a schema can seem to
// have any id.
const (
	maxCached = 4 << 20
	entrySize = 1 << 10
)

// isFinal reports whether an error is about one schema, and not about the registry.
func isFinal(err error) bool {
	status := registryclient.CodeOf(err).Status()
	return errors.Is(err, errUnusable) || errors.Is(err, registryclient.ErrAbsent) || status == http.StatusNotFound || status == http.StatusForbidden
}

func (c *cache) get(ctx context.Context, r *client, u use) (*schema.Schema, error) {
	found, ok := c.found[u]
	if ok {
		return found.schema, found.err
	}
	var size int
	stored, err := r.ofRecord(ctx, u.subject, u.id)
	if err == nil {
		found.schema, size, err = r.parse(ctx, stored)
	}
	if found.err = err; err == nil || isFinal(err) {
		c.add(u, found, size+entrySize)
	}
	return found.schema, err
}

func (c *cache) add(u use, found cached, size int) {
	if c.size += size; c.found == nil || c.size > maxCached {
		c.found, c.size = make(map[use]cached), size
	}
	c.found[u] = found
}

// ofTopic returns the latest version of a topic's subject, or nil. It speaks HTTP to the brokers only if they can have the topic of a registry.
// So other clusters work as if there were no registries, also without a majority of their controllers.
func (r *client) ofTopic(ctx context.Context, subject string) (*sr.SubjectSchema, error) {
	var hidden bool
	if !r.foreign {
		code, err := describeSchemasTopic(ctx, r.call)
		if err != nil || code == kerr.UnknownTopicOrPartition.Code {
			return nil, err
		}
		hidden = code == kerr.TopicAuthorizationFailed.Code
	}
	s, err := r.SchemaByVersion(ctx, subject, latest)
	switch code := registryclient.CodeOf(err); {
	case err == nil:
		return &s, nil
	case code == registry.SubjectNotFound, code == registry.VersionNotFound:
		return nil, nil
	case code == registry.Forbidden && !r.foreign: // then the broker also refuses the topic itself
		return nil, nil
	case errors.Is(err, registryclient.ErrAbsent):
		if !hidden {
			r.call.Notef("Warning: the brokers have no schema registry, so %s was not looked up. See --registry and --raw.\n", subject)
		}
		return nil, nil
	}
	return nil, r.needed(err)
}

// needed explains why produce or consume cannot go on without the registry.
func (r *client) needed(err error) error {
	e := r.call.Explain(r.explain(err))
	if e.Code == call.Interrupted {
		return err
	}
	return call.Errorf(e.Code, "cannot get the schema: %w", e.Err).Try("%s", strings.TrimSpace(e.Remedy+" With --raw, no schema is needed."))
}

// describeSchemasTopic asks the seeds in the order of the HTTP requests. Another broker may not yet know of a first registration.
func describeSchemasTopic(ctx context.Context, c *call.Call) (code int16, err error) {
	kafka, err := c.Client()
	if err != nil {
		return 0, err
	}
	defer kafka.Close()
	for _, seed := range kafka.SeedBrokers() {
		in := kmsg.NewPtrMetadataRequest()
		in.Topics = []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr(schemasTopic)}}
		var out *kmsg.MetadataResponse
		if out, err = in.RequestWith(ctx, seed); err == nil && len(out.Topics) == 1 {
			return out.Topics[0].ErrorCode, nil
		}
	}
	return 0, err
}
