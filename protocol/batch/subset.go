package batch

// AppendSubset appends an uncompressed batch that has b's header and the given number of records. AppendRecord must have
// encoded them relative to b's base offset and base timestamp. As after compaction, the result keeps b's range of
// offsets. Only the header of b is read.
func (b Batch) AppendSubset(dst, records []byte, count int32) []byte {
	start := len(dst)
	dst = append(dst, b[:HeaderSize]...)
	dst = append(dst, records...)
	subset := Batch(dst[start:])
	subset[attributesLowByte] &^= codecMask
	subset.putSize(count)
	return dst
}
