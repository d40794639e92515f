//go:build helm && linux

package kubernetes

import (
	"encoding/json"
	"fmt"
	"strings"
)

func podName(ordinal int) string { return fmt.Sprint("kafka-", ordinal) }

func podNames(ordinals []int) (names []string) {
	for _, ordinal := range ordinals {
		names = append(names, podName(ordinal))
	}
	return names
}

func (r *release) podHost(ordinal int) string {
	return podName(ordinal) + ".kafka-pods." + r.namespace + ".svc"
}

// tryExec runs a shell command in a pod.
func (r *release) tryExec(ordinal int, line string) (string, error) {
	return r.try("", "kubectl", "exec", podName(ordinal), "--", "sh", "-c", line)
}

func (r *release) exec(ordinal int, line string) string {
	r.t.Helper()
	out, err := r.tryExec(ordinal, line)
	check(r.t, err)
	return out
}

// deletePods stops pods gracefully, and waits until they are gone. The StatefulSet replaces them.
func (r *release) deletePods(ordinals ...int) {
	r.t.Helper()
	r.kubectl(append([]string{"delete", "pod"}, podNames(ordinals)...)...)
}

// killPods is deletePods with a grace period of one second.
func (r *release) killPods(ordinals ...int) {
	r.t.Helper()
	r.kubectl(append([]string{"delete", "pod", "--now"}, podNames(ordinals)...)...)
}

// awaitDeleted waits until pods that the StatefulSet no longer wants are gone.
func (r *release) awaitDeleted(ordinals ...int) {
	r.t.Helper()
	r.kubectl(append([]string{"wait", "pod", "--for=delete", "--timeout", patience.String()}, podNames(ordinals)...)...)
}

// loseVolume kills a pod, and gives its replacement an empty volume.
func (r *release) loseVolume(ordinal int) {
	r.t.Helper()
	claim := "pvc/data-" + podName(ordinal)
	lost := r.get(claim, ".metadata.uid")
	r.kubectl("delete", claim, "--wait=false")
	r.killPods(ordinal)
	r.awaitReplaced(claim, lost)
}

// awaitReplaced waits until an object exists with another UID.
func (r *release) awaitReplaced(object, oldUID string) {
	r.t.Helper()
	eventually(r.t, func() error {
		uid := r.kubectl("get", object, "--ignore-not-found", "-o", "jsonpath={.metadata.uid}")
		if uid == "" || uid == oldUID {
			return fmt.Errorf("%s has not been replaced", object)
		}
		return nil
	})
}

// awaitLog waits until a pod's latest container has logged a text.
func (r *release) awaitLog(ordinal int, text string) {
	r.t.Helper()
	eventually(r.t, func() error {
		log, err := r.try("", "kubectl", "logs", podName(ordinal))
		if err == nil && !strings.Contains(log, text) {
			return fmt.Errorf("the log of pod %d lacks %q:\n%s", ordinal, text, log)
		}
		return err
	})
}

// awaitRollout waits until all pods are up to date and ready.
func (r *release) awaitRollout() {
	r.t.Helper()
	r.kubectl("rollout", "status", "statefulset/kafka", "--timeout", patience.String())
	eventually(r.t, func() error { // a terminating pod still counts as ready
		if deleted := r.get("pods", ".items[?(@.metadata.deletionTimestamp)].metadata.name"); deleted != "" {
			return fmt.Errorf("still terminating: %s", deleted)
		}
		return nil
	})
}

// incarnations returns a text that changes if one of the first n pods is replaced or restarts.
func (r *release) incarnations(n int) (all string) {
	r.t.Helper()
	for ordinal := range n {
		all += r.get("pod/"+podName(ordinal), ".status.containerStatuses[0].containerID") + " "
	}
	return all
}

// expectNoRestart returns a function that checks that the first n pods have kept running.
func (r *release) expectNoRestart(n int) func() {
	before := r.incarnations(n)
	return func() {
		r.t.Helper()
		if after := r.incarnations(n); after != before {
			r.t.Errorf("a broker has restarted: the containers were %s, and are %s", before, after)
		}
	}
}

type clusterStatus struct {
	ID      string `json:"cluster_id"`
	Brokers []struct {
		ID   int
		Rack string
	}
	Controllers []struct{}
}

// awaitHealthy waits until the pods are ready and form a healthy cluster of n brokers. It returns the cluster's ID.
func (r *release) awaitHealthy(n int) string {
	r.t.Helper()
	r.awaitRollout()
	voters := 3
	if n < 3 {
		voters = 1
	}
	var status clusterStatus
	eventually(r.t, func() error {
		out, err := r.tryExec(0, "blumfeld cluster status --json") // it fails unless the cluster is healthy
		if err != nil {
			return err
		}
		check(r.t, json.Unmarshal([]byte(out), &status))
		if len(status.Brokers) != n || len(status.Controllers) != voters {
			return fmt.Errorf("want %d brokers and %d voters:\n%s", n, voters, out)
		}
		return nil
	})
	for ordinal, broker := range status.Brokers {
		if broker.ID != ordinal || broker.Rack != zone {
			r.t.Errorf("pod %d in %s is the broker %+v", ordinal, zone, broker)
		}
	}
	r.t.Logf("%d brokers are healthy", n)
	return status.ID
}
