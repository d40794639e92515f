package jsonschema

import (
	_ "embed"
	"encoding/json"
	"net/url"
)

// metaSchemas has the official meta-schemas by their paths on json-schema.org. They are from the package jsonschema-specifications 2025.9.1.
//
//go:embed jsonschema-specifications/schemas.min.json
var metaSchemas string

// metaSchema returns the built-in schema with a URI, or nil.
func (c *compiler) metaSchema(uri *url.URL) *other {
	if uri.Host != "json-schema.org" {
		return nil
	}
	if c.meta == nil {
		var texts map[string]json.RawMessage
		json.Unmarshal([]byte(metaSchemas), &texts) // the tests read the same text
		c.meta = make(map[string]*other)
		for path, text := range texts {
			c.meta[path] = &other{text: string(text), builtIn: true}
		}
	}
	return c.meta[uri.Path]
}
