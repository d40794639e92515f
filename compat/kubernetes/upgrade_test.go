//go:build helm && linux

package kubernetes

import "testing"

func TestUpgrade(t *testing.T) {
	r := newRelease(t)
	r.install(*releasedDir+"/deploy/helm/blumfeld", withTopic+"image: "+releasedImage)
	id := r.awaitHealthy(3)
	w := r.startWriter()
	w.awaitReplicated()

	r.upgrade("{image: " + currentImage + ", newCluster: false}")
	if got := r.awaitHealthy(3); got != id {
		t.Errorf("the cluster ID changed from %s to %s", id, got)
	}
	for ordinal := range 3 {
		if image := r.get("pod/"+podName(ordinal), ".status.containerStatuses[0].image"); image != currentImage {
			t.Errorf("pod %d runs %s", ordinal, image)
		}
	}
	w.awaitReplicated()
	w.finish()
}
