//go:build helm && linux

package kubernetes

import (
	"fmt"
	"strings"
	"testing"
)

func TestScaleWithHelm(t *testing.T) {
	r := newRelease(t)
	scaleUpAndDown(r, func(n int) { r.upgrade(fmt.Sprint("replicas: ", n)) })
}

func TestScaleWithKubectl(t *testing.T) {
	r := newRelease(t)
	scaleUpAndDown(r, r.scale)
}

func (r *release) scale(n int) {
	r.t.Helper()
	r.kubectl("scale", "statefulset/kafka", fmt.Sprint("--replicas=", n))
}

// scaleUpAndDown goes from three pods to five and back, without draining any broker by hand.
func scaleUpAndDown(r *release, scale func(n int)) {
	r.install(chart, withTopic)
	r.awaitHealthy(3)
	checkRestarts := r.expectNoRestart(3)
	w := r.startWriter()

	scale(5)
	r.awaitHealthy(5)
	w.reassign(0, []int32{3, 4, 0}) // without a drain, this partition would drop below min.insync.replicas

	scale(3)
	r.awaitDeleted(3, 4)
	r.awaitHealthy(3)
	w.awaitReplicated()

	r.t.Log("a removed pod returns to its old volume")
	scale(4)
	r.awaitHealthy(4)
	w.finish()
	checkRestarts()
}

// Two brokers cannot hold three replicas, so Helm rejects the change, and after kubectl the pods keep serving.
func TestScaleBelowReplicationFactor(t *testing.T) {
	r := newRelease(t)
	r.install(chart, withTopic)
	r.awaitHealthy(3)
	w := r.startWriter()
	w.awaitReplicated()

	if err := r.tryUpgrade("replicas: 2"); err == nil || !strings.Contains(err.Error(), "three replicas") {
		t.Fatalf("helm upgrade to two pods: %v", err)
	}
	r.scale(1)
	r.awaitLog(2, "raise replicas again")
	r.awaitLog(1, "raise replicas again")
	w.awaitReplicated()

	r.scale(3)
	r.awaitHealthy(3)
	w.awaitReplicated()
	w.finish()
}

func TestScaleFromOnePod(t *testing.T) {
	// A careless template would alter these values.
	const properties = `properties: {log.retention.ms: 604800000, delegation.token.secret.key: "$(POD_NAME)$$"}`
	r := newRelease(t)
	r.install(chart, withTopic+"replicas: 1\n"+properties)
	r.awaitHealthy(1)
	line := r.exec(0, "cat /proc/1/cmdline")
	for _, want := range []string{"log.retention.ms=604800000", "delegation.token.secret.key=$(POD_NAME)$$"} {
		if !strings.Contains(line, "--override="+want+"\x00") {
			t.Errorf("the broker's command line %q lacks %s", line, want)
		}
	}
	w := r.startWriter()
	checkRestarts := r.expectNoRestart(1)

	r.upgrade("replicas: 3")
	r.awaitHealthy(3)
	w.awaitReplicated()
	checkRestarts()

	t.Log("zero pods pause the cluster, and drain nothing")
	r.scale(0)
	r.awaitDeleted(0, 1, 2)
	r.scale(3)
	r.awaitHealthy(3)
	w.awaitReplicated()
	w.finish()
}
