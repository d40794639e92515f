package clusterfile

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"blumfeld/internal/lib/textfile"
)

// parseRecords reads the seed records of a topic: a path, or a list with one item for each line of such a file.
func (p *parser) parseRecords(n *yaml.Node) []Record {
	if n.Kind == yaml.ScalarNode {
		return p.readRecords(n)
	}
	var records []Record
	for _, item := range p.items(n, "records") {
		known := len(p.problems)
		line := p.appendRecord(nil, item)
		if len(p.problems) > known {
			continue
		}
		r, err := p.parseLine(line)
		if err != nil {
			p.failf(item, "%w", err)
			continue
		}
		records = append(records, Record{Position: p.at(item), Record: r})
	}
	return records
}

// readRecords stops at the first invalid line, because in a file of another format every line is invalid.
func (p *parser) readRecords(n *yaml.Node) []Record {
	if strings.HasPrefix(strings.TrimSpace(n.Value), "{") {
		p.failf(n, "records must be a path or a list; begin each inline record with -")
		return nil
	}
	data, path, ok := p.readFile(n, "records", maxRecords)
	if !ok {
		return nil
	}
	if line := textfile.FirstLatin1(data); line > 0 {
		p.problems = append(p.problems, Position{path, line}.Errorf("the line is not UTF-8; save the file as UTF-8"))
		return nil
	}
	lines, err := textfile.Lines(data)
	if err != nil {
		p.problems = append(p.problems, &Problem{Position{Path: path}, err})
		return nil
	}

	var records []Record
	for i, line := range lines {
		at := Position{path, i + 1}
		r, err := p.parseLine([]byte(line))
		if err != nil {
			const format = `%w; each line must be one object, such as {"key":"k","value":"v"}`
			p.problems = append(p.problems, at.Errorf(format, err))
			return nil
		}
		if r != nil {
			records = append(records, Record{Position: at, Record: r})
		}
	}
	return records
}

// appendRecord converts an inline record to a line of JSON.
func (p *parser) appendRecord(out []byte, n *yaml.Node) []byte {
	keys := []string{"key", "value", "headers", "partition", "timestamp"}
	fromConsume := []string{"decoded_key", "decoded_value", "topic", "offset"}
	return appendObject(out, p.entries(n, "a record"), func(out []byte, e entry) []byte {
		switch {
		case !slices.Contains(keys, e.name) && !slices.Contains(fromConsume, e.name):
			p.unknownKey(e, "a record", keys)
			return out
		case e.name == "key" || e.name == "value" || e.name == "topic":
			return p.appendBytes(out, e)
		case e.name == "headers":
			return appendArray(out, p.items(e.value, "headers"), func(out []byte, header *yaml.Node) []byte {
				return appendObject(out, p.entries(header, "a header"), p.appendBytes)
			})
		case strings.HasPrefix(e.name, "decoded_") || isNull(e.value):
			return p.appendJSON(out, e.value)
		}
		return strconv.AppendInt(out, p.integer(e.value, e.name, -1, math.MaxInt64), 10)
	})
}

// appendBytes converts a key or value. Any scalar but null is text, so that key: 007 keeps its zeros. A mapping or a
// list stands for its JSON.
func (p *parser) appendBytes(out []byte, e entry) []byte {
	n := e.value
	switch {
	case isNull(n):
		return append(out, "null"...)
	case n.Kind == yaml.ScalarNode:
		return appendString(out, n.Value)
	case n.Kind == yaml.MappingNode && len(n.Content) == 2 && n.Content[0].Value == "base64":
		text, _ := p.text(n.Content[1], "base64")
		return append(appendString(append(out, `{"base64":`...), text), '}')
	}
	return appendString(out, string(p.appendJSON(nil, n)))
}
