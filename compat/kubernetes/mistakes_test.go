//go:build helm && linux

package kubernetes

import "testing"

// These tests make common mistakes, and follow the advice in the pod's log.

func TestNewClusterDisabledTooEarly(t *testing.T) {
	r := newRelease(t)
	r.install(chart, "newCluster: false")
	r.awaitLog(0, "newCluster is false")
	r.upgrade("newCluster: true")
	r.awaitHealthy(3)
}

func TestChangedUser(t *testing.T) {
	r := newRelease(t)
	r.install(chart, withTopic+"replicas: 1")
	r.awaitHealthy(1)
	w := r.startWriter()

	r.upgrade("podSecurityContext: {runAsUser: 2000}")
	r.awaitLog(0, "podSecurityContext.fsGroup")
	r.upgrade("podSecurityContext: {fsGroup: 2000}")
	r.awaitHealthy(1)
	w.finish()
}

func TestVolumeOfDrainedBroker(t *testing.T) {
	r := newRelease(t)
	r.install(chart, withTopic+"replicas: 4")
	r.awaitHealthy(4)
	w := r.startWriter()

	r.exec(0, "blumfeld cluster drain 3 --yes")
	r.awaitLog(3, "delete pvc/data-kafka-3 pod/kafka-3")
	r.kubectl("delete", "pvc/data-kafka-3", "pod/kafka-3")
	r.awaitHealthy(4)
	w.awaitReplicated()
	w.finish()
}
