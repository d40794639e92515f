package main

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	noTimestamp   = -1
	createTimeAge = time.Hour // how far the producers' timestamps are in the past
	largeRecord   = 4         // an index in edgeCases
)

// field is a key or a value in the drivers' encoding, which distinguishes null from empty.
type field string

const null field = "-"

func encode(data []byte) field {
	if data == nil {
		return null
	}
	return field(base64.StdEncoding.EncodeToString(data))
}

func text(format string, args ...any) field { return encode(fmt.Appendf([]byte{}, format, args...)) }

func (f field) decode() ([]byte, error) {
	if f == null {
		return nil, nil
	}
	return base64.StdEncoding.DecodeString(string(f))
}

type record struct {
	partition  int32
	offset     int64
	timestamp  int64
	key, value field
}

func (r record) String() string {
	return fmt.Sprintf("{partition %d, offset %d, timestamp %d, key %.40q, value %.40q (length %d)}",
		r.partition, r.offset, r.timestamp, r.key, r.value, len(r.value))
}

// formatBatch returns the input line for a producer.
func formatBatch(batch []record) string {
	var words []string
	for _, r := range batch {
		words = append(words, fmt.Sprintf("%d:%s:%s", r.timestamp, r.key, r.value))
	}
	return strings.Join(words, " ")
}

// parseRecord parses an output line of a consumer.
func parseRecord(line string) (r record, err error) {
	var fields string
	if _, err := fmt.Sscanf(line, "%d %d %d:%s", &r.partition, &r.offset, &r.timestamp, &fields); err != nil {
		return r, fmt.Errorf("the consumer printed %.200q: %w", line, err)
	}
	key, value, _ := strings.Cut(fields, ":")
	r.key, r.value = field(key), field(value)
	return r, nil
}

// numbered returns n distinct, compressible records. Their timestamps decrease, so they differ from the append time and
// the last one is not the maximum.
func numbered(label string, n int) []record {
	records := make([]record, n)
	began := time.Now().Add(-createTimeAge).UnixMilli()
	for i := range records {
		value := text("%s %d %s", label, i, strings.Repeat("compressible ", 20))
		records[i] = record{timestamp: began - int64(i)*7, key: text("%s-%d", label, i), value: value}
	}
	return records
}

// edgeCases returns a batch with null, empty, binary and large fields.
func edgeCases(label string) []record {
	var allBytes []byte
	for b := range 256 {
		allBytes = append(allBytes, byte(b))
	}
	records := numbered(label, 12)
	records[1].key = null
	records[2].value = null
	records[3].key, records[3].value = encode(allBytes), encode(allBytes)
	records[largeRecord].value = encode(slices.Repeat(allBytes, 400)) // spans several Snappy and LZ4 blocks
	records[5].key = ""
	records[6].value = ""
	return records
}

func withTimestamp(records []record, timestamp int64) []record {
	records = slices.Clone(records)
	for i := range records {
		records[i].timestamp = timestamp
	}
	return records
}

// compare returns an error that describes the first difference.
func compare(reader string, got, want []record) error {
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return fmt.Errorf("%s read %v, want %v", reader, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("%s read %d records, want %d", reader, len(got), len(want))
	}
	return nil
}
