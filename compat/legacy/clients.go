package main

import (
	"slices"
	"strings"
)

// client describes what an old client supports. FINDINGS.md explains the quirks.
type client struct {
	name       string   // the argument of drivers/start
	codecs     []string // in addition to none
	timestamps bool     // false for message format v0
	mechanisms []string // the SASL mechanisms that it uses with SaslHandshake v0

	sendsEmptyAsNull  bool
	stallsInFailover  bool // its consumer can stop fetching
	crashesInFailover bool // its background threads can die
	linksLZ4Blocks    bool // Kafka rejects such a batch if it has more than one block
}

var clients = []client{
	{name: "java-0.9.0.1", codecs: []string{"gzip", "snappy", "lz4"}},
	{name: "java-0.10.2.2", codecs: []string{"gzip", "snappy", "lz4"}, timestamps: true, mechanisms: []string{plain}},
	{name: "kafka-node", codecs: []string{"gzip", "snappy"}, timestamps: true, stallsInFailover: true},
	{name: "pykafka", codecs: []string{"gzip", "snappy", "lz4"}, linksLZ4Blocks: true, crashesInFailover: true},
	{name: "kafka-python", codecs: []string{"gzip", "snappy", "lz4"}, timestamps: true, mechanisms: []string{plain, scramSHA256}},
	{name: "faust", codecs: []string{"gzip", "snappy", "lz4", "zstd"}, timestamps: true},
	{name: "sarama", codecs: []string{"gzip", "snappy", "lz4"}, timestamps: true, mechanisms: []string{plain}},
	{name: "kcat", codecs: []string{"gzip", "snappy", "lz4"}, sendsEmptyAsNull: true},
}

// edgeCases returns the edge cases that the client can produce.
func (c client) edgeCases(label, codec string) []record {
	records := edgeCases(label)
	if c.linksLZ4Blocks && codec == "lz4" {
		records[largeRecord].value = text("%s", strings.Repeat("one block ", 4000))
	}
	if c.sendsEmptyAsNull {
		return slices.DeleteFunc(records, func(r record) bool { return r.key == "" || r.value == "" })
	}
	return records
}

// view returns records as the client's message format represents them.
func (c client) view(records []record) []record {
	if c.timestamps {
		return records
	}
	return withTimestamp(records, noTimestamp)
}
