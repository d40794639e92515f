//go:build helm && linux

package kubernetes

import (
	"strings"
	"testing"

	"blumfeld/integration/wait"
)

// What a pod logs.
const (
	stoppedMessage = "The broker is stopped" // if the value `stopped` lists it
	servingMessage = "Blumfeld serves"
)

func TestLostVolume(t *testing.T) {
	r := newRelease(t)
	r.install(chart, withTopic)
	id := r.awaitHealthy(3)
	w := r.startWriter()
	w.awaitReplicated()
	expectSameCluster := func() {
		t.Helper()
		if got := r.awaitHealthy(3); got != id {
			t.Fatalf("pod 0 belongs to the cluster %s, want %s", got, id)
		}
		w.awaitReplicated()
	}

	t.Log("pod 0, which may create a cluster, loses its volume")
	r.loseVolume(0)
	expectSameCluster()

	t.Log("it starts on an empty volume while no other broker runs")
	r.upgrade("{newCluster: false, stopped: [0]}")
	r.loseVolume(0)
	w.advance() // the others lead its partitions
	r.upgrade("stopped: [0, 1, 2]")
	r.killPods(1, 2)
	r.upgrade("stopped: [1, 2]")
	r.awaitLog(0, "cannot join the cluster yet")
	r.upgrade("stopped: []")
	expectSameCluster()
	w.finish()
}

func TestRecoverQuorum(t *testing.T) {
	r := newRelease(t)
	r.install(chart, withTopic)
	id := r.awaitHealthy(3)
	w := r.startWriter()
	w.awaitReplicated()

	r.upgrade("{newCluster: false, stopped: [0, 1, 2]}")
	r.loseVolume(0)
	r.loseVolume(1)
	r.awaitLog(2, "too few voters")
	// A restart would not help a broker without a majority, so the liveness probe passes.
	_, err := fetch(nil, "http://"+r.podHost(2)+":9092/healthz")
	check(t, err)

	// It must not wait for the other pods, which never return on their own.
	r.kubectl("delete", "pod", podName(2), "--timeout", wait.Limit.String())
	r.awaitLog(2, stoppedMessage)
	if out := r.exec(2, "sh /etc/blumfeld/config/node recover-quorum 2"); !strings.Contains(out, "the only voter") {
		t.Fatalf("recover-quorum printed:\n%s", out)
	}
	r.upgrade("stopped: [0, 1]")
	r.awaitLog(2, servingMessage)
	r.upgrade("stopped: []")
	r.awaitRollout()
	// The recovered metadata cannot prove that the surviving replica is complete. Here it is.
	eventually(t, func() error {
		_, err := r.tryExec(2, "blumfeld cluster elect --unclean --yes orders; blumfeld cluster status")
		return err
	})
	if got := r.awaitHealthy(3); got != id {
		t.Errorf("the cluster ID changed from %s to %s", id, got)
	}
	w.awaitReplicated()
	w.finish()
}

func TestAcceptLoss(t *testing.T) {
	r := newRelease(t)
	r.install(chart, "replicas: 1")
	r.awaitHealthy(1)
	r.exec(0, "blumfeld topic create lost && echo old | blumfeld produce lost")
	stop := func() {
		r.upgrade("stopped: [0]")
		r.deletePods(0)
		r.awaitLog(0, stoppedMessage)
	}

	stop()
	r.exec(0, "rm -r /var/lib/kafka/data/lost-0")
	r.upgrade("stopped: []")
	r.awaitLog(0, "accept-loss")

	stop()
	r.exec(0, "sh /etc/blumfeld/config/node accept-loss lost-0")
	r.upgrade("stopped: []")
	r.awaitHealthy(1)
	r.exec(0, "echo new | blumfeld produce lost")
	if got := r.exec(0, "blumfeld consume lost --exit"); got != "new\n" {
		t.Errorf("the topic has %q, want only the new record", got)
	}
}
