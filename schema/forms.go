package schema

import (
	"strings"

	"blumfeld/schema/avro"
	"blumfeld/schema/jsonschema"
	"blumfeld/schema/protobuf"
)

// Identity is the same for schemas that Confluent's registry takes for equal. It is not stored, so it can change.
func (s *Schema) Identity(normalize bool) string {
	if a, ok := s.parsed.(*avro.Schema); ok {
		return a.Identity(normalize)
	}
	if normalize {
		return s.Normalized()
	}
	return s.Text()
}

// Formatter returns what prints schemas of a type for the parameter `format` of a registry, or nil if the type has no such format.
func Formatter(schemaType, format string) func(*Schema) string {
	switch [2]string{schemaType, strings.ToLower(format)} {
	case [2]string{"AVRO", "resolved"}:
		return func(s *Schema) string { return s.parsed.(*avro.Schema).Resolved() }
	case [2]string{"PROTOBUF", "serialized"}:
		return (*Schema).Serialized
	case [2]string{"PROTOBUF", "ignore_extensions"}:
		return func(s *Schema) string { return s.parsed.(*protobuf.Schema).WithoutExtensions() }
	}
	return nil
}

// Warnings names the parts of a valid schema that do not work as its author expects.
func (s *Schema) Warnings() []string {
	if j, ok := s.parsed.(*jsonschema.Schema); ok {
		return j.Warnings()
	}
	if err := s.CheckDefaults(); err != nil {
		return []string{err.Error()}
	}
	return nil
}
