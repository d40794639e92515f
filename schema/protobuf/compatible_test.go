package protobuf

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"blumfeld/schema/codec"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

func TestCanRead(t *testing.T) {
	for _, tc := range []struct{ writer, reader, want string }{
		{`int32 a = 1; string b = 2;`, `int64 c = 1; M d = 3;`, ""},
		{`E a = 1; string b = 2; sint32 c = 3; fixed32 d = 4;`, `bool a = 1; repeated bytes b = 2; sint64 c = 3; sfixed32 d = 4;`, ""},
		{`map<string, int32> a = 1; map<string, M> c = 2;`, `map<string, int64> b = 1;`, ""},
		{`int32 a = 1; optional int32 b = 2;`, `oneof o { int32 a = 1; int32 c = 3; } int32 b = 2;`, ""},
		{`oneof o { int32 a = 1; int32 b = 2; }`, `oneof p { int32 a = 1; int32 b = 2; }`, ""},
		{`int32 a = 1;`, `repeated int32 a = 1;`, ""},
		{`repeated int32 a = 1;`, `int32 a = 1;`, "FIELD_NUMERIC_LABEL_CHANGED M.a"},
		{`int32 a = 1;`, `sint32 a = 1;`, "FIELD_SCALAR_KIND_CHANGED M.a"},
		{`map<string, int32> a = 1;`, `map<string, float> a = 1;`, "FIELD_SCALAR_KIND_CHANGED M.a.value"},
		{`M a = 1;`, `bytes a = 1;`, "FIELD_KIND_CHANGED M.a"},
		{`repeated M a = 1;`, `map<int32, M> a = 1;`, "FIELD_KIND_CHANGED M.a"},
		{`message N {} N a = 1;`, `message N {} M a = 1;`, "FIELD_NAMED_TYPE_CHANGED M.a"},
		{`message N {}`, ``, "MESSAGE_REMOVED M.N"},
		{`int32 a = 1; int32 b = 2;`, `oneof o { int32 a = 1; int32 b = 2; }`, "MULTIPLE_FIELDS_MOVED_TO_ONEOF M.o"},
		{`oneof o { int32 a = 1; } int32 b = 2;`, `oneof o { int32 a = 1; int32 b = 2; }`, "FIELD_MOVED_TO_EXISTING_ONEOF M.o"},
		{`oneof o { int32 a = 1; int32 b = 2; }`, `oneof o { int32 a = 1; }`, "ONEOF_FIELD_REMOVED M.b"},
		{`oneof o { int32 a = 1; int32 b = 2; }`, `oneof p { int32 a = 1; }`, "ONEOF_FIELD_REMOVED M.b"},
		{`oneof o { int32 a = 1; int32 b = 2; }`, `int32 a = 1;`, "ONEOF_FIELD_REMOVED M.b"},
		{`oneof o { int32 a = 1; int32 b = 2; }`, `oneof o { int32 a = 1; } int32 b = 2;`, ""},
		{`oneof o { int32 a = 1; int32 b = 2; }`, `oneof o { int32 a = 1; } oneof p { int32 b = 2; }`, ""},
		{`oneof o { int32 a = 1; int32 b = 2; }`, ``, ""},
		{`optional int32 a = 1;`, `required int32 a = 1;`, "REQUIRED_FIELD_ADDED M.a"},
		{`required int32 a = 1;`, ``, "REQUIRED_FIELD_REMOVED M.a"},
	} {
		head := `syntax = "proto3";`
		if strings.Contains(tc.want, "REQUIRED") {
			head = ""
		}
		head += ` enum E { A = 0; } message M {`
		if got := problemsOf(t, mustParse(t, head+tc.reader+"}"), mustParse(t, head+tc.writer+"}")); got != tc.want {
			t.Errorf("%s to %s: %q; want %q", tc.writer, tc.reader, got, tc.want)
		}
	}
	if got := problemsOf(t, mustParse(t, `package a; message M { optional M m = 1; }`), mustParse(t, `package b; message M { optional M m = 1; }`)); got != "PACKAGE_CHANGED " {
		t.Error(got)
	}
	price := codec.Reference{Name: priceFile.Name, Text: strings.Replace(priceFile.Text, "int32", "double", 1)}
	if got := problemsOf(t, mustParse(t, shopProto, price), mustParse(t, shopProto, priceFile)); got != "FIELD_SCALAR_KIND_CHANGED shop.Price.cents" {
		t.Errorf("a change in an imported file: %q", got)
	}
}

func problemsOf(t *testing.T, reader, writer *Schema) string {
	problems, err := reader.CanRead(writer)
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, p := range problems {
		if out = append(out, p.Rule+" "+p.Field); p.Text == "" || p.Remedy == "" {
			t.Errorf("%+v", p)
		}
	}
	return strings.Join(out, ", ")
}

// randomField is a field of a generated schema. Its number is its position, and an empty type leaves this number out.
type randomField struct{ label, kind string }

func newRandomField(r *rand.Rand, message int) randomField {
	kinds := strings.Fields("int32 int64 uint32 uint64 bool E sint32 sint64 fixed32 sfixed32 fixed64 sfixed64 float double string bytes")
	if message == 0 {
		kinds = append(kinds, "M1", "M1", "M2", "M2")
	}
	labels := []string{"", "", "optional", "repeated", "repeated", "required", "o", "o", "p", "map"}
	if r.IntN(6) == 0 {
		return randomField{}
	}
	return randomField{labels[r.IntN(len(labels))], kinds[r.IntN(len(kinds))]}
}

func randomText(syntax string, messages [3][5]randomField) string {
	text := fmt.Sprintf("syntax = %q; enum E { A = 0; B = 1; }\n", syntax)
	for i, fields := range messages {
		text += fmt.Sprintf("message M%d {", i)
		oneofs := map[string]string{}
		for n, f := range fields {
			tail := fmt.Sprintf(" f%d = %[1]d; ", n+1)
			switch {
			case f.kind == "":
			case f.label == "o" || f.label == "p":
				oneofs[f.label] += f.kind + tail
			case f.label == "map":
				text += "map<int32, " + f.kind + ">" + tail
			case syntax == "proto2" && f.label == "" || syntax == "proto3" && f.label == "required":
				text += "optional " + f.kind + tail
			default:
				text += f.label + " " + f.kind + tail
			}
		}
		for _, name := range []string{"o", "p"} {
			if oneofs[name] != "" {
				text += "oneof " + name + " {" + oneofs[name] + "}"
			}
		}
		text += "}\n"
	}
	return text
}

// fill sets random fields. Its values fit each type of their family: 1 is also true and B, and the bytes are UTF-8.
func fill(r *rand.Rand, m protoreflect.Message) protoreflect.Value {
	value := func(f protoreflect.FieldDescriptor) protoreflect.Value {
		if f.Message() != nil {
			return fill(r, dynamicpb.NewMessage(f.Message()))
		}
		values := []any{true, protoreflect.EnumNumber(1), int32(1), int64(1), uint32(1), uint64(1), float32(1), 1.0, "1", []byte("1")}
		kinds := []string{"bool", "enum", "int32 sint32 sfixed32", "int64 sint64 sfixed64", "uint32 fixed32", "uint64 fixed64", "float", "double", "string", "bytes"}
		return protoreflect.ValueOf(values[slices.IndexFunc(kinds, func(k string) bool { return slices.Contains(strings.Fields(k), f.Kind().String()) })])
	}
	for _, i := range r.Perm(m.Descriptor().Fields().Len()) {
		switch f := m.Descriptor().Fields().Get(i); {
		case f.Cardinality() != protoreflect.Required && r.IntN(4) == 0:
		case f.IsMap():
			m.Mutable(f).Map().Set(value(f.MapKey()).MapKey(), value(f.MapValue()))
		case f.IsList():
			m.Mutable(f).List().Append(value(f))
		default:
			m.Set(f, value(f))
		}
	}
	return protoreflect.ValueOfMessage(m)
}

// lost returns a field that both schemas have, but whose value did not arrive.
func lost(written, read protoreflect.Message) (err error) {
	one := func(v protoreflect.Value) any {
		switch v := v.Interface().(type) {
		case protoreflect.List:
			return v.Get(0).Interface()
		case protoreflect.Map:
			return v.Get(protoreflect.ValueOfInt32(1).MapKey()).Interface()
		}
		return v.Interface()
	}
	written.Range(func(w protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		r := read.Descriptor().Fields().ByNumber(w.Number())
		if r == nil {
			return true
		}
		if !read.Has(r) {
			err = fmt.Errorf("%s is lost", w.FullName())
			return false
		}
		got := one(read.Get(r))
		a, wroteMessage := one(v).(protoreflect.Message)
		if b, ok := got.(protoreflect.Message); ok && wroteMessage {
			err = lost(a, b)
		} else if wroteMessage || !slices.Contains([]string{"1", "true", "[49]"}, fmt.Sprint(got)) {
			err = fmt.Errorf("%s is %v", w.FullName(), got)
		}
		return err == nil
	})
	return err
}

// After an accepted change, the library reads all old values with the new schema.
func TestAcceptedChangesKeepValuesReadable(t *testing.T) {
	accepted, refused := 0, 0
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		var messages [3][5]randomField
		for i := range 15 {
			messages[i/5][i%5] = newRandomField(r, i/5)
		}
		syntax := []string{"proto2", "proto3"}[r.IntN(2)]
		before := randomText(syntax, messages)
		for range 1 + r.IntN(2) {
			i := r.IntN(3)
			f, other := &messages[i][r.IntN(5)], newRandomField(r, i)
			*f = []randomField{other, {f.label, other.kind}, {other.label, f.kind}}[r.IntN(3)]
		}
		after := randomText(syntax, messages)
		writer, reader := mustParse(t, before), mustParse(t, after)
		if before == after {
			continue
		}
		if problemsOf(t, reader, writer) != "" {
			refused++
			continue
		}
		accepted++
		oldTypes, newTypes := compile(t, before).Messages(), compile(t, after).Messages()
		for n := range 9 {
			i := n % 3
			written, read := fill(r, dynamicpb.NewMessage(oldTypes.Get(i))).Message(), dynamicpb.NewMessage(newTypes.Get(i))
			data, err := proto.MarshalOptions{Deterministic: true}.Marshal(written.Interface())
			f := codec.Framed{Header: appendIndexes(nil, []int{i}), Data: data}
			if err := errors.Join(err, proto.Unmarshal(data, read), lost(written, read), writer.Validate(f), reader.Validate(f)); err != nil {
				t.Fatalf("seed %d: %v\n%s\n%s", seed, err, before, after)
			}
			text, err := decode(writer, f, 10_000)
			_, data, encodeErr := writer.Encode(text, fmt.Sprint("M", i))
			again := dynamicpb.NewMessage(oldTypes.Get(i))
			if err := errors.Join(err, encodeErr, proto.Unmarshal(data, again)); err != nil || !proto.Equal(again, written.Interface()) {
				t.Fatalf("seed %d: %s becomes %v, %v\n%s", seed, text, again, err, before)
			}
		}
	}
	t.Logf("%d accepted, %d refused", accepted, refused)
	if accepted < 100 || refused < 100 {
		t.Error("the generator is one-sided")
	}
}
