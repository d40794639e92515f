package settings

import (
	"testing"

	"blumfeld/broker/config"
)

func TestDivideDescriptors(t *testing.T) {
	const voters = "1@a:9093,2@b:9093,3@c:9093"
	both := config.Properties{"controller.quorum.voters": voters, "listeners": "PLAINTEXT://:9092,CONTROLLER://:9093"}
	for _, c := range []struct {
		limit      int
		properties config.Properties
		want       Descriptors
	}{
		{1024, nil, Descriptors{Logs: 512, Clients: 448}},
		{256, both, Descriptors{Logs: 128, Clients: 32, Brokers: 32, Quorum: 32}},
		{65536, both, Descriptors{Logs: 4096, Clients: 58368, Brokers: 1024, Quorum: 1024}},
		{1024, config.Properties{"controller.quorum.voters": voters, "process.roles": "broker", "node.id": "4"}, Descriptors{Logs: 512, Clients: 384, Brokers: 64}},
		{1024, config.Properties{"controller.quorum.voters": voters, "process.roles": "controller", "listeners": "CONTROLLER://:9093"}, Descriptors{Clients: 640, Brokers: 64, Quorum: 256}},
	} {
		v, _, err := config.Parse(c.properties)
		if err != nil {
			t.Fatal(err)
		}
		if got := divideDescriptors(c.limit, v); got != c.want {
			t.Errorf("%d descriptors, %v: got %+v, want %+v", c.limit, c.properties, got, c.want)
		}
	}
}

func TestLogsAtOnce(t *testing.T) {
	for _, c := range []struct{ files, dirs, threads, want int }{{4096, 1, 2, 64}, {512, 1, 32, 128}, {512, 8, 2, 16}, {32, 8, 2, 2}} {
		if got := (Descriptors{Logs: c.files}).LogsAtOnce(c.dirs, c.threads, 32); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
