package jsonl

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// jsonRecord is a line that Write has written.
type jsonRecord struct {
	Topic     string       `json:"topic"`
	Partition *int32       `json:"partition"`
	Offset    int64        `json:"offset"`
	Timestamp *int64       `json:"timestamp"` // ms since 1970
	Key       data         `json:"key"`
	Value     data         `json:"value"`
	Headers   []jsonHeader `json:"headers"`

	DecodedKey   json.RawMessage `json:"decoded_key"`
	DecodedValue json.RawMessage `json:"decoded_value"`
}

type jsonHeader struct {
	Key   data `json:"key"`
	Value data `json:"value"`
}

// data is a key, a value or a part of a header.
type data struct {
	bytes []byte
	given bool // the JSON has the field, if only as null
}

type binary struct {
	Base64 []byte `json:"base64"`
}

func (d *data) UnmarshalJSON(in []byte) error {
	d.given = true
	switch in[0] {
	case 'n':
		d.bytes = nil
		return nil
	case '"':
		var text string
		if err := json.Unmarshal(in, &text); err != nil {
			return err
		}
		if strings.Contains(text, "\uFFFD") && isLossy(in, text) {
			return errors.New(`string is not valid Unicode; encode binary data as {"base64":"…"}`)
		}
		d.bytes = []byte(text)
		return nil
	}
	var b binary
	if err := unmarshal(in, &b); err != nil || b.Base64 == nil {
		return errors.New(`a key or value must be a string, null or {"base64":"…"}`)
	}
	d.bytes = b.Base64
	return nil
}

// isLossy reports whether `text` has more replacement characters than its JSON. Package json silently puts them in the place of invalid
// UTF-8 and of half a surrogate pair.
func isLossy(in []byte, text string) bool {
	escapes := bytes.ToLower(bytes.ReplaceAll(bytes.ToValidUTF8(in, []byte("?")), []byte(`\\`), nil))
	return strings.Count(text, "\uFFFD") > bytes.Count(in, []byte("\uFFFD"))+bytes.Count(escapes, []byte(`\ufffd`))
}

// unmarshal is json.Unmarshal, but refuses unknown fields.
func unmarshal(in []byte, v any) error {
	decoder := json.NewDecoder(bytes.NewReader(in))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(v); err != nil {
		return err
	}
	if len(bytes.TrimSpace(in[decoder.InputOffset():])) > 0 {
		return errors.New("unexpected data after the record")
	}
	return nil
}

// Parse reads a line of Write. It ignores the topic and the offset, and returns nil for a blank line. A record without a partition gets -1.
// The text of a decoded key or value counts only if the line lacks the stored one, so a copy is exact.
func Parse(line []byte) (*kgo.Record, error) {
	if len(bytes.TrimSpace(line)) == 0 {
		return nil, nil
	}
	var in jsonRecord
	if err := unmarshal(line, &in); err != nil {
		if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && reflect.Zero(e.Type).CanInt() {
			err = fmt.Errorf("the field %q must be an integer, without quotes or a decimal point", e.Field)
		}
		return nil, fmt.Errorf("%w: %w", ErrNoRecord, err)
	}
	in.useDecoded(&in.Key, in.DecodedKey, "__key_schema_id")
	in.useDecoded(&in.Value, in.DecodedValue, "__value_schema_id")
	if !in.Value.given { // a tombstone deletes data, so it must be asked for
		return nil, fmt.Errorf(`%w: the field "value" is missing`, ErrNoRecord)
	}
	r := &kgo.Record{Partition: -1, Key: in.Key.bytes, Value: in.Value.bytes}
	if in.Partition != nil {
		r.Partition = *in.Partition
	}
	if in.Timestamp != nil {
		// -1 is "no timestamp". kgo counts nanoseconds in 64 bits.
		if *in.Timestamp < -1 || *in.Timestamp > math.MaxInt64/int64(time.Millisecond) {
			return nil, fmt.Errorf("invalid timestamp %d: must be Unix milliseconds between 1970 and 2262", *in.Timestamp)
		}
		r.Timestamp = time.UnixMilli(*in.Timestamp)
	}
	for _, h := range in.Headers {
		if h.Key.bytes == nil {
			return nil, fmt.Errorf("%w: a header has no key", ErrNoRecord)
		}
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: string(h.Key.bytes), Value: h.Value.bytes})
	}
	return r, nil
}

// useDecoded fills a missing key or value. It drops the header with the id, which would claim that the text is encoded.
func (r *jsonRecord) useDecoded(part *data, decoded []byte, header string) {
	if !part.given && decoded != nil {
		*part = data{decoded, true}
		r.Headers = slices.DeleteFunc(r.Headers, func(h jsonHeader) bool { return string(h.Key.bytes) == header })
	}
}

// ErrNoRecord is the error of Parse for a line in another form.
var ErrNoRecord = errors.New("invalid JSON record")
