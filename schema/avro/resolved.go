package avro

// Resolved is like Text, with the types of its references written inline.
func (s *Schema) Resolved() string { return s.resolve(printer{}) }

// Identity is the same for schemas that Java takes for equal: the order of properties and aliases does not count, nor whether a type is inline
// or in a reference.
func (s *Schema) Identity(normalize bool) string {
	return s.resolve(printer{sort: true, normalize: normalize})
}

func (s *Schema) resolve(p printer) string {
	p.defined = make(map[name]bool)
	if p.schema(s.root, ""); len(p.out) > maxText { // the printer has left out types
		return s.Text()
	}
	return string(p.out)
}
