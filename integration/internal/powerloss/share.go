package powerloss

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/lib/backoff"
)

const shareGroup, shareMember = "shared", "member"

// shareConsumer is the only member of a share group. It accepts all records of the topic Quiet.
type shareConsumer struct {
	consumer
	topicID     [16]byte
	memberEpoch int32
}

func (w *Workload) startShareConsumer(o Options) {
	ctx := w.t.Context()
	fromStart := kmsg.IncrementalAlterConfigsRequestResourceConfig{
		Name: "share.auto.offset.reset", Value: new("earliest"),
	}
	_, err := w.admin.call(ctx, "the controller", &kmsg.IncrementalAlterConfigsRequest{
		Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: shareGroup,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{fromStart},
		}},
	})
	if err != nil {
		w.t.Fatal(err)
	}
	c := &shareConsumer{consumer: consumer{newClient(o), w.history}, topicID: w.history.partitions[Quiet].topicID}
	w.running.Go(func() {
		defer c.client.close()
		for ctx.Err() == nil {
			err := c.poll(ctx)
			if err != nil { // allDelivered fails if the error persists
				w.history.logf("the share consumer: %v", err)
				backoff.Sleep(ctx, 50*time.Millisecond)
			}
			backoff.Sleep(ctx, time.Millisecond)
		}
	})
}

// poll sends a heartbeat, fetches once in a new share session, and acknowledges the records.
func (c *shareConsumer) poll(ctx context.Context) error {
	if err := c.heartbeat(ctx); err != nil {
		return err
	}
	resp, err := c.client.send(ctx, c.client.routes[Quiet], &kmsg.ShareFetchRequest{
		Version: 1, GroupID: new(shareGroup), MemberID: new(shareMember),
		MaxWaitMillis: 1000, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 100, BatchSize: 100,
		Topics: []kmsg.ShareFetchRequestTopic{
			{TopicID: c.topicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: 0}}},
		},
	})
	if err != nil {
		c.client.tryNextNode(Quiet)
		return err
	}
	topics := resp.(*kmsg.ShareFetchResponse).Topics
	if len(topics) == 0 || len(topics[0].Partitions[0].AcquiredRecords) == 0 {
		return nil
	}
	return c.accept(ctx, topics[0].Partitions[0])
}

func (c *shareConsumer) heartbeat(ctx context.Context) error {
	resp, err := c.client.call(ctx, Offsets, &kmsg.ShareGroupHeartbeatRequest{
		Version: 1, GroupID: shareGroup, MemberID: shareMember, MemberEpoch: c.memberEpoch,
		SubscribedTopicNames: []string{Quiet},
	})
	if errors.Is(err, kerr.FencedMemberEpoch) || errors.Is(err, kerr.UnknownMemberID) {
		c.memberEpoch = 0
	}
	if err != nil {
		return err
	}
	c.memberEpoch = resp.(*kmsg.ShareGroupHeartbeatResponse).MemberEpoch
	return nil
}

func (c *shareConsumer) accept(ctx context.Context, p kmsg.ShareFetchResponseTopicPartition) error {
	entries, _, err := c.decode(kmsg.FetchResponseTopicPartition{RecordBatches: p.Records})
	if err != nil {
		return err
	}
	const accept = 1
	var received []*record
	var batches []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch
	for _, acquired := range p.AcquiredRecords {
		c.history.logf("the share consumer: acquired offsets %d to %d", acquired.FirstOffset, acquired.LastOffset)
		for _, e := range entries {
			if acquired.FirstOffset <= e.offset && e.offset <= acquired.LastOffset {
				c.history.deliver(e.record)
				received = append(received, e.record)
			}
		}
		batches = append(batches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
			FirstOffset: acquired.FirstOffset, LastOffset: acquired.LastOffset, AcknowledgeTypes: []int8{accept},
		})
	}
	partitions := []kmsg.ShareAcknowledgeRequestTopicPartition{{AcknowledgementBatches: batches}}
	_, err = c.client.send(ctx, c.client.routes[Quiet], &kmsg.ShareAcknowledgeRequest{
		Version: 1, GroupID: new(shareGroup), MemberID: new(shareMember), ShareSessionEpoch: 1,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: c.topicID, Partitions: partitions}},
	})
	if err != nil {
		return err
	}
	c.history.accept(received)
	return nil
}

// allDelivered returns nil if the share group has received each record of its topic.
func (w *Workload) allDelivered() error {
	node := w.history.partitions[Quiet].replicas[0]
	log, err := consumer{w.admin, w.history}.readReplica(w.t.Context(), Quiet, node, readUncommitted)
	if err != nil {
		return err
	}
	for _, e := range log.entries {
		if !w.history.delivered(e.record) {
			return fmt.Errorf("the share group has not received %v at offset %d", e.record, e.offset)
		}
	}
	return nil
}
