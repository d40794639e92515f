package protobuf

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"blumfeld/schema/codec"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// options returns the options of a descriptor as "name = value", in the order of their numbers. An option of a compiled file whose definition is
// missing has no name, and is left out.
func (p *printer) options(owner, options proto.Message) (out []string) {
	if options.ProtoReflect().IsValid() {
		b, _ := proto.MarshalOptions{AllowPartial: true}.Marshal(options) // see Serialized
		for _, s := range p.settings(p.names.optionsType(options), b, 0) {
			name := s.name
			if s.desc.Extendee != nil {
				name = "(" + p.extensionName(s.protoField) + ")"
			} else if name == "uninterpreted_option" {
				continue
			}
			for _, v := range s.values {
				if p.spend(len(name)) {
					out = append(out, name+" = "+v)
				}
			}
		}
	}
	unresolved := p.unresolved[owner]
	if p.sorted {
		unresolved = slices.Clone(unresolved)
		slices.SortStableFunc(unresolved, func(a, b string) int {
			return strings.Compare(a[:strings.IndexByte(a, ' ')], b[:strings.IndexByte(b, ' ')])
		})
	}
	return slices.DeleteFunc(append(out, unresolved...), func(option string) bool {
		return p.bare && strings.HasPrefix(option, "(") && !strings.HasPrefix(strings.TrimLeft(option, "(."), "confluent.")
	})
}

// extensionName leaves out the first dot where it can, because Java's client knows Confluent's options only without it.
func (p *printer) extensionName(f *protoField) string {
	if find(p.names.extensionNamed, f.name[1:], p.inside) == f {
		return f.name[1:]
	}
	return f.name
}

// setting is a field of an option with its printed values.
type setting struct {
	*protoField
	values []string
}

func (p *printer) settings(m *protoType, b []byte, depth int) (out []setting) {
	parts := map[protowire.Number][][]byte{}
	for len(b) > 0 && depth < maxNesting {
		number, wire, begin := protowire.ConsumeTag(b)
		_, _, end := protowire.ConsumeField(b)
		if end < 0 || !p.spend(1+end/16) {
			break
		}
		value := b[begin:end]
		b = b[end:]
		switch f := p.names.fieldAt(m, number); {
		case f == nil || f.kind == 0:
		case wire == f.wire:
			parts[number] = append(parts[number], value)
		case wire == protowire.BytesType && f.list && f.numeric():
			for value, _ = protowire.ConsumeBytes(value); len(value) > 0; {
				n := protowire.ConsumeFieldValue(number, f.wire, value)
				if n < 0 {
					break
				}
				parts[number], value = append(parts[number], value[:n]), value[n:]
			}
		}
	}
	for _, number := range slices.Sorted(maps.Keys(parts)) {
		s, values := setting{protoField: p.names.fieldAt(m, number)}, parts[number]
		if s.list {
			for i := range values {
				s.values = append(s.values, p.optionValue(s.protoField, values[i:i+1], depth))
			}
		} else if !s.implicit || !isZero(values[len(values)-1]) {
			s.values = []string{p.optionValue(s.protoField, values, depth)}
		}
		if s.isMap() {
			slices.Sort(s.values)
		}
		if len(s.values) > 0 {
			out = append(out, s)
		}
	}
	return out
}

// optionValue prints one value. The parts of a message are merged; of other parts the last one counts.
func (p *printer) optionValue(f *protoField, parts [][]byte, depth int) string {
	if !f.isMessage() {
		text := scalarText(f, parts[len(parts)-1])
		if !p.spend(len(text)) {
			return ""
		}
		return text
	}
	var merged []byte
	for _, part := range parts {
		if f.kind == protoreflect.GroupKind {
			part, _ = protowire.ConsumeGroup(f.number, part)
		} else {
			part, _ = protowire.ConsumeBytes(part)
		}
		merged = append(merged, part...)
	}
	var fields []string
	for _, s := range p.settings(f.of, merged, depth+1) {
		name, value := s.name, strings.Join(s.values, ", ")
		if s.desc.Extendee != nil {
			name = "[" + name[1:] + "]"
		} else if s.kind == protoreflect.GroupKind && strings.ToLower(lastPart(s.of.name)) == name {
			name = lastPart(s.of.name)
		}
		if s.list {
			value = "[" + value + "]"
		}
		if p.spend(len(name)) {
			fields = append(fields, name+": "+value)
		}
	}
	return "{" + strings.Join(fields, ", ") + "}"
}

func scalarText(f *protoField, b []byte) string {
	switch f.kind {
	case protoreflect.StringKind, protoreflect.BytesKind:
		text, _ := protowire.ConsumeBytes(b)
		return quote(string(text))
	case protoreflect.FloatKind:
		bits, _ := protowire.ConsumeFixed32(b)
		return formatFloat(float64(math.Float32frombits(bits)), 32)
	case protoreflect.DoubleKind:
		bits, _ := protowire.ConsumeFixed64(b)
		return formatFloat(math.Float64frombits(bits), 64)
	}
	var o codec.Output
	_, _ = protoReader{Output: &o}.value(protoValue{protoField: f}, b, 0) // `settings` has checked the bytes
	return strings.Trim(string(o.JSON), `"`)
}

func formatFloat(v float64, bits int) string {
	if v == 0 && math.Signbit(v) {
		return "-0.0" // as an integer, it would lose its sign
	}
	return strings.ToLower(strings.TrimPrefix(strconv.FormatFloat(v, 'g', -1, bits), "+"))
}

// defaultText returns the default of a field in one spelling.
func defaultText(d *descriptorpb.FieldDescriptorProto) string {
	text, bits := d.GetDefaultValue(), 64
	switch kind := protoreflect.Kind(d.GetType()); {
	case d.Type == nil:
	case kind == protoreflect.StringKind:
		return quote(text)
	case kind == protoreflect.BytesKind:
		return `"` + escape(unescape(text), false) + `"`
	case kind == protoreflect.FloatKind || kind == protoreflect.DoubleKind:
		if kind == protoreflect.FloatKind {
			bits = 32
		}
		if v, err := strconv.ParseFloat(text, bits); err == nil {
			return formatFloat(v, bits)
		}
	}
	return text
}

func quote(text string) string { return `"` + escape(text, utf8.ValidString(text)) + `"` }

// escape returns the inside of a string literal. With `letters`, the printable characters outside of ASCII stay.
func escape(text string, letters bool) string {
	var out strings.Builder
	for len(text) > 0 {
		c, n := utf8.DecodeRuneInString(text)
		switch {
		case c == '"' || c == '\\':
			out.WriteString(`\` + text[:1])
		case c == '\n':
			out.WriteString(`\n`)
		case unicode.IsPrint(c) && c != utf8.RuneError && (letters || c < utf8.RuneSelf):
			out.WriteString(text[:n])
		default:
			for _, b := range []byte(text[:n]) {
				fmt.Fprintf(&out, `\%03o`, b)
			}
		}
		text = text[n:]
	}
	return out.String()
}

// unescape returns the bytes of a default, which a descriptor has with the escapes of C.
func unescape(text string) string {
	var out []byte
	for len(text) > 0 {
		c, rest := text[0], text[1:]
		if strings.HasPrefix(text, `\'`) {
			c, rest = '\'', text[2:]
		} else if r, _, tail, err := strconv.UnquoteChar(text, '"'); c == '\\' && err == nil {
			c, rest = byte(r), tail
		}
		out, text = append(out, c), rest
	}
	return string(out)
}
