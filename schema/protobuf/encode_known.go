package protobuf

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"blumfeld/schema/codec"
	"blumfeld/schema/internal/spelling"
)

// wellKnown begins the names of the types that have their own forms in Protobuf's mapping to JSON.
const wellKnown = ".google.protobuf."

// structForm says how a Struct, a Value or a ListValue is given. Both forms are objects, so the outermost one decides for all inside of it.
type structForm int

const (
	undecided structForm = iota
	asFields             // {"fields":{"a":{"bool_value":true}}}
	asJSON               // {"a":true}
)

func isStruct(name string) bool { return name == "Struct" || name == "Value" || name == "ListValue" }

// spellsFields reports whether a value has exactly the form asFields, down to its leaves. All other JSON stands for itself.
func spellsFields(name string, value any) bool {
	object, _ := value.(map[string]any)
	if len(object) != 1 {
		return false
	}
	all := func(values []any) bool {
		return len(values) > 0 && !slices.ContainsFunc(values, func(v any) bool { return !spellsFields("Value", v) })
	}
	key := slices.Collect(maps.Keys(object))[0]
	field := name + "." + key
	switch v := object[key].(type) {
	case map[string]any:
		return field == "Struct.fields" && all(slices.Collect(maps.Values(v))) ||
			field == "Value.struct_value" && (len(v) == 0 || spellsFields("Struct", v)) ||
			field == "Value.list_value" && (len(v) == 0 || spellsFields("ListValue", v))
	case []any:
		return field == "ListValue.values" && all(v)
	case string:
		return field == "Value.string_value" || field == "Value.null_value" && v == "NULL_VALUE" ||
			field == "Value.number_value" && (v == "NaN" || v == "+Inf" || v == "-Inf")
	case json.Number:
		return field == "Value.number_value" || field == "Value.null_value"
	case bool:
		return field == "Value.bool_value"
	}
	return false
}

func (f *protoField) takesNull() bool {
	return !f.list && f.of != nil && (f.of.name == wellKnown+"Value" || f.of.name == wellKnown+"NullValue")
}

// wellKnown encodes a message of google.protobuf, given by its fields or in its own form.
func (e encoder) wellKnown(b []byte, m *protoType, name string, value any) ([]byte, *codec.Mismatch) {
	object, isObject := value.(map[string]any)
	text, isText := value.(string)
	switch {
	case isStruct(name):
		if e.structs == undecided {
			if e.structs = asJSON; spellsFields(name, value) {
				e.structs = asFields
			}
		}
		if e.structs == asJSON && (name != "ListValue" || !isObject) {
			value = structFields(name, value)
		}
	case name == "Any" && object["@type"] != nil:
		return e.any(b, m, object)
	case name == "Timestamp" && isText:
		at, err := spelling.Time(time.RFC3339Nano, text)
		if err != nil {
			return nil, &codec.Mismatch{Err: err}
		}
		value = map[string]any{"seconds": strconv.FormatInt(at.Unix(), 10), "nanos": strconv.Itoa(at.Nanosecond())}
	case name == "Duration" && isText:
		number, ok := strings.CutSuffix(text, "s")
		seconds, fraction, _ := strings.Cut(number, ".")
		if !ok || len(fraction) > 9 || strings.Trim(fraction, "0123456789") != "" {
			return nil, mismatch("it must be a duration such as 1.5s")
		}
		nanos := (fraction + "000000000")[:9]
		if strings.HasPrefix(seconds, "-") {
			nanos = "-" + nanos
		}
		value = map[string]any{"seconds": seconds, "nanos": nanos}
	case name == "FieldMask" && isText:
		paths := []any{}
		for path := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == ',' }) {
			paths = append(paths, snakeCase(path))
		}
		value = map[string]any{"paths": paths}
	case isWrapper(m) && !isObject && value != nil:
		return e.tagged(b, m.ordered[0], value)
	}
	return e.fields(b, m, value)
}

func isWrapper(m *protoType) bool {
	return strings.HasSuffix(m.name, "Value") && len(m.ordered) == 1 && m.ordered[0].name == "value"
}

func structFields(name string, value any) map[string]any {
	field := "null_value"
	switch value.(type) {
	case json.Number:
		field = "number_value"
	case string:
		field = "string_value"
	case bool:
		field = "bool_value"
	case map[string]any:
		field = "struct_value"
	case []any:
		field = "list_value"
	}
	switch name {
	case "Struct":
		field = "fields"
	case "ListValue":
		field = "values"
	}
	return map[string]any{field: value}
}

// any encodes {"@type": "type.googleapis.com/shop.Order", "id": 1}.
func (e encoder) any(b []byte, m *protoType, object map[string]any) ([]byte, *codec.Mismatch) {
	url, _ := object["@type"].(string)
	t := e.names.typeNamed("." + url[strings.LastIndexByte(url, '/')+1:])
	if t == nil || t.symbols != nil {
		return nil, mismatch("its @type %.100q is no message of the schema", url)
	}
	object = maps.Clone(object)
	delete(object, "@type")
	var value any = object
	if own, ok := object["value"]; ok && len(object) == 1 && strings.HasPrefix(t.name, wellKnown) && t.name != wellKnown+"Option" {
		value = own
	}
	packed, bad := e.message(nil, t, value)
	if bad != nil {
		return nil, bad
	}
	return e.fields(b, m, map[string]any{"type_url": url, "value": packed})
}

func snakeCase(name string) string {
	var out strings.Builder
	for _, c := range name {
		if unicode.IsUpper(c) {
			out.WriteByte('_')
		}
		out.WriteRune(unicode.ToLower(c))
	}
	return out.String()
}
