//go:build system

package node

import (
	"context"
	"flag"
	"testing"
	"time"

	"blumfeld/integration/process"
)

var manyReplicas = flag.Int("replicas", 300, "number of partitions in TestManyReplicas; make scale sets more")

// TestManyReplicas measures how long one of three nodes needs to stop and to start, with a replica of each partition. No record is lost.
func TestManyReplicas(t *testing.T) {
	eachBinary(t, func(t *testing.T, binary string) {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
		defer cancel()
		nodes, err := process.Cluster(binary, t.TempDir(), 3)
		if err != nil {
			t.Fatal(err)
		}
		cluster := process.ForTest(t, nodes...)
		if err := cluster.Form(ctx); err != nil {
			t.Fatal(err)
		}
		brokers := cluster.Processes
		topics := manyTopics(*manyReplicas)
		createMany(ctx, t, client(t, brokers[0]), topics, 3)
		writeEach(ctx, t, brokers[0], topics)
		logStop(ctx, t, brokers[2], "one of three nodes stops")
		logStart(t, start(t, nodes[2]), "it starts again")
		readEach(ctx, t, brokers[0], topics, 1)
	})
}
