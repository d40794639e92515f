package main

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"time"
)

// payload is the kind of values that a row produces.
type payload int

const (
	noise payload = iota // cannot be compressed
	prose                // compresses to about a third, like logs and JSON
)

// values returns n different values of the given size in bytes.
func (p payload) values(n, size int) [][]byte {
	random := rand.New(rand.NewPCG(1, 2))
	list := make([][]byte, n)
	for i := range list {
		v := make([]byte, 0, size)
		for len(v) < size {
			if p == noise {
				v = binary.BigEndian.AppendUint64(v, random.Uint64())
				continue
			}
			v = fmt.Appendf(v, `{"order":%d,"customer":"%08x","state":%q,"amount":%d},`, random.IntN(1e6), random.Uint32(),
				[]string{"open", "paid", "sent", "returned"}[random.IntN(4)], random.IntN(1e4))
		}
		list[i] = v[:size]
	}
	return list
}

const (
	batchHead  = 61 // bytes of a record batch before its records
	crcAt      = 17
	crcFrom    = 21
	noProducer = -1
)

// encodeBatch returns a record batch (magic 2) of records without keys. It has no producer id, so a client can send
// it any number of times.
func encodeBatch(values [][]byte) []byte {
	var records []byte
	for i, v := range values {
		r := []byte{0} // attributes
		r = binary.AppendVarint(r, 0)
		r = binary.AppendVarint(r, int64(i))
		r = binary.AppendVarint(r, -1) // no key
		r = binary.AppendVarint(r, int64(len(v)))
		r = append(r, v...)
		r = binary.AppendVarint(r, 0) // no headers
		records = binary.AppendVarint(records, int64(len(r)))
		records = append(records, r...)
	}
	now := uint64(time.Now().UnixMilli())
	none := int64(noProducer)
	b := make([]byte, 0, batchHead+len(records))
	b = binary.BigEndian.AppendUint64(b, 0) // base offset
	b = binary.BigEndian.AppendUint32(b, uint32(batchHead-12+len(records)))
	b = binary.BigEndian.AppendUint32(b, 0) // leader epoch
	b = append(b, 2)                        // magic
	b = binary.BigEndian.AppendUint32(b, 0) // CRC
	b = binary.BigEndian.AppendUint16(b, 0) // attributes
	b = binary.BigEndian.AppendUint32(b, uint32(len(values)-1))
	b = binary.BigEndian.AppendUint64(b, now)
	b = binary.BigEndian.AppendUint64(b, now)
	b = binary.BigEndian.AppendUint64(b, uint64(none))
	b = binary.BigEndian.AppendUint16(b, uint16(none))
	b = binary.BigEndian.AppendUint32(b, uint32(none))
	b = binary.BigEndian.AppendUint32(b, uint32(len(values)))
	b = append(b, records...)
	setChecksum(b)
	return b
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli) // immutable

// setChecksum sets the checksum of a batch.
func setChecksum(b []byte) {
	binary.BigEndian.PutUint32(b[crcAt:], crc32.Checksum(b[crcFrom:], castagnoli))
}
