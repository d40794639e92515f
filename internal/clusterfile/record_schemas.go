package clusterfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/admin/jsonl"
	"blumfeld/schema"
	"blumfeld/schema/codec"
)

// decodedParts is the JSON that `consume --json` writes beside a key or value that has a schema.
type decodedParts struct {
	Key   json.RawMessage `json:"decoded_key"`
	Value json.RawMessage `json:"decoded_value"`
}

// parseLine is jsonl.Parse, and remembers the decoded parts.
func (p *parser) parseLine(line []byte) (*kgo.Record, error) {
	r, err := jsonl.Parse(line)
	if r == nil || !bytes.Contains(line, []byte(`"decoded_`)) {
		return r, err
	}
	var parts decodedParts
	err = json.Unmarshal(line, &parts)
	p.decoded[r] = parts
	return r, err
}

// encodeRecords encodes seed records with the subjects TOPIC-key and TOPIC-value, if the file declares them.
func (p *parser) encodeRecords() {
	subjects := make(map[string]Subject)
	for _, s := range p.file.Schemas {
		subjects[s.Name] = s
	}
	for _, t := range p.file.Topics {
		keys, values := subjects[t.Name+"-key"], subjects[t.Name+"-value"]
		p.warnOfForeignSchemas(t, keys, values)
		for i := range t.Records {
			r := &t.Records[i]
			decoded := p.decoded[r.Record]
			err := p.encodePart(r, keys, recordPart{&r.Key, &r.KeySchema, decoded.Key, schema.KeyHeader})
			if err == nil {
				err = p.encodePart(r, values, recordPart{&r.Value, &r.ValueSchema, decoded.Value, schema.ValueHeader})
			}
			if err != nil {
				p.problems = append(p.problems, &Problem{r.Position, err})
				break
			}
		}
	}
}

// warnOfForeignSchemas reports the first record that was consumed with a schema and cannot be encoded again.
func (p *parser) warnOfForeignSchemas(t Topic, keys, values Subject) {
	for _, r := range t.Records {
		decoded := p.decoded[r.Record]
		var subject string
		switch {
		case decoded.Key != nil && len(keys.Versions) == 0:
			subject = t.Name + "-key"
		case decoded.Value != nil && len(values.Versions) == 0:
			subject = t.Name + "-value"
		default:
			continue
		}
		p.warnf(r.Position, "the record keeps a schema ID of the registry that it was consumed from, "+
			"which may mean another schema here; declare subject %s to encode it again", subject)
		return
	}
}

// recordPart is the key or the value of a record.
type recordPart struct {
	data    *[]byte
	schema  *SchemaVersion
	decoded []byte
	header  string // where its schema ID can be instead of in a prefix
}

// encodePart uses the newest version that fits. It prefers the decoded JSON to the stored bytes, whose schema ID
// belongs to the registry of the cluster that they were consumed from.
func (p *parser) encodePart(r *Record, subject Subject, part recordPart) error {
	if len(subject.Versions) == 0 || *part.data == nil {
		return nil
	}
	text := *part.data
	if part.decoded != nil {
		text = part.decoded
	} else if _, encoded := codec.Find(part.header, text, jsonl.Of(r.Record).Headers); encoded {
		return nil
	}

	var mismatch error
	for i := range slices.Backward(subject.Versions) {
		version := SchemaVersion{subject.Name, i}
		compiled := p.schemas[version]
		if compiled == nil {
			return fmt.Errorf("to encode this record, the file must declare every subject that %s references",
				subject.Name)
		}
		indexes, data, err := compiled.Encode(text, "")
		if err == nil {
			*part.data, *part.schema = append(append([]byte{}, indexes...), data...), version
			r.Headers = slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == part.header })
			return nil
		}
		if mismatch == nil {
			mismatch = fmt.Errorf("the record does not match subject %s: %w", subject.Name, err)
		}
	}
	return mismatch
}
