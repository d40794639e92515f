package copier

import (
	"errors"
	"fmt"

	"blumfeld/protocol/batch"
)

// limits are what the source has announced about the records of a fetch. No checksum covers the offset and the leader epoch of a batch.
type limits struct {
	from, end        int64 // the offset of the fetch, and the high watermark
	lastEpoch, epoch int32 // of the copy's last batch or -1, and of the source's leader
}

// readBatches returns the whole batches of an answer that may be stored. It can change `records`.
func readBatches(records []byte, l limits) ([]byte, error) {
	size := 0
	for size < len(records) {
		b, _, err := batch.Next(records[size:])
		if errors.Is(err, batch.ErrShort) {
			break
		} else if err != nil {
			return nil, err
		}
		if b.LastOffset() >= l.end && (size > 0 || l.from >= l.end) {
			break // the source has read its high watermark before the records
		}
		if b.LastOffset() < l.from || b.BaseOffset() >= l.end || b.LeaderEpoch() > l.epoch {
			return nil, fmt.Errorf("a batch has the offsets %d to %d in leader epoch %d, but the source ends at %d in epoch %d",
				b.BaseOffset(), b.LastOffset(), b.LeaderEpoch(), l.end, l.epoch)
		}
		if b.LeaderEpoch() < 0 { // followers need epochs
			b.Stamp(b.BaseOffset(), max(l.lastEpoch, 0))
		}
		size, l.from, l.lastEpoch = size+len(b), b.LastOffset()+1, b.LeaderEpoch()
	}
	return records[:size], nil
}
