package startfile

import (
	"fmt"
	"testing"

	"blumfeld/broker/config"
	"blumfeld/internal/clusterfile"
)

func TestWithTopicsKeepsTheDefaultFactorWhereItFits(t *testing.T) {
	given := []config.NewTopic{{Name: "flag", ReplicationFactor: 2}}
	file := &clusterfile.File{Topics: []clusterfile.Topic{
		{Name: "flag", Replicas: 1}, {Name: "one", Replicas: 1}, {Name: "three", Replicas: 3}, {Name: "unset"},
	}}
	for defaultReplicas, want := range map[int]string{
		1: "flag:2 one:1 three:-1 unset:-1 ",
		3: "flag:2 one:1 three:1 unset:1 ",
	} {
		got := ""
		for _, topic := range WithTopics(given, file, defaultReplicas) {
			got += fmt.Sprintf("%s:%d ", topic.Name, topic.ReplicationFactor)
		}
		if got != want {
			t.Errorf("with a default of %d: got %q, want %q", defaultReplicas, got, want)
		}
	}
}
