//go:build system

package node

import (
	"flag"
	"testing"
	"time"
)

var idleTime = flag.Duration("idle", 0, "how long TestManyPartitions leaves the written partitions idle, to measure their memory; make scale sets 3m")

// measureWrittenOnce compares the memory of partitions that have become idle with that after a restart.
func measureWrittenOnce(t *testing.T, binary string) {
	ctx, o := t.Context(), options(t, t.TempDir())
	o.Binary = binary
	b, topics := start(t, o), manyTopics(*manyPartitions)
	createMany(ctx, t, client(t, b), topics, 1)
	writeEach(ctx, t, b, topics)
	written := costOf(t, b)
	<-time.After(*idleTime) // a part of the measurement, not a wait for a state
	idle := costOf(t, b)
	b = restart(ctx, t, b, o, "after the idle time")
	restarted := costOf(t, b)
	ratio := float64(idle.anon) / float64(restarted.anon)
	t.Logf("memory of %d partitions that were written once: %.1f MiB, %.1f MiB after %v with %v of CPU, %.1f MiB after a restart: %.2f times",
		*manyPartitions, mib(written.anon), mib(idle.anon), *idleTime, idle.cpu-written.cpu, mib(restarted.anon), ratio)
	// With fewer partitions, the rest of the process decides.
	if binary != *otherBinary && *manyPartitions >= 50_000 && *idleTime >= 3*time.Minute && ratio > 1.3 {
		t.Error("want at most 1.3 times")
	}
}
