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

// The released chart rendered the Secret's keys, so applying the current one deletes them, and the Job replaces them.
func TestUpgradeRenderedManifests(t *testing.T) {
	r := newRelease(t)
	r.apply(releasedChart(), withTopic+"image: "+releasedImage)
	r.awaitHealthy(3)
	w := r.startWriter()
	w.awaitReplicated()

	r.apply(chart, withTopic+"newCluster: false")
	r.awaitHealthy(3)
	r.apply(chart, withTopic+"newCluster: false\nreplicas: 4") // the new pod joins with the new secret
	r.awaitHealthy(4)
	w.awaitReplicated()
	w.finish()
}

// The volume "tls" keeps its name, but changes its type.
func TestUpgradeWithVolumeMounts(t *testing.T) {
	const values = `
replicas: 1
tls: {secret: certificate}
volumeMounts: [{name: tls, mountPath: /certificates}]
`
	r := newRelease(t)
	newIssuer(r).issue()
	r.install(releasedChart(), values+"image: "+releasedImage)
	r.awaitHealthy(1)
	r.upgrade("image: " + currentImage)
	r.awaitHealthy(1)
	r.exec(0, "test -s /certificates/tls.crt")
}

func releasedChart() string { return *releasedDir + "/deploy/helm/blumfeld" }

// apply renders a chart without access to the cluster, and applies the result.
func (r *release) apply(chart, values string) {
	r.t.Helper()
	manifests := r.must(values, "helm", append([]string{"template", "kafka", chart}, r.valueFiles()...)...)
	r.must(manifests, "kubectl", "apply", "-f", "-")
}

// upgradeFromRelease installs the released chart and image, and upgrades to the current chart with each set of values.
func upgradeFromRelease(r *release, steps ...string) {
	r.install(releasedChart(), withTopic+"image: "+releasedImage)
	id := r.awaitHealthy(3)
	w := r.startWriter()
	w.awaitReplicated()

	for _, values := range steps {
		r.upgrade(values)
		if got := r.awaitHealthy(3); got != id {
			r.t.Errorf("the cluster ID changed from %s to %s", id, got)
		}
		image := r.get("pod/kafka-0", ".spec.containers[0].image")
		drains := r.get("pod/kafka-0", ".metadata.annotations.blumfeld/drains") == "true"
		if drains != (image == currentImage) {
			r.t.Errorf("a pod with the image %s is marked as able to drain: %t", image, drains)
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
