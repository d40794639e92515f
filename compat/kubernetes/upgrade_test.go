//go:build helm && linux

package kubernetes

import "testing"

func TestUpgrade(t *testing.T) {
	upgradeFromRelease(newRelease(t), "{newCluster: false, image: "+currentImage+"}")
}

// With --reuse-values, the current chart first runs the released image.
func TestUpgradeChartFirst(t *testing.T) {
	upgradeFromRelease(newRelease(t), "newCluster: false", "image: "+currentImage)
}

// upgradeFromRelease installs the released chart and image, and upgrades to the current chart with each set of values.
func upgradeFromRelease(r *release, steps ...string) {
	r.install(*releasedDir+"/deploy/helm/blumfeld", withTopic+"image: "+releasedImage)
	id := r.awaitHealthy(3)
	w := r.startWriter()
	w.awaitReplicated()

	for _, values := range steps {
		r.upgrade(values)
		if got := r.awaitHealthy(3); got != id {
			r.t.Errorf("the cluster ID changed from %s to %s", id, got)
		}
		w.awaitReplicated()
	}
	for ordinal := range 3 {
		if image := r.get("pod/"+podName(ordinal), ".status.containerStatuses[0].image"); image != currentImage {
			r.t.Errorf("pod %d runs %s", ordinal, image)
		}
	}
	w.finish()
}
