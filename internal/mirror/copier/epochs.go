package copier

import (
	"context"
	"errors"
	"fmt"

	"blumfeld/protocol/batch"
)

// A source whose metadata was built anew around its logs counts its leader epochs from the beginning, so old batches have higher epochs than new
// ones. Followers and recovery need epochs that never fall. The copy gives such a batch the epoch of the one before it. It does not raise the new
// batches, because running consumers would take that for a truncation. OffsetForLeaderEpoch at the source counts the old batches to the earlier
// epoch too, so the logs can still be compared.

// ceiling returns the highest epoch that a batch below c.epochEnd can keep: that of a later batch. The end of an epoch alone proves nothing,
// because a source that cannot read its tier answers with too high an offset.
func (n *lane) ceiling(ctx context.Context, c *cursor) (int32, error) {
	if c.ceiling >= 0 {
		return c.ceiling, nil
	}
	lowest := c.sourceEpoch
	for offset := min(c.epochEnd, c.sourceEnd) - 1; offset <= c.epochEnd && offset < c.sourceEnd; offset++ {
		records, err := n.peek(ctx, c, offset, 1)
		if err != nil {
			return 0, err
		}
		b, _, err := batch.NextConverted(records)
		if errors.Is(err, batch.ErrShort) {
			return 0, fmt.Errorf("the source sends no records at offset %d", offset)
		} else if err != nil {
			return 0, err
		}
		if b.LeaderEpoch() >= 0 {
			lowest = min(lowest, b.LeaderEpoch())
		}
	}
	c.ceiling = lowest
	return lowest, nil
}
