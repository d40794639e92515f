package records

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/admin/jsonl"
	"blumfeld/cli/call"
	"blumfeld/cli/internal/topicread"
	"blumfeld/cli/schemas"
	"blumfeld/cli/terminal"
	"blumfeld/internal/lib/system"
)

// produceFlags are the flags of produce.
type produceFlags struct {
	key, separator, partition, compression string
	hasKey, tombstones                     bool
	headers                                []string

	jsonKeys, jsonValues bool // they have a schema
}

func produceCommand(c *call.Call) *cobra.Command {
	var f produceFlags
	var encoder schemas.Encoder
	cmd := &cobra.Command{
		Use:   "produce TOPIC",
		Short: "Produce each line of standard input as a record",
		Long: "Produce each line of standard input as a record. Exits with code 0 only if all records are acknowledged.\n" +
			"With --json, each line is a record in the format of consume --json.\n" +
			"If the topic has a schema, keys and values are read as JSON and encoded with the latest schema version.",
		Example: "  echo hello | blumfeld produce demo\n" +
			"  echo 'anna:{\"total\":42}' | blumfeld produce orders -K : -H source=web\n" +
			"  blumfeld consume orders --exit --json | blumfeld produce orders-copy --json",
		Args: cobra.ExactArgs(1), ValidArgsFunction: call.First(c.Topics),
	}
	flags := cmd.Flags()
	flags.StringVarP(&f.key, "key", "k", "", "use this `KEY` for all records")
	flags.StringVarP(&f.separator, "key-separator", "K", "", "split each line into key and value at `TEXT`")
	flags.StringArrayVarP(&f.headers, "header", "H", nil, "add the header `NAME=VALUE` to all records; repeatable")
	flags.StringVarP(&f.partition, "partition", "p", "", "produce to this partition `NUMBER`; auto ignores the partitions in JSON input")
	flags.BoolVar(&f.tombstones, "tombstones", false, "produce empty values as null, which deletes the key from a compacted topic")
	flags.StringVarP(&f.compression, "compression", "z", "none", "compression `CODEC`: none, gzip, snappy, lz4 or zstd")
	encoder.AddFlags(cmd)
	cmd.MarkFlagsMutuallyExclusive("key", "key-separator")
	cmd.RunE = c.Run(func(ctx context.Context, args []string) error {
		f.hasKey = flags.Changed("key")
		if flags.Changed("key-separator") && (f.separator == "" || c.AsJSON) {
			return call.Errorf(call.Usage, "--key-separator must not be empty and cannot be used with --json")
		}
		parse, err := f.parser(c.AsJSON)
		if err != nil {
			return call.Errorf(call.Usage, "%w", err)
		}
		compression, err := Compression(f.compression)
		if err != nil {
			return call.Errorf(call.Usage, "%w", err)
		}
		if err := Reach(ctx, c); err != nil {
			return err
		}
		if err := encoder.Open(ctx, c, args[0]); err != nil {
			return err
		}
		f.jsonKeys, f.jsonValues = encoder.HasSchemas()
		in := input{produceFlags: &f, call: c, parse: parse, encoder: &encoder}
		record := func(line []byte) (*kgo.Record, error) { return in.record(ctx, line) }
		err = produce(ctx, Producer{Call: c, Topic: args[0], Parse: record, Options: []kgo.Opt{compression}, notesNewTopic: true, refusesMirror: true})
		if n := in.skipped.Load(); n > 0 {
			c.Notef("Skipped %s. Use --tombstones to produce empty lines as null values.\n", terminal.Count(int(n), "empty line"))
		}
		return err
	})
	return cmd
}

func produce(ctx context.Context, p Producer) error {
	c := p.Call
	if c.InIsTerminal {
		c.Notef("Each line becomes a record. Press %s to finish.\n", system.EndOfInput)
	}
	n, err := p.Run(ctx)
	if c.InIsTerminal && errors.Is(err, context.Canceled) { // people also end their input with Ctrl-C
		err = nil
	}
	if n > 0 && (c.ErrIsTerminal || err != nil) {
		c.Notef("Wrote %s to %s.\n", terminal.Count(n, "record"), p.Topic)
	}
	switch {
	case errors.Is(err, kerr.InvalidRecord):
		return call.Errorf(call.Failed, "%w", err).Try("If the topic is compacted, each record needs a key: see --key and --key-separator. " +
			"If the topic validates schemas, produce JSON without --raw to see which field is invalid. See blumfeld schema list.")
	case errors.Is(err, jsonl.ErrNoRecord):
		return call.Errorf(call.Failed, "%w", err).Try(`With --json, each line must look like {"key":"k","value":"v"}. Omit --json to use the whole line as the value.`)
	}
	return explainWrite(err, p.Topic)
}

// explainWrite adds the exit code and the remedy to the errors that do not depend on the kind of input.
func explainWrite(err error, topic string) error {
	switch {
	case errors.Is(err, topicread.ErrNoTopic):
		return call.Errorf(call.NotFound, "%w", err).Try("Automatic topic creation is disabled. Run blumfeld topic create %s.", topic)
	case errors.Is(err, topicread.ErrNoPartition):
		return call.Errorf(call.NotFound, "%w", err).Try("Run blumfeld topic add-partitions, or partition by key with --partition auto.")
	case errors.Is(err, errTooLarge), errors.Is(err, kerr.MessageTooLarge):
		return call.Errorf(call.Failed, "%w", err).Try("Raise max.message.bytes with blumfeld topic alter.")
	}
	return err
}

// Compression returns the option of a producer for a value of compression.type.
func Compression(name string) (kgo.Opt, error) {
	codecs := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	codec, ok := codecs[name]
	if !ok {
		return nil, fmt.Errorf("unknown compression codec %q: must be one of %s", name, strings.Join(slices.Sorted(maps.Keys(codecs)), ", "))
	}
	return kgo.ProducerBatchCompression(codec), nil
}

// parser returns the function that turns a line into a record. The flags override the fields of JSON.
func (f *produceFlags) parser(asJSON bool) (func(line []byte) (*kgo.Record, error), error) {
	var headers []kgo.RecordHeader
	for _, h := range f.headers {
		name, value, ok := strings.Cut(h, "=")
		if !ok {
			return nil, fmt.Errorf("invalid header %q: expected NAME=VALUE", h)
		}
		headers = append(headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
	}
	partition, err := parsePartition(f.partition)
	if err != nil {
		return nil, err
	}
	parse := f.parseText
	if asJSON {
		parse = jsonl.Parse
	}
	return func(line []byte) (*kgo.Record, error) {
		r, err := parse(line)
		if r == nil {
			return nil, err
		}
		if f.hasKey {
			r.Key = []byte(f.key)
		}
		if f.partition != "" {
			r.Partition = partition
		}
		if f.tombstones && (len(r.Value) == 0 || f.jsonValues && !asJSON && isBlank(r.Value)) {
			r.Value = nil
		}
		r.Headers = append(r.Headers, headers...)
		return r, nil
	}, nil
}

func parsePartition(text string) (int32, error) {
	if text == "" || text == "auto" {
		return AnyPartition, nil
	}
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0, fmt.Errorf("invalid partition %q: must be a number or auto", text)
	}
	return int32(n), nil
}

func (f *produceFlags) parseText(line []byte) (*kgo.Record, error) {
	if f.separator == "" {
		return &kgo.Record{Partition: AnyPartition, Value: line}, nil
	}
	cut := bytes.Cut
	if f.jsonKeys {
		cut = cutJSONKey
	}
	key, value, ok := cut(line, []byte(f.separator))
	if !ok {
		return nil, fmt.Errorf("the key separator %q is missing", f.separator)
	}
	return &kgo.Record{Partition: AnyPartition, Key: key, Value: value}, nil
}
