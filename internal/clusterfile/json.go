package clusterfile

import (
	"bytes"
	"encoding/json"
	"strings"

	"go.yaml.in/yaml/v4"
)

// appendJSON converts a node to JSON. It keeps the order of keys and the digits of numbers.
func (p *parser) appendJSON(out []byte, n *yaml.Node) []byte {
	switch n.Kind {
	case yaml.MappingNode:
		return appendObject(out, p.entries(n, "a mapping"), func(out []byte, e entry) []byte {
			return p.appendJSON(out, e.value)
		})
	case yaml.SequenceNode:
		return appendArray(out, n.Content, p.appendJSON)
	}

	switch tag := n.ShortTag(); {
	case isNull(n):
		return append(out, "null"...)
	case tag == "!!bool" && json.Valid([]byte(strings.ToLower(n.Value))):
		return append(out, strings.ToLower(n.Value)...)
	case (tag == "!!int" || tag == "!!float") && json.Valid([]byte(n.Value)):
		return append(out, n.Value...)
	}
	return appendString(out, n.Value)
}

func appendObject(out []byte, entries []entry, appendValue func([]byte, entry) []byte) []byte {
	out = append(out, '{')
	for i, e := range entries {
		if i > 0 {
			out = append(out, ',')
		}
		out = append(appendString(out, e.name), ':')
		out = appendValue(out, e)
	}
	return append(out, '}')
}

func appendArray(out []byte, items []*yaml.Node, appendItem func([]byte, *yaml.Node) []byte) []byte {
	out = append(out, '[')
	for i, item := range items {
		if i > 0 {
			out = append(out, ',')
		}
		out = appendItem(out, item)
	}
	return append(out, ']')
}

func appendString(out []byte, text string) []byte {
	buffer := bytes.NewBuffer(out)
	encoder := json.NewEncoder(buffer)
	encoder.SetEscapeHTML(false)
	encoder.Encode(text) // encoding a string into a buffer cannot fail
	return bytes.TrimSuffix(buffer.Bytes(), []byte("\n"))
}
