//go:build helm && linux

package kubernetes

import (
	"strings"
	"testing"
)

func TestRestartAllPods(t *testing.T) {
	r := newRelease(t)
	r.install(chart, withTopic+"replicas: 4")
	r.awaitHealthy(4)
	w := r.startWriter()
	w.awaitReplicated()
	r.deletePods(0, 1, 2, 3)
	r.awaitHealthy(4)
	w.awaitReplicated()
	w.finish()
}

// Kubernetes replaces the highest pod first, even while another one is down.
func TestRollingRestartWaitsForOtherPods(t *testing.T) {
	r := newRelease(t)
	r.install(chart, withTopic)
	r.awaitHealthy(3)
	w := r.startWriter()
	w.awaitReplicated()

	r.upgrade("stopped: [0]")
	r.killPods(0)
	r.awaitLog(0, stoppedMessage)
	err := r.tryUpgrade("properties: {num.partitions: 2}")
	if err == nil || !strings.Contains(err.Error(), "forceUpdate") {
		t.Fatalf("an upgrade that restarts the pods while one is down: %v", err)
	}

	r.kubectl("rollout", "restart", "statefulset/kafka")
	r.awaitLog(2, "waiting for pod 0")
	w.advance()
	waiting := r.get("pod/kafka-2", ".metadata.uid")
	r.upgrade("stopped: []")
	r.awaitReplaced("pod/kafka-2", waiting)
	if log := r.kubectl("logs", "kafka-0"); !strings.Contains(log, servingMessage) {
		t.Errorf("pod 2 has stopped before pod 0 was back:\n%s", log)
	}
	r.awaitHealthy(3)
	w.awaitReplicated()
	w.finish()
}
