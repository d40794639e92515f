package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const resetTopics = 20

func resetRow() row {
	return row{setup: onProgram, noWarmUp: true, name: "reset a broker with --temporary and 20 topics", run: timeReset}
}

// timeReset gives each topic a record and a committed offset before the reset.
func timeReset(ctx context.Context, _ load, b *broker) ([]measured, error) {
	var topics []string
	args := []string{"--temporary"}
	for i := range resetTopics {
		topics = append(topics, fmt.Sprint("bench-", i))
		args = append(args, "--topic="+topics[i])
	}
	cmd := exec.Command(b.binary, args...)
	out, err := cmd.StdoutPipe()
	if err = errors.Join(err, cmd.Start()); err != nil {
		return nil, err
	}
	defer cmd.Wait()
	defer cmd.Process.Signal(os.Interrupt)
	var addr string
	if _, err := fmt.Fscanf(bufio.NewReader(out), "Blumfeld serves on %s", &addr); err != nil {
		return nil, fmt.Errorf("the broker did not start: %w", err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+"/reset", nil)
	if err = errors.Join(err, useTopics(ctx, addr, topics)); err != nil {
		return nil, err
	}
	began := time.Now()
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	if response.Body.Close(); response.StatusCode != http.StatusOK {
		return nil, errors.New("reset: " + response.Status)
	}
	return []measured{{duration, ms(time.Since(began))}}, useTopics(ctx, addr, topics)
}

// useTopics also checks that the topics were empty.
func useTopics(ctx context.Context, addr string, topics []string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		return err
	}
	defer client.Close()
	var records []*kgo.Record
	var offsets kadm.Offsets
	for _, topic := range topics {
		records = append(records, &kgo.Record{Topic: topic, Value: []byte("reset")})
		offsets.AddOffset(topic, 0, 1, -1)
	}
	for _, r := range client.ProduceSync(ctx, records...) {
		if r.Err != nil || r.Record.Offset != 0 {
			return fmt.Errorf("the first record of %s: offset %d, error %v", r.Record.Topic, r.Record.Offset, r.Err)
		}
	}
	return kadm.NewClient(client).CommitAllOffsets(ctx, "bench", offsets)
}
