package main

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// createTopic creates the case's topic with two partitions, and waits until all brokers know it.
func (s *scenario) createTopic() {
	_, err := kadm.NewClient(s.witness).CreateTopic(s.ctx, 2, -1, nil, s.name)
	s.must(err)
	for _, b := range s.witness.SeedBrokers() {
		s.until("the topic", func() bool {
			req := kmsg.NewPtrMetadataRequest()
			req.Topics = []kmsg.MetadataRequestTopic{{Topic: &s.name}}
			resp, err := req.RequestWith(s.ctx, b)
			return err == nil && resp.Topics[0].ErrorCode == 0
		})
	}
}

// write appends a record to partition 0.
func (s *scenario) write(value string) {
	s.must(s.witness.ProduceSync(s.ctx, &kgo.Record{Topic: s.name, Value: []byte(value)}).FirstErr())
}

// stored compares the values in partition 0 with a pattern. It reads up to a record of its own, which an open transaction would hide
// from a reader of committed records.
func (s *scenario) stored(level kgo.IsolationLevel, pattern string) {
	end := &kgo.Record{Topic: s.name}
	s.must(s.witness.ProduceSync(s.ctx, end).FirstErr())
	reader, err := s.connect(kgo.FetchIsolationLevel(level), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{s.name: {0: kgo.NewOffset().AtStart()}}))
	s.must(err)
	defer reader.Close()
	var values []string
	for last := int64(-1); last < end.Offset; {
		fetches := reader.PollFetches(s.ctx)
		if err := fetches.Err(); err != nil {
			s.must(fmt.Errorf("reading the topic after %q: %w", values, err))
		}
		for r := range fetches.RecordsAll() {
			if last = r.Offset; r.Value != nil {
				values = append(values, string(r.Value))
			}
		}
	}
	s.expect("the topic", strings.Join(values, " "), pattern)
}

// committed returns the group's offset in partition 0, or 0 if it is unknown.
func (s *scenario) committed() int64 {
	offsets, _ := kadm.NewClient(s.witness).FetchOffsets(s.ctx, s.name)
	return offsets[s.name][0].At
}

func (s *scenario) awaitCommit(offset int64) {
	s.until(fmt.Sprint("the commit of offset ", offset), func() bool { return s.committed() == offset })
}

// shareFromStart lets the case's share group begin with the oldest record.
func (s *scenario) shareFromStart() {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: s.name,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: kmsg.StringPtr("earliest")}},
	}}
	resp, err := req.RequestWith(s.ctx, s.witness)
	s.must(err)
	s.must(kerr.ErrorForCode(resp.Resources[0].ErrorCode))
}
