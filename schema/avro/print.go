package avro

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// printer writes a schema byte for byte like Avro's Java library, because Confluent's registry stores that text and derives GUIDs from it.
//
// Deviation: where Java's text would mean another schema or could not be parsed again, ours keeps the meaning. That concerns the types that are
// nested in a reference, and names without a namespace inside of a namespace.
type printer struct {
	out        []byte
	normalize  bool
	sort       bool          // the properties and aliases, which `normalize` does too
	referenced map[name]bool // defined by other schemas
	defined    map[name]bool // nil: write all named types as their full names
	defaults   encoder       // finds the branches of the defaults of unions
}

// outline returns the definition of a named type without those of the named types in it.
func outline(t *avroType) string {
	p := printer{sort: true}
	p.definition(t, "")
	return string(p.out)
}

func (p *printer) sorts() bool { return p.sort || p.normalize }

func (p *printer) raw(s string) { p.out = append(p.out, s...) }

// comma separates an item from the one before it.
func (p *printer) comma() {
	if last := p.out[len(p.out)-1]; last != '[' && last != '{' {
		p.raw(",")
	}
}

func (p *printer) key(key string) {
	p.comma()
	p.string(key)
	p.raw(":")
}

func (p *printer) member(key, text string) {
	p.key(key)
	p.string(text)
}

func (p *printer) string(s string) {
	p.raw(`"`)
	for _, c := range []byte(s) {
		if c >= ' ' && c != '"' && c != '\\' {
			p.out = append(p.out, c)
		} else if i := strings.IndexByte("\"\\\b\f\n\r\t", c); i >= 0 {
			p.out = append(p.out, '\\', `"\bfnrt`[i])
		} else {
			p.out = fmt.Appendf(p.out, `\u%04X`, c)
		}
	}
	p.raw(`"`)
}

func (p *printer) list(key string, items []string) {
	p.key(key)
	p.raw("[")
	for _, s := range items {
		p.comma()
		p.string(s)
	}
	p.raw("]")
}

func (p *printer) known(n name) bool { return p.defined == nil || p.defined[n] || p.referenced[n] }

// schema stops at maxText, far above what Check allows, because a short name in the source can become a long one each time.
func (p *printer) schema(t *avroType, space string) {
	switch {
	case len(p.out) > maxText:
	case t.kind.named() && p.known(t.name):
		p.string(relative(t.name, space, p.known(name{space, t.name.simple})))
	case t.kind.named():
		p.defined[t.name] = true
		p.definition(t, space)
	case t.kind == avroUnion:
		p.raw("[")
		for _, branch := range t.types {
			p.comma()
			p.schema(branch, space)
		}
		p.raw("]")
	case t.kind.primitive() && len(t.extra.items) == 0:
		p.string(t.kind.String())
	default:
		p.raw("{")
		p.member("type", t.kind.String())
		if !t.kind.primitive() {
			p.key(itemsKey(t.kind))
			p.schema(t.types[0], space)
		}
		p.members(&t.extra, t.leadingKeys(), nil)
		p.raw("}")
	}
}

// relative returns how a name is written inside of a namespace. `hidden` says that the simple name alone would mean a type of that namespace.
func relative(n name, space string, hidden bool) string {
	if _, reserved := kindOf(n.simple); n.space == space && !reserved {
		return n.simple
	}
	if n.space == "" && space != "" && hidden {
		return "." + n.simple
	}
	return n.String()
}

func (p *printer) definition(t *avroType, space string) {
	p.raw("{")
	if t.isError && !p.sorts() {
		p.member("type", "error")
	} else {
		p.member("type", t.kind.String())
	}
	p.member("name", t.name.simple)
	if t.name.space != space {
		p.member("namespace", t.name.space)
	}
	if t.doc != nil && (t.doc.text != "" || !p.normalize) {
		p.member("doc", t.doc.text)
	}
	switch t.kind {
	case avroRecord:
		p.key("fields")
		p.raw("[")
		for i := range t.fields {
			p.field(t, i)
		}
		p.raw("]")
	case avroEnum:
		p.list("symbols", t.members.all)
		if t.fallback != nil {
			p.member("default", t.fallback.text)
		}
	default:
		p.key("size")
		p.raw(strconv.Itoa(t.size))
	}
	p.members(&t.extra, t.leadingKeys(), nil)
	var aliases []string
	for _, alias := range sorted(p.sorts(), t.aliases, compareNames) {
		aliases = append(aliases, relative(alias, t.name.space, true))
	}
	if aliases != nil {
		p.list("aliases", aliases)
	}
	p.raw("}")
}

func (p *printer) field(record *avroType, i int) {
	f := &record.fields[i]
	p.comma()
	p.raw("{")
	p.member("name", record.members.all[i])
	p.key("type")
	p.schema(record.types[i], record.name.space)
	if f.doc != nil {
		p.member("doc", f.doc.text)
	}
	if f.fallback != nil {
		p.key("default")
		p.value(f.fallback, record.types[i])
	}
	if f.order != "" {
		p.member("order", f.order)
	}
	if f.aliases != nil {
		p.list("aliases", sorted(p.sorts(), f.aliases, compareUTF16))
	}
	p.members(&f.extra, nil, nil)
	p.raw("}")
}

// members writes the members of an object. Their normal order is `leading`, and then the alphabet. t is the type of a default, or nil.
func (p *printer) members(v *value, leading []string, t *avroType) {
	rank := func(key string) uint { return uint(slices.Index(leading, key)) }
	for _, m := range sorted(p.sorts(), v.items, func(a, b value) int { return cmp.Or(cmp.Compare(rank(a.key), rank(b.key)), compareUTF16(a.key, b.key)) }) {
		var inner *avroType
		if t != nil && t.kind == avroMap {
			inner = t.types[0]
		} else if t != nil && t.kind == avroRecord {
			if i := t.members.find(m.key); i >= 0 {
				inner = t.types[i]
			}
		}
		p.key(m.key)
		p.value(&m, inner)
	}
}

// value writes JSON. If it is a default, t is its type: the normal form of a number depends on it.
func (p *printer) value(v *value, t *avroType) {
	if !p.normalize {
		t = nil
	}
	if t != nil && t.kind == avroUnion && !p.defaults.exhausted() {
		p.defaults.out = p.defaults.out[:0]
		if i := slices.IndexFunc(t.types, func(branch *avroType) bool { return p.defaults.value(branch, v, looseDefault, 0) == nil }); i >= 0 {
			t = t.types[i]
		}
	}
	switch {
	case v.kind == jsonString:
		p.string(v.text)
	case v.kind == jsonObject:
		p.raw("{")
		p.members(v, nil, t)
		p.raw("}")
	case v.kind == jsonArray:
		var inner *avroType
		if t != nil && t.kind == avroArray {
			inner = t.types[0]
		}
		p.raw("[")
		for i := range v.items {
			p.comma()
			p.value(&v.items[i], inner)
		}
		p.raw("]")
	case v.isNumber() && t != nil && t.kind == avroFloat:
		p.float(v, 32)
	case v.kind == jsonFraction || v.kind == jsonInteger && t != nil && t.kind == avroDouble:
		p.float(v, 64)
	case v.text == "-0":
		p.raw("0")
	default:
		p.raw(v.text)
	}
}

// float writes a number like Java's Double.toString.
func (p *printer) float(v *value, bits int) {
	f, _ := strconv.ParseFloat(v.text, 64) // too large a number is infinite
	if bits == 32 {
		f = float64(float32(f))
	}
	if v.text == "-0" {
		f = 0
	}
	var digits, exponent string
	switch abs := math.Abs(f); {
	case math.IsNaN(f):
		p.string("NaN")
		return
	case math.IsInf(f, 1):
		p.string("Infinity")
		return
	case math.IsInf(f, -1):
		p.string("-Infinity")
		return
	case abs == 0 || 1e-3 <= abs && abs < 1e7:
		digits = strconv.FormatFloat(f, 'f', -1, bits)
	default:
		digits, exponent, _ = strings.Cut(strconv.FormatFloat(f, 'e', -1, bits), "e")
		n, _ := strconv.Atoi(exponent)
		exponent = "E" + strconv.Itoa(n)
	}
	if !strings.Contains(digits, ".") {
		digits += ".0"
	}
	p.raw(digits + exponent)
}

// sorted returns a sorted copy if `sort` is true, and otherwise the items themselves.
func sorted[T any](sort bool, items []T, compare func(a, b T) int) []T {
	if !sort || len(items) < 2 {
		return items
	}
	return slices.SortedFunc(slices.Values(items), compare)
}

func compareNames(a, b name) int {
	if a.space == b.space {
		return compareUTF16(a.simple, b.simple)
	}
	return compareUTF16(a.String(), b.String())
}

// compareUTF16 is the order of Java's strings. It differs from that of Go where a character needs two units.
func compareUTF16(a, b string) int {
	for i := range min(len(a), len(b)) {
		if x, y := a[i], b[i]; x != y {
			if min(x, y) >= 0xee && (x >= 0xf0) != (y >= 0xf0) { // U+E000 to U+FFFF come last
				return cmp.Compare(y, x)
			}
			return cmp.Compare(x, y)
		}
	}
	return cmp.Compare(len(a), len(b))
}
