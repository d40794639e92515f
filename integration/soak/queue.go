package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/internal/queuecheck"
	"blumfeld/integration/wait"
	"blumfeld/internal/lib/background"
)

const queueTopic, queueGroup = "jobs", "job-workers"

// queue feeds a share group with key order, retry backoff and delay, and checks each delivery.
func (s *soak) queue(ctx, ending context.Context) (string, error) {
	if err := s.createTopic(ctx, queueTopic, nodes); err != nil {
		return "", err
	}
	if err := s.configureGroup(ctx, queueGroup, queuecheck.Settings()); err != nil {
		return "", err
	}
	var ledger queuecheck.Ledger
	for range 2 {
		member, err := s.client(kgo.ShareGroup(queueGroup), kgo.ConsumeTopics(queueTopic))
		if err != nil {
			return "", err
		}
		defer member.Close()
		defer background.Go(func(ctx context.Context) {
			if err := ledger.Work(ctx, member); err != nil {
				s.fail(err)
			}
		})()
	}

	producer, err := s.client(kgo.RecordDeliveryTimeout(wait.Limit))
	if err != nil {
		return "", err
	}
	defer producer.Close()
	tick := time.NewTicker(time.Second / 5)
	defer tick.Stop()
	for next(ending, tick) {
		if err := producer.ProduceSync(ctx, ledger.Next(queueTopic)).FirstErr(); err != nil {
			return "", fmt.Errorf("write to %s: %w", queueTopic, err)
		}
	}
	if err := retry(ctx, "drain "+queueTopic, func(context.Context) error { return ledger.Complete() }); err != nil {
		return "", err
	}
	summary, err := ledger.Summary()
	return "queue: " + summary, err
}

// configureGroup replaces the configuration of a group. Each setting is key=value.
func (c *cluster) configureGroup(ctx context.Context, group string, settings []string) error {
	resource := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		resource.Configs = append(resource.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	in := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{resource}}
	return retry(ctx, "configure the group "+group, func(ctx context.Context) error {
		out, err := in.RequestWith(ctx, c.cl)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(out.Resources[0].ErrorCode)
	})
}
