package protobuf

import (
	"errors"
	"math"
	"math/rand/v2"
	"testing"

	"blumfeld/schema/codec"

	linked "github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

func oneOf[T any](g *rand.Rand, from ...T) T { return from[g.IntN(len(from))] }

// fillAtRandom also makes values that the mapping to JSON forbids, and Structs whose members have the names of their own fields.
func fillAtRandom(g *rand.Rand, m protoreflect.Message, depth int) {
	fields := m.Descriptor().Fields()
	for _, i := range g.Perm(fields.Len()) {
		f := fields.Get(i)
		if f.Cardinality() != protoreflect.Required && m.Descriptor().Name() != "Value" && (depth <= 0 || g.IntN(fields.Len()+1) > 3 || g.IntN(5) == 0) {
			continue
		}
		for range 1 + g.IntN(2) {
			switch {
			case f.IsMap():
				entries := m.Mutable(f).Map()
				entries.Set(randomLike(g, f.MapKey().Default(), 0).MapKey(), randomLike(g, entries.NewValue(), depth))
			case f.IsList():
				items := m.Mutable(f).List()
				items.Append(randomLike(g, items.NewElement(), depth))
			default:
				m.Set(f, randomLike(g, m.NewField(f), depth))
			}
		}
		if m.Descriptor().Name() == "Value" {
			return
		}
	}
}

func randomLike(g *rand.Rand, like protoreflect.Value, depth int) protoreflect.Value {
	n, x := oneOf(g, 0, 1, -1, 5e8, math.MinInt64, g.Int64()), oneOf(g, 0, 5, 0.1, -1e30, math.NaN(), math.Inf(-1), g.NormFloat64())
	v := like.Interface()
	switch old := v.(type) {
	case protoreflect.Message:
		fillAtRandom(g, old, depth-1)
	case bool:
		v = n > 0
	case int32:
		v = int32(n)
	case int64:
		v = n
	case uint32:
		v = uint32(n)
	case uint64:
		v = uint64(n)
	case float32:
		v = float32(x)
	case float64:
		v = x
	case protoreflect.EnumNumber:
		v = oneOf(g, old, old, 1)
	case []byte:
		v = []byte(oneOf(g, "", "\x08\x01", "\x48\x01", "\xff"))
	case string:
		v = oneOf(g, "", "fields", "string_value", "stringValue", "bool_value", "@type", "NaN", "a,B", "é\n\"", "x/k.M", "x/google.protobuf.Duration")
	}
	return protoreflect.ValueOf(v)
}

func TestRandomMessagesComeBack(t *testing.T) {
	for _, source := range []string{knownProto, withoutOptions.Replace(shopProto), samples["proto2"]} {
		s, messages := mustParse(t, source, priceFile, rulesFile), compile(t, source).Messages()
		for seed := range uint64(1500) {
			g := rand.New(rand.NewPCG(seed, 0))
			m := messages.Get(g.IntN(messages.Len()))
			want, got := dynamicpb.NewMessage(m), dynamicpb.NewMessage(m)
			fillAtRandom(g, want, 4)
			data, err := proto.MarshalOptions{Deterministic: true}.Marshal(want)
			text, undecoded := decode(s, codec.Framed{Header: appendIndexes(nil, []int{m.Index()}), Data: data}, 1<<20)
			_, again, unencoded := s.Encode(text, string(m.Name()))
			if err := errors.Join(err, undecoded, unencoded, proto.Unmarshal(again, got)); err != nil || !proto.Equal(got, want) {
				t.Fatalf("seed %d: %v is %s, and then %v, %v", seed, want, text, got, err)
			}
		}
	}
}

func TestWellKnownTypesHaveTheirForms(t *testing.T) {
	s, reference := mustParse(t, knownProto), compile(t, knownProto)
	for _, text := range []string{
		`{"took":"2s","mask":"a.fooBar,b","big":0}`, `{"took":"-0.000001s","mask":""}`, `{"took":"1000.500s"}`, `{"s":{},"v":null,"l":[]}`,
		`{"s":{"fields":{}}}`, `{"s":{"fields":{"a":{}}}}`, `{"s":{"fields":null},"v":{"stringValue":null}}`, `{"s":{"a":[1,null,{"b":true}]}}`,
		`{"any":{"@type":"x/k.M","text":"a"}}`, `{"any":{"@type":"x/k.M"}}`, `{"any":{"@type":"x/google.protobuf.Duration","value":"1s"}}`,
	} {
		want, got := dynamicpb.NewMessage(reference.Messages().Get(0)), dynamicpb.NewMessage(reference.Messages().Get(0))
		indexes, data, err := s.Encode([]byte(text), "")
		err = errors.Join(err, proto.Unmarshal(data, got), protojson.UnmarshalOptions{Resolver: linked.ResolverFromFile(reference)}.Unmarshal([]byte(text), want))
		if back, _ := decode(s, codec.Framed{Header: indexes, Data: data}, 1000); err != nil || string(back) != text || !proto.Equal(got, want) {
			t.Errorf("%s is %v, and then %s, %v", text, got, back, err)
		}
	}
}

func TestJSONComesBackAs(t *testing.T) {
	const events = `package e; message Opened { optional int32 id = 1; extensions 5 to 9; } message Closed { optional int32 id = 1; optional bool ok = 2; }
		extend Opened { optional int32 x = 5; repeated string y = 6; }`
	const lookalike = `{"v":{"struct_value":{"fields":{"bool_value":{"bool_value":true}}}}}`
	for _, tc := range [][3]string{
		{knownProto, `{"took":{"seconds":2},"s":{"fields":{"a":{"list_value":{}}}},"l":{},"big":{}}`, `{"took":"2s","s":{"a":[]},"big":0,"l":[]}`},
		{knownProto, `{"at":"2026-01-31 15:00:00+0100"}`, `{"at":"2026-01-31T14:00:00Z"}`},
		{knownProto, lookalike, lookalike},
		{knownProto, `{"s":{"fields":{"a":{"numberValue":"1"}}},"v":{"stringValue":"a"},"l":{"values":[{"boolValue":true}]}}`, `{"s":{"a":1},"v":"a","l":[true]}`},
		{knownProto, `{"s":{"fields":{"a":{"bool_value":true},"b":{}}}}`, `{"s":{"a":true,"b":null}}`},
		{events, `{"@type":"Closed","id":7}`, `{"@type":"e.Closed","id":7}`},
		{events, `{"@type":"e.Closed","ok":true}`, `{"ok":true}`},
		{events, `{"[e.y]":["a"],"[e.x]":1,"id":7}`, `{"id":7,"[e.x]":1,"[e.y]":["a"]}`},
	} {
		s := mustParse(t, tc[0])
		indexes, data, err := s.Encode([]byte(tc[1]), "")
		if got, _ := decode(s, codec.Framed{Header: indexes, Data: data}, 1000); err != nil || string(got) != tc[2] {
			t.Errorf("%s comes back as %s, %v; want %s", tc[1], got, err, tc[2])
		}
	}
}
