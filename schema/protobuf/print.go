package protobuf

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// printer writes a file as text. Registries store this text and compare it, so a change of the layout gives known schemas new ids.
type printer struct {
	*Schema
	sorted bool
	bare   bool // without extensions
	out    []byte
	indent int
	inside string // the full name of the message that is being printed, or of the package
	spent  int    // on options
}

// print returns false if the text would be too long. A few bytes of a descriptor can stand for a long name.
func (s *Schema) print(sorted bool) (text string, ok bool) {
	return s.printWith(printer{sorted: sorted})
}

// WithoutExtensions is like Text, without extensions, their ranges, and custom options other than Confluent's.
func (s *Schema) WithoutExtensions() string {
	if text, ok := s.printWith(printer{bare: true}); ok {
		return text
	}
	return s.source
}

func (s *Schema) printWith(p printer) (text string, ok bool) {
	p.Schema, p.inside = s, s.scope
	d := s.desc
	if d.Edition != nil {
		p.line(`edition = "2023";`)
	} else {
		p.line("syntax = %q;", cmp.Or(d.GetSyntax(), "proto2"))
	}
	if s.scope != "" {
		p.line("package %s;", d.GetPackage())
	}
	p.gap()
	p.imports()
	p.gap()
	p.statements(d, d.Options)
	b := p.newBody(s.messages, nil, unless(p.bare, d.Extension), false)
	p.extensions(b, unless(p.bare, d.Extension))
	p.flush(b, len(b.types))
	p.enums(d.EnumType)
	for _, service := range d.Service {
		p.service(service)
	}
	return strings.TrimRight(string(p.out), "\n") + "\n", p.spend(0)
}

// spend reports whether the text is still short enough.
func (p *printer) spend(n int) bool {
	p.spent += n
	return p.spent <= maxText && len(p.out) <= maxText
}

func (p *printer) line(format string, args ...any) {
	if p.spend(0) {
		p.out = append(fmt.Appendf(append(p.out, strings.Repeat("  ", p.indent)...), format, args...), '\n')
	}
}

// gap writes an empty line between the parts of the file.
func (p *printer) gap() {
	if p.indent == 0 && p.out[len(p.out)-2] != '\n' {
		p.out = append(p.out, '\n')
	}
}

func (p *printer) block(head string, body func()) {
	p.gap()
	p.line("%s {", head)
	p.indent++
	body()
	p.indent--
	p.line("}")
}

func (p *printer) statements(owner, options proto.Message) {
	for _, o := range p.options(owner, options) {
		p.line("option %s;", o)
	}
}

func brackets(options []string) string {
	if len(options) == 0 {
		return ""
	}
	return " [" + strings.Join(options, ", ") + "]"
}

func (p *printer) imports() {
	kinds := map[int32]string{}
	for _, i := range p.desc.WeakDependency {
		kinds[i] = "weak "
	}
	for _, i := range p.desc.PublicDependency {
		kinds[i] = "public "
	}
	var imports []string
	for i, path := range p.desc.Dependency {
		imports = append(imports, kinds[int32(i)]+quote(path))
	}
	slices.Sort(imports)
	for _, i := range imports {
		p.line("import %s;", i)
	}
}

// body has the messages that a file or a message defines. A map or a group defines its message where the field stands. The printer puts the other
// messages between such fields, so that they keep their indexes.
type body struct {
	types   []*protoType
	inField map[*descriptorpb.FieldDescriptorProto]*protoType
	places  []int // the indexes of the types in inField that are not printed yet
	hidden  map[*protoType]bool
	next    int // the types before this index are printed
}

func (p *printer) newBody(types []*protoType, fields, extensions []*descriptorpb.FieldDescriptorProto, spellEntries bool) *body {
	b := &body{types: types, inField: map[*descriptorpb.FieldDescriptorProto]*protoType{}, hidden: map[*protoType]bool{}}
	own := map[string]*protoType{}
	for _, t := range types {
		own[t.name] = t
	}
	for _, d := range slices.Concat(fields, extensions) {
		t := own[d.GetTypeName()]
		if t == nil || b.hidden[t] {
			continue
		}
		isGroup := d.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP && d.GetName() == strings.ToLower(t.desc.GetName())
		if isGroup || !spellEntries && isMapOf(d, t) {
			b.inField[d], b.hidden[t] = t, true
		}
	}
	for i, t := range types {
		if b.hidden[t] {
			b.places = append(b.places, i)
		}
	}
	return b
}

// isMapOf reports whether map<> gives this field and its entry.
func isMapOf(d *descriptorpb.FieldDescriptorProto, t *protoType) bool {
	name := jsonName("_"+d.GetName()) + "Entry"
	return t.isEntry && t.desc.GetName() == name && len(t.ordered) == 2 && t.fields[1] != nil && t.fields[2] != nil &&
		d.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED && d.Extendee == nil
}

// flush prints the messages before an index.
func (p *printer) flush(b *body, end int) {
	for ; b.next < end; b.next++ {
		if t := b.types[b.next]; !b.hidden[t] {
			p.block("message "+t.desc.GetName(), func() { p.message(t) })
		}
	}
}

// before prints the messages that must stand before the types of these fields.
func (p *printer) before(b *body, fields ...*descriptorpb.FieldDescriptorProto) {
	if slices.ContainsFunc(fields, func(d *descriptorpb.FieldDescriptorProto) bool { return b.inField[d] != nil }) {
		p.flush(b, b.places[0])
	}
}

func (p *printer) message(t *protoType) {
	d, outer := t.desc, p.inside
	p.statements(d, d.Options)
	var spans []span
	for _, r := range d.ReservedRange {
		spans = append(spans, span{int64(r.GetStart()), int64(r.GetEnd()) - 1})
	}
	p.reserved(spans, d.ReservedName, int64(protowire.MaxValidNumber))
	for _, r := range sortedIf(p.sorted, unless(p.bare, d.ExtensionRange), (*descriptorpb.DescriptorProto_ExtensionRange).GetStart) {
		p.line("extensions %s%s;", span{int64(r.GetStart()), int64(r.GetEnd()) - 1}.text(int64(protowire.MaxValidNumber)), brackets(p.options(r, r.Options)))
	}
	p.inside = t.name
	b := p.newBody(t.inner, d.Field, unless(p.bare, d.Extension), t.spellsEntries)
	// The oneofs follow the other fields, since Java's client sends them so.
	var oneofs []int32
	members := map[int32][]*descriptorpb.FieldDescriptorProto{}
	for _, f := range sortedIf(p.sorted, t.ordered, func(f *protoField) protowire.Number { return f.number }) {
		if f.oneof == "" {
			p.before(b, f.desc)
			p.field(b, f.desc, p.label(f.desc))
			continue
		}
		i := f.desc.GetOneofIndex()
		if members[i] == nil {
			oneofs = append(oneofs, i)
		}
		members[i] = append(members[i], f.desc)
	}
	for _, i := range oneofs {
		p.before(b, members[i]...)
		p.block("oneof "+d.OneofDecl[i].GetName(), func() {
			p.statements(d.OneofDecl[i], d.OneofDecl[i].Options)
			for _, f := range members[i] {
				p.field(b, f, "")
			}
		})
	}
	p.extensions(b, unless(p.bare, d.Extension))
	p.flush(b, len(b.types))
	p.enums(d.EnumType)
	p.inside = outer
}

func unless[T any](drop bool, items []T) []T {
	if drop {
		return nil
	}
	return items
}

func sortedIf[T any, K cmp.Ordered](sorted bool, items []T, key func(T) K) []T {
	if !sorted {
		return items
	}
	return slices.SortedStableFunc(slices.Values(items), func(a, b T) int { return cmp.Compare(key(a), key(b)) })
}

func (p *printer) label(d *descriptorpb.FieldDescriptorProto) string {
	switch {
	case d.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED:
		return "repeated "
	case d.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REQUIRED:
		return "required "
	case p.proto2() || d.GetProto3Optional() && p.desc.Edition == nil:
		return "optional "
	}
	return ""
}

func (p *printer) field(b *body, d *descriptorpb.FieldDescriptorProto, label string) {
	var options []string
	if d.DefaultValue != nil {
		options = append(options, "default = "+defaultText(d))
	}
	if d.GetJsonName() != jsonName(d.GetName()) {
		options = append(options, "json_name = "+quote(d.GetJsonName()))
	}
	tail := fmt.Sprintf(" = %d%s", d.GetNumber(), brackets(append(options, p.options(d, d.Options)...)))
	t := b.inField[d]
	if t == nil {
		p.line("%s%s %s%s;", label, p.typeOf(d), d.GetName(), tail)
		return
	}
	b.places = b.places[1:]
	if d.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP {
		p.block(label+"group "+t.desc.GetName()+tail, func() { p.message(t) })
	} else {
		p.line("map<%s, %s> %s%s;", p.typeOf(t.fields[1].desc), p.typeOf(t.fields[2].desc), d.GetName(), tail)
	}
}

// typeOf returns the type of a field: its own name if that is enough, and otherwise its full name. No keyword begins with a capital.
func (p *printer) typeOf(d *descriptorpb.FieldDescriptorProto) string {
	if d.TypeName == nil {
		return protoreflect.Kind(d.GetType()).String()
	}
	t, short := p.names.typeNamed(d.GetTypeName()), lastPart(d.GetTypeName())
	if t != nil && short != "" && 'A' <= short[0] && short[0] <= 'Z' && find(p.names.typeNamed, short, p.inside) == t {
		return short
	}
	return d.GetTypeName()
}

func (p *printer) extensions(b *body, all []*descriptorpb.FieldDescriptorProto) {
	all = sortedIf(p.sorted, sortedIf(p.sorted, all, (*descriptorpb.FieldDescriptorProto).GetNumber), (*descriptorpb.FieldDescriptorProto).GetExtendee)
	for len(all) > 0 {
		n := 1
		for n < len(all) && all[n].GetExtendee() == all[0].GetExtendee() && b.inField[all[n]] == nil {
			n++
		}
		p.before(b, all[0])
		p.block("extend "+all[0].GetExtendee(), func() {
			for _, d := range all[:n] {
				p.field(b, d, p.label(d))
			}
		})
		all = all[n:]
	}
}

func (p *printer) enums(enums []*descriptorpb.EnumDescriptorProto) {
	for _, e := range sortedIf(p.sorted, enums, (*descriptorpb.EnumDescriptorProto).GetName) {
		p.block("enum "+e.GetName(), func() {
			p.statements(e, e.Options)
			var spans []span
			for _, r := range e.ReservedRange {
				spans = append(spans, span{int64(r.GetStart()), int64(r.GetEnd())})
			}
			p.reserved(spans, e.ReservedName, math.MaxInt32)
			first := min(len(e.Value), 1) // the default
			for _, v := range slices.Concat(e.Value[:first], sortedIf(p.sorted, e.Value[first:], (*descriptorpb.EnumValueDescriptorProto).GetNumber)) {
				p.line("%s = %d%s;", v.GetName(), v.GetNumber(), brackets(p.options(v, v.Options)))
			}
		})
	}
}

// span is a range of numbers that includes both ends.
type span struct{ first, last int64 }

func (s span) text(highest int64) string {
	switch s.last {
	case s.first:
		return fmt.Sprint(s.first)
	case highest:
		return fmt.Sprint(s.first, " to max")
	}
	return fmt.Sprint(s.first, " to ", s.last)
}

func (p *printer) reserved(spans []span, names []string, highest int64) {
	spans = sortedIf(p.sorted, spans, func(s span) int64 { return s.first })
	for i, s := range spans {
		if p.sorted && i+1 < len(spans) && spans[i+1].first == s.last+1 {
			spans[i+1].first = s.first
		} else {
			p.line("reserved %s;", s.text(highest))
		}
	}
	for _, name := range sortedIf(p.sorted, names, func(name string) string { return name }) {
		if p.desc.Edition == nil {
			name = quote(name)
		}
		p.line("reserved %s;", name)
	}
}

func (p *printer) service(s *descriptorpb.ServiceDescriptorProto) {
	stream := map[bool]string{true: "stream "}
	p.block("service "+s.GetName(), func() {
		p.statements(s, s.Options)
		for _, m := range s.Method {
			head := fmt.Sprintf("rpc %s(%s%s) returns (%s%s)", m.GetName(), stream[m.GetClientStreaming()], m.GetInputType(),
				stream[m.GetServerStreaming()], m.GetOutputType())
			if len(p.options(m, m.Options)) == 0 {
				p.line("%s;", head)
			} else {
				p.block(head, func() { p.statements(m, m.Options) })
			}
		}
	})
}
