package main

import (
	"context"
	"log"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/kafkatest"
)

// lines receives the worker's log.
type lines chan string

func (l lines) Write(line []byte) (int, error) {
	l <- strings.TrimSpace(string(line))
	return len(line), nil
}

func TestJobsOfAKeyRunInOrderDespiteFailures(t *testing.T) {
	b := kafkatest.Start(t, kafkatest.Init("cluster.yaml"))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	var worker sync.WaitGroup
	defer worker.Wait()
	defer cancel()
	logged := make(lines, 100)
	worker.Go(func() {
		if err := run(ctx, []string{b.Addr()}, log.New(logged, "", 0)); err != nil {
			t.Errorf("the worker stopped: %v", err)
		}
	})

	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()),
		kgo.DefaultProduceTopic("jobs"), kgo.ConsumeTopics("dlq.jobs"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	jobs := []*kgo.Record{
		kgo.KeyStringRecord("ann", "flaky"), kgo.KeyStringRecord("ann", "invalid"), kgo.KeyStringRecord("ann", "ship"),
	}
	if err := client.ProduceSync(ctx, jobs...).FirstErr(); err != nil {
		t.Fatal(err)
	}

	want := []string{
		`"ann" "flaky": database unavailable, releasing`,
		`"ann" "flaky": database unavailable, releasing`,
		`"ann" "flaky": done`,
		`"ann" "invalid": invalid job, rejecting`,
		`"ann" "ship": done`,
	}
	var got []string
	for len(got) < len(want) && ctx.Err() == nil {
		select {
		case line := <-logged:
			got = append(got, line)
		case <-ctx.Done():
		}
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the worker logged %q, want %q", got, want)
	}
	if letters := client.PollFetches(ctx).Records(); len(letters) != 1 || string(letters[0].Value) != "invalid" {
		t.Errorf("got the dead letters %v, want the invalid job", letters)
	}
}
