package controller

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"blumfeld/controller/metadata"
)

// AmendMoves is StartMoves for the reassignments of users, which stay theirs. A move that ends in this way loses its throttle, which would
// otherwise slow down the repair that follows.
//
// Deviation: in Kafka a reassignment waits for a dead broker until somebody cancels it.
func (c *Controller) AmendMoves(ctx context.Context, moves []Move) error {
	if err := c.writeMoves(ctx, moves, false); err != nil {
		return err
	}
	var topics [][16]byte
	amended := make(map[[16]byte][]int32)
	for _, m := range moves {
		if amended[m.Topic] == nil {
			topics = append(topics, m.Topic)
		}
		amended[m.Topic] = append(amended[m.Topic], m.Partition)
	}
	return c.inTerm(ctx, len(topics), func(img *metadata.Image, i int) *change {
		t, ok := img.TopicByID(topics[i])
		if !ok {
			return nil
		}
		ended := make(map[string]bool)
		for _, n := range amended[t.ID] {
			ended[strconv.Itoa(int(n))] = !t.Partitions[n].Reassigning()
		}
		configs := maps.Clone(t.Configs)
		for _, key := range []string{"leader.replication.throttled.replicas", "follower.replication.throttled.replicas"} {
			rest := slices.DeleteFunc(splitList(configs[key]), func(pair string) bool {
				partition, _, _ := strings.Cut(strings.TrimSpace(pair), ":")
				return ended[partition]
			})
			if delete(configs, key); len(rest) > 0 {
				configs[key] = strings.Join(rest, ",")
			}
		}
		if maps.Equal(configs, t.Configs) {
			return nil
		}
		ch, _ := planConfigWrite(img, metadata.ConfigResource{Type: metadata.ResourceTopic, Name: t.Name}, configs, t.ConfigRevision) // it only shrinks
		return ch
	})
}
