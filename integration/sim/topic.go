package sim

import (
	"context"
	"strconv"
	"time"

	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/internal/tier"
)

// topic is the name of the only topic.
const topic = "a"

// keepTopic creates the topic whenever it does not exist, through any broker that can do it.
func (c *cluster) keepTopic() {
	c.after(time.Duration(c.rng.Int64N(int64(200*ms))), c.keepTopic)
	p := c.nodes[c.rng.IntN(len(c.nodes))].process
	if _, exists := c.image().Topic(topic); exists || p == nil || !p.ready {
		return
	}
	p.start(5*time.Second, func(ctx context.Context) {
		t := controller.NewTopic{Name: topic, Partitions: 2, ReplicationFactor: 3, Configs: map[string]string{"follower.replication.throttled.replicas": "*"}}
		if c.balancing != nil {
			t.Partitions, t.ReplicationFactor = 3, -1
		}
		if c.tiering != nil {
			t.Configs[tierSwitch] = strconv.FormatBool(c.rng.IntN(4) > 0)
		}
		results, _ := p.controller.CreateTopics(ctx, []controller.NewTopic{t}, false)
		c.note("broker %d creates the topic: %v", p.node.id, results[0].Err)
	})
}

// deleteTopic deletes the topic. The function keepTopic soon creates another topic with the same name.
func (c *cluster) deleteTopic(p *process) {
	p.start(time.Second, func(ctx context.Context) {
		results, _ := p.controller.DeleteTopics(ctx, []controller.TopicRef{{Name: topic}})
		c.note("broker %d deletes the topic: %v", p.node.id, results[0].Err)
	})
}

// created starts a reader and two producers for a new partition. A compacted or tiered partition also gets transactions. Half of those
// that are not compacted get deletions.
func (c *cluster) created(at place) {
	if c.tiering != nil {
		c.newAuditor(at, 0)
		c.newAuditor(at, 1)
		c.producerIDs += 2
		c.histories[at].aborter = c.producerIDs
		c.transact(at, [2]int64{c.producerIDs - 1, c.producerIDs})
	} else {
		c.newReader(at)
	}
	for range 2 {
		c.streams = append(c.streams, c.newStream(at))
	}
	if c.compaction != nil {
		c.producerIDs += 2
		c.transact(at, [2]int64{c.producerIDs - 1, c.producerIDs})
	} else if c.rng.IntN(2) == 0 {
		c.deleteRecords(at, unknownLeader())
	}
}

// forget ends the promises about the partitions of deleted topics. Brokers delete the logs of these partitions at different times.
func (c *cluster) forget(before, after *metadata.Image) {
	for t := range before.Topics() {
		if _, exists := after.TopicByID(t.ID); exists {
			continue
		}
		if c.tiering != nil {
			c.tiering.backup = nil                                            // see steady
			if !before.Tiered(t) && c.histories[place{t.ID, 0}].rewinds > 0 { // older metadata has not known of its objects, so they stay
				c.tiering.unknown = append(c.tiering.unknown, tier.TopicFolder(clusterID, metadata.FormatID(t.ID)))
			}
		}
		for i := range t.Partitions {
			c.histories[place{t.ID, int32(i)}].state = metadata.PartitionState{Leader: metadata.NoLeader}
		}
	}
}
