package schemas

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net/http"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/cli/call"
	"blumfeld/cli/internal/registryclient"
	"blumfeld/schema"
	"blumfeld/schema/codec"
	"blumfeld/schema/registry"
)

// Encoder turns the JSON in keys and values into the format of their schemas.
type Encoder struct {
	urls          string
	raw, inHeader bool
	key, value    target

	registry *client
	known    cache
}

// target is the schema of the keys or of the values.
type target struct {
	part, header    string
	chosen, message string // from flags

	schema        *schema.Schema // nil: there is none
	subject, name string
	rule          string // the first one that a producer must execute, or ""
	id            []byte // with its magic byte
}

// AddFlags adds the flags that Open needs.
func (e *Encoder) AddFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.BoolVar(&e.raw, "raw", false, "produce raw bytes, even if the topic has a schema")
	flags.StringVar(&e.value.chosen, "value-schema", "", "encode values with `SUBJECT[@VERSION]`; the default is TOPIC-value, if it exists")
	flags.StringVar(&e.key.chosen, "key-schema", "", "encode keys with `SUBJECT[@VERSION]`; the default is TOPIC-key, if it exists")
	flags.StringVar(&e.value.message, "message", "", "Protobuf message `NAME` for values; defaults to the first message in the schema")
	flags.StringVar(&e.key.message, "key-message", "", "Protobuf message `NAME` for keys")
	flags.BoolVar(&e.inHeader, "id-in-header", false, "put the schema GUID in a header instead of prefixing the key or value with the schema ID")
	registryclient.AddFlag(cmd, &e.urls)
	for _, name := range []string{"value-schema", "key-schema", "message", "key-message", "id-in-header"} {
		cmd.MarkFlagsMutuallyExclusive("raw", name)
	}
}

// Open finds the schemas of a topic.
func (e *Encoder) Open(ctx context.Context, c *call.Call, topic string) (err error) {
	if e.raw {
		return nil
	}
	if e.registry, err = newClient(c, e.urls); err != nil {
		return err
	}
	e.key.part, e.key.header, e.value.part, e.value.header = "key", schema.KeyHeader, "value", schema.ValueHeader
	for _, t := range []*target{&e.value, &e.key} {
		if err := e.open(ctx, t, topic); err != nil {
			return err
		}
	}
	if e.inHeader && e.key.schema == nil && e.value.schema == nil {
		return call.Errorf(call.NotFound, "--id-in-header requires a schema, but topic %s has none", topic).Try("See blumfeld schema list.")
	}
	return nil
}

func (e *Encoder) open(ctx context.Context, t *target, topic string) (err error) {
	subject, version := topic+"-"+t.part, latest
	if t.chosen != "" {
		subject, version = splitVersion(t.chosen)
	}
	s := new(sr.SubjectSchema)
	if t.chosen == "" && t.message == "" {
		if s, err = e.registry.ofTopic(ctx, subject); s == nil {
			return err
		}
	} else if *s, err = e.registry.SchemaByVersion(ctx, subject, version); err != nil {
		return e.registry.explain(err)
	}
	t.subject, t.name = subject, fmt.Sprintf("version %d of %s", s.Version, subject)
	if t.schema, _, err = e.registry.parse(ctx, *s); err == nil {
		t.rule, err = e.registry.ruleForWriters(ctx, subject, *s)
	}
	if err != nil {
		return e.registry.needed(err)
	}
	if t.message != "" && s.Type != sr.TypeProtobuf {
		return call.Errorf(call.Usage, "message names apply only to Protobuf, but %s is %s", t.name, t.schema.Format)
	}
	t.id = binary.BigEndian.AppendUint32([]byte{0}, uint32(s.ID))
	if e.inHeader {
		var guid registry.GUID
		if guid.UnmarshalText([]byte(s.GUID)) != nil {
			return call.Errorf(call.Failed, "the registry has no GUID for %s", t.name).Try("Omit --id-in-header.")
		}
		t.id = append([]byte{1}, guid[:]...)
	}
	return nil
}

// ruleForWriters describes the first rule that a serializer would execute, or returns "".
func (r *client) ruleForWriters(ctx context.Context, subject string, s sr.SubjectSchema) (string, error) {
	if s.SchemaRuleSet == nil {
		return "", nil
	}
	var version struct{ RuleSet registry.RuleSet } // sr drops the rules of the encoding
	if err := r.Do(ctx, http.MethodGet, fmt.Sprint(pathOf(subject), "/versions/", s.Version), nil, &version); err != nil {
		return "", err
	}
	set := version.RuleSet
	if slices.Contains([]string{"GATEWAY", "SERVER", "NONE"}, set.EnableAt) {
		return "", nil
	}
	for _, rule := range slices.Concat(set.Domain, set.Encoding) {
		if !rule.Disabled && rule.Mode != "READ" {
			return fmt.Sprintf("%.100q (%.40s)", rule.Name, rule.Type), nil
		}
	}
	return "", nil
}

// HasSchemas reports which parts of a record Encode takes as JSON.
func (e *Encoder) HasSchemas() (key, value bool) { return e.key.schema != nil, e.value.schema != nil }

// Encode replaces the key and the value of a record, if they have a schema and are not null.
func (e *Encoder) Encode(ctx context.Context, r *kgo.Record) error {
	if err := e.encode(ctx, &e.key, r, &r.Key); err != nil {
		return err
	}
	return e.encode(ctx, &e.value, r, &r.Value)
}

func (e *Encoder) encode(ctx context.Context, t *target, r *kgo.Record, part *[]byte) error {
	if t.schema == nil || *part == nil {
		return nil
	}
	if framed, ok := find(t.header, *part, r); ok { // it is encoded already, as in the copy of a topic
		s, err := e.known.get(ctx, e.registry, use{t.subject, framed.ID})
		if err != nil {
			return e.registry.needed(err)
		}
		return t.misfit(framed.ID.String(), s.Validate(framed))
	}
	if t.rule != "" { // for example, a field would stay unencrypted
		return call.Errorf(call.Failed, "%s has rule %s, but this command does not execute schema rules", t.name, t.rule).
			Try("Use a serializer that supports rules, or --raw to skip encoding.")
	}
	indexes, data, err := t.schema.Encode(bytes.TrimPrefix(*part, []byte("\ufeff")), t.message)
	if err != nil {
		return t.misfit(t.name, err)
	}
	if e.inHeader {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: t.header, Value: slices.Concat(t.id, indexes)})
		*part = append([]byte{}, data...) // an empty message is no tombstone
	} else {
		*part = slices.Concat(t.id, indexes, data)
	}
	return nil
}

func (t *target) misfit(name string, err error) error {
	if err == nil {
		return nil
	}
	return call.Errorf(call.Failed, "the %s does not match %s: %w", t.part, name, err).
		Try("Provide JSON that matches the schema (see blumfeld schema get), or use --raw to skip encoding.")
}

// find is codec.Find for a record of a client.
func find(header string, part []byte, r *kgo.Record) (schema.Framed, bool) {
	return codec.Find(header, part, func(yield func(key, value []byte) bool) {
		for _, h := range r.Headers {
			if h.Key == header && !yield([]byte(h.Key), h.Value) {
				return
			}
		}
	})
}
