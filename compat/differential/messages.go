package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"

	"blumfeld/protocol/batch"
)

// The layout of a message of format v0 or v1. The runner has its own encoder and decoder, so that it shares no bugs with
// the broker's.
const (
	messageSizeAt    = 8
	messageCRCAt     = 12
	messageMagicAt   = 16
	messageCodecMask = 7
	logAppendTimeBit = 8
)

// message is a message of format v0 or v1. If it has a codec, it is a wrapper, whose value is a compressed message set.
type message struct {
	offset, timestamp int64
	magic, attributes byte
	key, value        []byte
}

// makeMessages evaluates messages(…), which returns n uncompressed messages:
//
//	messages(n=1 magic=M offset=0 stride=1 ts=$t0 step=1 attributes=0 key=null value=v damage=KIND)
//
// The offsets increase by stride and the timestamps by step. The default magic is the newest that the Produce version
// under test defines. The damage applies to the last message; see message.encode.
func makeMessages(items []item, vars variables) ([]byte, error) {
	args, err := messageArguments(items, vars, map[string]string{"n": "1", "stride": "1", "step": "1", "value": "v"})
	if err != nil {
		return nil, err
	}
	m, n, stride, step := args.message(), args.integer("n"), args.integer("stride"), args.integer("step")
	m.value = args.nullable("value")
	if args.err != nil {
		return nil, args.err
	}
	set := []byte{}
	for i := range n {
		damage := ""
		if i == n-1 {
			damage = args.text["damage"]
		}
		encoded, err := m.encode(damage)
		if err != nil {
			return nil, err
		}
		set = append(set, encoded...)
		m.offset += stride
		m.timestamp += step
	}
	return set, nil
}

// makeWrapper evaluates wrap(…), which compresses a message set into one message:
//
//	wrap(BYTES… codec=gzip framing=FRAMING magic=M offset=0 ts=$t0 attributes=0 key=null damage=KIND)
//
// With codec=none it returns BYTES, so that one row can cover all codecs. See compress for the framings.
func makeWrapper(items []item, vars variables) ([]byte, error) {
	args, err := messageArguments(items, vars, map[string]string{"codec": "gzip", "framing": ""})
	if err != nil {
		return nil, err
	}
	codec, err := batch.ParseCodec(args.text["codec"])
	if err != nil || codec == batch.None {
		return args.content, err
	}
	m := args.message()
	if args.err != nil {
		return nil, args.err
	}
	m.attributes |= byte(codec)
	if m.value, err = compress(codec, args.text["framing"], m.magic, args.content); err != nil {
		return nil, err
	}
	return m.encode(args.text["damage"])
}

// arguments are the evaluated arguments of messages(…) or wrap(…).
type arguments struct {
	text    map[string]string
	content []byte // the positional arguments, concatenated
	err     error  // of all calls to integer
}

// messageArguments evaluates items. `own` has the defaults of the parameters that only the calling function has.
func messageArguments(items []item, vars variables, own map[string]string) (*arguments, error) {
	args := &arguments{text: map[string]string{"magic": "1", "offset": "0", "ts": vars["t0"], "attributes": "0", "key": "null", "damage": ""}}
	if vars["v"] == "0" || vars["v"] == "1" {
		args.text["magic"] = "0"
	}
	maps.Copy(args.text, own)
	for _, it := range items {
		p, err := it.bytes(vars)
		if err != nil {
			return nil, err
		}
		if it.name == "" {
			args.content = append(args.content, p...)
			continue
		}
		if _, known := args.text[it.name]; !known {
			return nil, fmt.Errorf("unknown parameter %s", it.name)
		}
		args.text[it.name] = string(p)
	}
	return args, nil
}

func (a *arguments) integer(name string) int64 {
	n, err := number(a.text[name], 64)
	a.err = errors.Join(a.err, err)
	return n
}

func (a *arguments) nullable(name string) []byte {
	if a.text[name] == "null" {
		return nil
	}
	return []byte(a.text[name])
}

// message returns a message without a value.
func (a *arguments) message() message {
	return message{
		offset:     a.integer("offset"),
		timestamp:  a.integer("ts"),
		magic:      byte(a.integer("magic")),
		attributes: byte(a.integer("attributes")),
		key:        a.nullable("key"),
	}
}

// encode returns the message with the given kind of damage, if any. The checksum is valid unless the damage is "crc".
func (m message) encode(damage string) ([]byte, error) {
	be := binary.BigEndian
	p := be.AppendUint64(nil, uint64(m.offset))
	p = append(p, make([]byte, messageMagicAt-messageSizeAt)...)
	p = append(p, m.magic, m.attributes)
	if m.magic > 0 {
		p = be.AppendUint64(p, uint64(m.timestamp))
	}
	keySizeAt := len(p)
	p = appendNullable(p, m.key)
	valueSizeAt := len(p)
	p = appendNullable(p, m.value)

	switch damage {
	case "key-size":
		be.PutUint32(p[keySizeAt:], 1<<20)
	case "value-size":
		be.PutUint32(p[valueSizeAt:], uint32(len(m.value)+1))
	case "padding":
		p = append(p, 0)
	}
	be.PutUint32(p[messageSizeAt:], uint32(len(p)-messageCRCAt))
	be.PutUint32(p[messageCRCAt:], crc32.ChecksumIEEE(p[messageMagicAt:]))

	switch damage {
	case "", "key-size", "value-size", "padding":
	case "crc":
		p[messageCRCAt] ^= 1
	case "small-size":
		be.PutUint32(p[messageSizeAt:], 5)
	case "negative-size":
		p[messageSizeAt] = 0xff
	case "huge-size":
		p[messageSizeAt] = 0x7f
	case "short":
		return p[:len(p)-1], nil
	case "header":
		return p[:messageCRCAt-1], nil
	default:
		return nil, fmt.Errorf("unknown damage %s", damage)
	}
	return p, nil
}

func appendNullable(dst, p []byte) []byte {
	if p == nil {
		return append(dst, 0xff, 0xff, 0xff, 0xff)
	}
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(p))), p...)
}
