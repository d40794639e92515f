package schemas

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/cli/call"
	"blumfeld/cli/internal/registryclient"
	"blumfeld/schema"
	"blumfeld/schema/codec"
)

const (
	// maxDecoded is the most bytes of JSON for one key or value.
	maxDecoded  = 64 << 20
	maxWarnings = 10
)

// Decoder turns keys and values into JSON. It asks the registry only when a record has the id of a schema.
type Decoder struct {
	urls     string
	raw, all bool

	registry  *client
	topic     string
	hasSchema map[string]bool // by subject, once it is known
	known     cache
	warnings  int
}

// AddFlags adds the flags that Open needs.
func (d *Decoder) AddFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&d.raw, "raw", false, "print raw bytes, even if the topic has a schema")
	cmd.Flags().BoolVar(&d.all, "decode", false, "decode every record that has a schema ID, even if the subjects TOPIC-key and TOPIC-value do not exist")
	registryclient.AddFlag(cmd, &d.urls)
	cmd.MarkFlagsMutuallyExclusive("raw", "decode")
}

// Open prepares for records. `topic` is for those that name none.
func (d *Decoder) Open(c *call.Call, topic string) (err error) {
	d.topic, d.hasSchema = topic, make(map[string]bool)
	d.registry, err = newClient(c, d.urls)
	return err
}

// Key is like Value.
func (d *Decoder) Key(ctx context.Context, r *kgo.Record) ([]byte, error) {
	return d.decode(ctx, r, "key", schema.KeyHeader, r.Key)
}

// Value returns the value as compact JSON, or nil if it has no schema. A bad record gives nil and a warning, so that it does not block a
// group. An error means that the registry has failed.
func (d *Decoder) Value(ctx context.Context, r *kgo.Record) ([]byte, error) {
	return d.decode(ctx, r, "value", schema.ValueHeader, r.Value)
}

func (d *Decoder) decode(ctx context.Context, r *kgo.Record, part, header string, data []byte) ([]byte, error) {
	if d.raw {
		return nil, nil
	}
	framed, ok := find(header, data, r)
	if !ok {
		return nil, nil
	}
	topic := cmp.Or(r.Topic, d.topic)
	subject := topic + "-" + part
	if !d.all { // other bytes, such as a number, can look like an id
		if _, known := d.hasSchema[subject]; !known {
			s, err := d.registry.ofTopic(sr.WithParams(ctx, sr.ShowDeleted), subject)
			if err != nil {
				return nil, err
			}
			d.hasSchema[subject] = s != nil
		}
		if !d.hasSchema[subject] {
			return nil, nil
		}
	}
	s, err := d.known.get(ctx, d.registry, use{subject, framed.ID})
	if err != nil && !isFinal(err) {
		return nil, d.registry.needed(err)
	}
	text := codec.Output{Limit: maxDecoded}
	if err == nil {
		err = s.Decode(&text, framed)
	}
	if err == nil && !utf8.Valid(text.JSON) { // json.Compact accepts this
		err = errors.New("not valid UTF-8")
	}
	var line bytes.Buffer
	if err == nil {
		err = json.Compact(&line, text.JSON)
	}
	if err != nil {
		d.warn(r, fmt.Sprintf("cannot decode the %s in %s, printing raw bytes: %v: %v", part, topic, framed.ID, d.registry.explain(err)))
		return nil, nil
	}
	if text.Loss != "" {
		d.warn(r, fmt.Sprintf("the JSON for the %s in %s is incomplete: %s. Use --raw or --json to get the stored bytes.", part, topic, text.Loss))
	}
	return line.Bytes(), nil
}

func (d *Decoder) warn(r *kgo.Record, text string) {
	if d.warnings++; d.warnings <= maxWarnings {
		d.registry.call.Notef("Warning: partition %d, offset %d: %s\n", r.Partition, r.Offset, text)
	} else if d.warnings == maxWarnings+1 {
		d.registry.call.Notef("Warning: more records cannot be decoded; suppressing further warnings.\n")
	}
}
