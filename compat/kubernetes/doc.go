// Package kubernetes tests the chart in deploy/helm/blumfeld and the container image on a real Kubernetes cluster with
// one node. The tests have the `helm` build tag; use the `run` script. They require Linux with cgroups v1, root,
// iproute2 and nftables. The `install` script also requires micromamba, Debian and a full git clone.
//
// The test binary runs itself again in new mount, network, PID, IPC, UTS and cgroup namespaces, where it starts the
// cluster and then the tests. The network has no route to the host, and the host's root file system and kernel settings
// are read-only. When the binary exits, the kernel terminates every process of the cluster.
//
// The package owns that cluster and does not depend on the broker's packages or on Kubernetes libraries: like a user,
// it runs helm, kubectl and a Kafka client.
package kubernetes
