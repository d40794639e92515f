package batch

import (
	"encoding/binary"
	"math/bits"
	"sync"
)

// inflater decodes a whole DEFLATE stream (RFC 1951) of a known size from one slice into another. That takes half the time of the
// library, which reads byte by byte and writes into a ring. The inflater refuses nothing: where it gives up, the library decides.
type inflater struct {
	in, out []byte
	pos     uint // bits of `in` that are read
	n       int  // bytes of `out` that are written
	codes   blockCodes
}

const (
	// inflateSlack is the number of bytes after the content that the inflater may overwrite, because it copies in steps of this size.
	inflateSlack = 16

	maxCodeBits = 15
	tableBits   = 10
	tableMask   = 1<<tableBits - 1
)

// symbol is a decoded code: its length in bits 0 to 5, the number of extra bits in 8 to 13, and a value from bit 16 on. The other bits
// have the kind. A symbol without a kind is invalid.
type symbol uint32

const (
	symbolLiteral symbol = 1 << 6
	symbolNumber  symbol = 1 << 7 // the value plus the extra bits
	symbolEnd     symbol = 1 << 14
)

func (s symbol) length() uint { return uint(s) & 63 }
func (s symbol) extra() uint  { return uint(s) >> 8 & 63 }
func (s symbol) value() int   { return int(s >> 16) }

func numberSymbol(base, extra int) symbol { return symbol(base<<16|extra<<8) | symbolNumber }

// contentSymbol, distanceSymbol and headerSymbol are the three alphabets of sections 3.2.5 and 3.2.7.
func contentSymbol(i int) symbol {
	switch {
	case i < 256:
		return symbol(i<<16) | symbolLiteral
	case i == 256:
		return symbolEnd
	case i < 261:
		return numberSymbol(i-254, 0)
	case i < 285:
		extra := (i - 261) / 4
		return numberSymbol(3+(4+(i-261)%4)<<extra, extra)
	case i == 285:
		return numberSymbol(258, 0)
	}
	return 0
}

func distanceSymbol(i int) symbol {
	switch {
	case i < 2:
		return numberSymbol(1+i, 0)
	case i < 30:
		return numberSymbol(1+(2+i%2)<<(i/2-1), i/2-1)
	}
	return 0
}

func headerSymbol(i int) symbol { return numberSymbol(i, 0) }

// prefixCode is a canonical Huffman code.
type prefixCode struct {
	table  [1 << tableBits]symbol // by the next bits of the input; 0 for longer codes
	counts [maxCodeBits + 1]int   // number of codes of each length
	sorted [288]symbol            // in the order of their codes
}

// build makes the code with these lengths. It fails unless the code is complete, or is empty or a single bit.
func (c *prefixCode) build(lengths []byte, alphabet func(int) symbol) bool {
	clear(c.counts[:])
	for _, n := range lengths {
		if n > 0 {
			c.counts[n]++
		}
	}
	var next [maxCodeBits + 1]int
	used, free := 0, 1
	for n := 1; n <= maxCodeBits; n++ {
		next[n] = used
		used, free = used+c.counts[n], 2*free-c.counts[n]
	}
	if free != 0 && (used > 1 || used != c.counts[1]) {
		return false
	}
	for i, n := range lengths {
		if n > 0 {
			c.sorted[next[n]] = alphabet(i) | symbol(n)
			next[n]++
		}
	}
	// The table for n bits is twice that for n-1 bits, plus the codes of length n.
	c.table[0] = 0
	code := uint16(0) // in the high bits
	for n := 1; n <= tableBits; n++ {
		copy(c.table[1<<(n-1):1<<n], c.table[:])
		for _, s := range c.sorted[next[n-1]:next[n]] {
			c.table[bits.Reverse16(code)] = s
			code += 1 << (16 - n)
		}
	}
	return true
}

// search decodes a code that is not in the table.
func (c *prefixCode) search(w uint64) symbol {
	skipped, rank := 0, 0
	for _, count := range c.counts[1:] {
		if rank = 2*rank + int(w&1); rank < count {
			return c.sorted[skipped+rank]
		}
		skipped, rank, w = skipped+count, rank-count, w>>1
	}
	return 0
}

type blockCodes struct{ content, distance prefixCode }

// fixedCodes returns the codes of section 3.2.6. They are immutable.
var fixedCodes = sync.OnceValue(func() *blockCodes {
	var lengths []byte
	for _, run := range [][2]byte{{144, 8}, {112, 9}, {24, 7}, {8, 8}, {32, 5}} {
		for range run[0] {
			lengths = append(lengths, run[1])
		}
	}
	c := new(blockCodes)
	c.content.build(lengths[:288], contentSymbol)
	c.distance.build(lengths[288:], distanceSymbol)
	return c
})

// inflate reports whether `in` is a stream and 8 more bytes, and its content fills `out` except for inflateSlack bytes. These 8 bytes,
// the trailer of gzip, let it read a whole word at each position of the stream.
func (f *inflater) inflate(out, in []byte) bool {
	f.in, f.out, f.pos, f.n = in, out, 0, 0
	defer func() { f.in, f.out = nil, nil }()
	for last := false; !last; {
		last = f.take(1) == 1
		ok := false
		switch f.take(2) {
		case 0:
			ok = f.storedBlock()
		case 1:
			ok = f.codedBlock(fixedCodes())
		case 2:
			ok = f.readCodes() && f.codedBlock(&f.codes)
		}
		if !ok {
			return false
		}
	}
	return int(f.pos+7)/8 == len(in)-8 && f.n == len(out)-inflateSlack
}

// peek returns the next 57 bits or more. After the end of the stream they are 0, and the block fails later.
func (f *inflater) peek() uint64 {
	if at := f.pos / 8; at+8 <= uint(len(f.in)) {
		return binary.LittleEndian.Uint64(f.in[at:]) >> (f.pos % 8)
	}
	return 0
}

func (f *inflater) take(n uint) int {
	w := f.peek()
	f.pos += n
	return int(w & (1<<n - 1))
}

func (f *inflater) storedBlock() bool {
	f.pos = (f.pos + 7) &^ 7
	size := f.take(16)
	if size^f.take(16) != 0xffff || size > len(f.in)-int(f.pos/8) || size > len(f.out)-f.n {
		return false
	}
	f.n += copy(f.out[f.n:], f.in[f.pos/8:][:size])
	f.pos += 8 * uint(size)
	return true
}

// readCodes reads the header of a block with its own codes.
func (f *inflater) readCodes() bool {
	contents, distances, given := 257+f.take(5), 1+f.take(5), 4+f.take(4)
	var first [19]byte
	for _, i := range []byte{16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15}[:given] {
		first[i] = byte(f.take(3))
	}
	header := &f.codes.distance // unused until the header is read
	if contents > 286 || distances > 30 || !header.build(first[:], headerSymbol) {
		return false
	}
	lengths := make([]byte, 0, 512)
	for len(lengths) < contents+distances {
		s := header.table[f.peek()&tableMask]
		f.pos += s.length()
		length, times := byte(s.value()), 1
		switch {
		case s == 0, length == 16 && len(lengths) == 0:
			return false
		case length == 16:
			length, times = lengths[len(lengths)-1], 3+f.take(2)
		case length == 17:
			length, times = 0, 3+f.take(3)
		case length == 18:
			length, times = 0, 11+f.take(7)
		}
		for range times {
			lengths = append(lengths, length)
		}
	}
	return len(lengths) == contents+distances &&
		f.codes.content.build(lengths[:contents], contentSymbol) && f.codes.distance.build(lengths[contents:], distanceSymbol)
}

// codedBlock decodes symbols up to the end of the block. Each round looks up the next symbol with the bits that it has left, so that
// this load does not wait for that of the input. It needs at most 10+5 bits for a length, 15+13 for a distance, and 10 for that.
func (f *inflater) codedBlock(c *blockCodes) bool {
	in, out, pos, n := f.in[:len(f.in):len(f.in)], f.out[:len(f.out):len(f.out)], f.pos, f.n
	s := c.content.table[f.peek()&tableMask]
	for pos/8+8 <= uint(len(in)) && uint(n) < uint(len(out)) {
		w := binary.LittleEndian.Uint64(in[pos/8:pos/8+8]) >> (pos % 8) >> s.length()
		pos += s.length()
		if s&symbolLiteral != 0 {
			out[n] = byte(s.value())
			n++
			s = c.content.table[w&tableMask]
			continue
		}
		if s&symbolNumber == 0 {
			if s != 0 {
				f.pos, f.n = pos, n
				return s&symbolEnd != 0
			}
			s = c.content.search(w)
			pos += s.length()
			if s -= symbol(s.length()); s == 0 {
				return false
			}
			continue
		}
		end := n + s.value() + int(w&(1<<s.extra()-1))
		w >>= s.extra()
		pos += s.extra()
		if s = c.distance.table[w&tableMask]; s&symbolNumber == 0 {
			if s = c.distance.search(w); s&symbolNumber == 0 {
				return false
			}
		}
		w >>= s.length()
		from := n - s.value() - int(w&(1<<s.extra()-1))
		pos += s.length() + s.extra()
		s = c.content.table[w>>s.extra()&tableMask]
		if from < 0 || end > len(out)-inflateSlack {
			return false
		}
		if n-from < inflateSlack {
			// The bytes repeat with a short period. Each step doubles the correct ones, until a whole step is correct.
			for ; n < end && n-from < inflateSlack; n += n - from {
				copyStep(out, n, from)
			}
		}
		for ; n < end; n, from = n+inflateSlack, from+inflateSlack {
			copyStep(out, n, from)
		}
		n = end
	}
	return false
}

func copyStep(p []byte, to, from int) {
	step := [inflateSlack]byte(p[from : from+inflateSlack])
	*(*[inflateSlack]byte)(p[to : to+inflateSlack]) = step
}
