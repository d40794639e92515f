package main

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	manyTopics       = 20
	topicsPartitions = 3
)

func topicRow() row {
	return row{name: "create topics of 3 partitions, one at a time", run: createTopics}
}

func createTopics(ctx context.Context, _ load, b *broker) (list []measured, err error) {
	w, err := dial(ctx, b.addr)
	if err != nil {
		return nil, err
	}
	defer w.Close()
	drop := kmsg.NewPtrDeleteTopicsRequest()
	drop.Version, drop.TimeoutMillis = 5, 30_000
	defer func() {
		resp := kmsg.NewPtrDeleteTopicsResponse()
		err = errors.Join(err, w.ask(drop, resp))
		for _, t := range resp.Topics {
			err = errors.Join(err, kerr.ErrorForCode(t.ErrorCode))
		}
	}()
	c, err := b.costOf(func() error {
		for i := range manyTopics {
			t := kmsg.NewCreateTopicsRequestTopic()
			t.Topic, t.NumPartitions, t.ReplicationFactor = groupName(i), topicsPartitions, 1
			req := kmsg.NewPtrCreateTopicsRequest()
			req.Version, req.TimeoutMillis = 7, 30_000
			req.Topics = append(req.Topics, t)
			resp := kmsg.NewPtrCreateTopicsResponse()
			if err := w.ask(req, resp); err != nil {
				return err
			}
			if err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); err != nil {
				return err
			}
			drop.TopicNames = append(drop.TopicNames, t.Topic)
		}
		return nil
	})
	return []measured{{speed("topics/s"), c.perSecond(manyTopics)}}, err
}
