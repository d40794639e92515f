package catalog

import (
	"context"
	"fmt"

	"blumfeld/internal/bucket"
	"blumfeld/internal/tier"
)

// Idle says that a partition had no record beyond End at a time. The manifest of an idle partition only knows when it was written.
type Idle struct {
	End  int64 `json:"end"`
	Time int64 `json:"time"` // ms since 1970
}

func (c Cluster) idleFolder() string { return c.ID + "/state/idle/" }

// SaveIdle replaces the notes of one broker. They stay true, so a write that arrives late does no harm.
func (c Cluster) SaveIdle(ctx context.Context, o tier.Owner, node int32, notes map[tier.Folder]Idle) error {
	if err := o.Check(ctx, c.Bucket, c.ID); err != nil {
		return err
	}
	return tier.WriteJSON(ctx, c.Bucket, fmt.Sprint(c.idleFolder(), node), notes)
}

// idle returns the latest note of each partition. Without a damaged one, a time is only earlier.
func (c Cluster) idle(ctx context.Context) (map[tier.Folder]Idle, error) {
	var keys []string
	if err := c.Bucket.List(ctx, c.idleFolder(), func(o bucket.Object) error { keys = append(keys, o.Key); return nil }); err != nil {
		return nil, err
	}
	latest := make(map[tier.Folder]Idle)
	for _, key := range keys {
		var notes map[tier.Folder]Idle
		if err := tier.ReadJSON(ctx, c.Bucket, key, &notes); err != nil && !broken(err) {
			return nil, err
		}
		for f, note := range notes {
			if note.Time > latest[f].Time {
				latest[f] = note
			}
		}
	}
	return latest, nil
}
