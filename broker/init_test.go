//go:build synctests

package broker

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/controller/store"
	"blumfeld/internal/clusterfile"
	"blumfeld/logstore/vfs"
)

func withInit(t *testing.T, text string) func(*Config) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "cluster.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := clusterfile.Load(path, os.Getenv)
	if err != nil {
		t.Fatal(err)
	}
	return func(c *Config) { c.Init = file }
}

// describeTopic returns the number of partitions of a topic, and the end offset of the first.
func (r *running) describeTopic(name string) (partitions int, end int64) {
	c := r.dial()
	topics := []kmsg.MetadataRequestTopic{{Topic: &name}}
	metadata := ask[*kmsg.MetadataResponse](c, &kmsg.MetadataRequest{Version: 9, Topics: topics})
	offsets := ask[*kmsg.ListOffsetsResponse](c, &kmsg.ListOffsetsRequest{
		Version:   1,
		ReplicaID: -1,
		Topics: []kmsg.ListOffsetsRequestTopic{
			{Topic: name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1}}},
		},
	})
	return len(metadata.Topics[0].Partitions), offsets.Topics[0].Partitions[0].Offset
}

func TestInitOnlyCreates(t *testing.T) {
	bubble(t, "restart with a changed file", func(t *testing.T) {
		disk, s := vfs.NewMem(time.Now), lastingStore{store.NewMem()}
		r := startWith(t, nil, keptIn(disk, s), withInit(t, `topics:
  changed: {partitions: 2, records: [{value: a}]}
  removed: {records: [{value: a}]}`))
		if err := r.end(); err != nil {
			t.Fatal(err)
		}

		r = startWith(t, nil, keptIn(disk, s), withInit(t, `topics:
  changed: {partitions: 5, records: [{value: b}, {value: c}]}
  added: {partitions: 3, records: [{value: a}]}`))
		for name, want := range map[string]int{"changed": 2, "removed": 1, "added": 3} {
			if partitions, end := r.describeTopic(name); partitions != want || end != 1 {
				t.Errorf("%s has %d partitions and %d records, want %d and 1", name, partitions, end, want)
			}
		}
		if log := r.logs.String(); !strings.Contains(log, `level=WARN msg="--init: create topic added`) {
			t.Errorf("the log does not mention the new topic:\n%s", log)
		}
	})
}

func TestInitNeedsNoNetwork(t *testing.T) {
	for name, properties := range map[string]config.Properties{
		"unreachable address": {"listeners": "PLAINTEXT://:9092", "advertised.listeners": "PLAINTEXT://10.9.9.9:19092"},
		"no advertised host":  {"listeners": "PLAINTEXT://:9092"},
	} {
		bubble(t, name, func(t *testing.T) {
			r := startWith(t, properties, withInit(t, "topics: {prices: {records: [{value: a}]}}"))
			r.addr = "127.0.0.1:9092"
			if _, end := r.describeTopic("prices"); end != 1 {
				t.Errorf("the topic has %d records, want 1", end)
			}
		})
	}
}

func TestInitFailsStartup(t *testing.T) {
	for name, c := range map[string]struct {
		properties config.Properties
		file, want string
	}{
		"rejected record": {
			file: "topics:\n  a: {records: [{value: a, partition: 1}]}",
			want: "cluster.yaml:2: topic a has no partition 1",
		},
		"too few brokers": {
			properties: config.Properties{"default.replication.factor": "3"},
			file:       "topics:\n  a: {}",
			want:       "cluster.yaml:2: cannot create topic a",
		},
		"controller": {
			properties: config.Properties{
				"process.roles":            "controller",
				"listeners":                "CONTROLLER://127.0.0.1:9093",
				"controller.quorum.voters": "1@127.0.0.1:9093",
			},
			want: "only brokers apply",
		},
	} {
		bubble(t, name, func(t *testing.T) {
			r, ready := launch(t, c.properties, withInit(t, c.file))
			if err := r.await(ready); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want an error with %q", err, c.want)
			}
		})
	}
}
