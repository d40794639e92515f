//go:build helm && linux

package kubernetes

import (
	"os"
	"testing"
)

// Argo CD renders the chart without access to the cluster, and applies the result on every sync.
func TestRenderedManifests(t *testing.T) {
	r := newRelease(t)
	apply := func(values string) {
		t.Helper()
		r.apply(chart, withTopic+values)
	}
	apply("")
	r.awaitHealthy(3)
	w := r.startWriter()
	secret := r.secret("kafka-cluster", "join-secret")
	checkRestarts := r.expectNoRestart(3)

	apply("")
	apply("replicas: 4\nnewCluster: false")
	r.awaitHealthy(4)
	w.reassign(0, []int32{3, 0, 1})
	apply("newCluster: false")
	r.awaitDeleted(3)
	r.awaitHealthy(3)
	if r.secret("kafka-cluster", "join-secret") != secret {
		t.Error("the join secret has changed")
	}
	w.awaitReplicated()
	w.finish()
	checkRestarts()
}

func TestDependency(t *testing.T) {
	r := newRelease(t)
	parent := t.TempDir()
	check(t, os.CopyFS(parent, os.DirFS("testdata/shop")))
	check(t, os.CopyFS(parent+"/charts/blumfeld", os.DirFS(chart)))
	deploy := func(values string) {
		t.Helper()
		r.must(values, "helm", "upgrade", "--install", "shop", parent, "--values", "-", "--wait")
	}

	deploy("blumfeld: {enabled: false}")
	objects := r.kubectl("get", "statefulsets,services,secrets", "-l", "app.kubernetes.io/name=blumfeld")
	if objects != "" {
		t.Errorf("a disabled dependency creates:\n%s", objects)
	}

	// This network plugin does not enforce the policy, but the API server validates it.
	deploy("blumfeld: {enabled: true, replicas: 1, networkPolicy: {enabled: true}, image: " + currentImage + "}")
	r.kubectl("get", "statefulset/shop-blumfeld", "networkpolicy/shop-blumfeld")
	r.must("", "helm", "test", "shop")

	r.kubectl("scale", "statefulset/shop-blumfeld", "--replicas=0")
	r.kubectl("wait", "pod/shop-blumfeld-0", "--for=delete", "--timeout", patience.String())
	if _, err := r.try("", "helm", "test", "shop"); err == nil {
		t.Error("helm test passes without a broker")
	}
}

func TestMetricsHosts(t *testing.T) {
	r := newRelease(t)
	r.install(chart, "replicas: 1")
	r.awaitHealthy(1)
	password := r.secret("kafka-cluster", "console-password")
	for _, host := range []string{
		r.service(), r.service() + ".cluster.local", "kafka." + r.namespace,
		r.podHost(0), r.podHost(0) + ".cluster.local", r.get("pod/kafka-0", ".status.podIP"),
	} {
		r.checkMetrics(nil, host, "any", password)
	}
}
