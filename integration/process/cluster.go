package process

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Overrides returns the arguments that set some properties. Each is key=value.
func Overrides(properties ...string) (args []string) {
	for _, p := range properties {
		args = append(args, "--override", p)
	}
	return args
}

// Cluster returns the options of n brokers that form one cluster. Each of them is also a controller. Their node ids are 1 to
// n, and each keeps its data in a folder of dir. `args` are further arguments of all brokers.
func Cluster(binary, dir string, n int, args ...string) ([]Options, error) {
	return ClusterOn(slices.Repeat([]string{localhost}, n), binary, dir, args...)
}

// ClusterOn is like Cluster, but starts one broker on each of the IP addresses in `hosts`.
func ClusterOn(hosts []string, binary, dir string, args ...string) ([]Options, error) {
	nodes, err := place(hosts, binary, dir)
	controllers := make([]string, len(nodes))
	for i, o := range nodes {
		port, err := FreePort()
		if err != nil {
			return nil, err
		}
		controllers[i] = Options{Host: o.Host, Port: port}.Addr()
		nodes[i].Args = Overrides(fmt.Sprintf("listeners=PLAINTEXT://%s,CONTROLLER://%s", o.Addr(), controllers[i]))
	}
	return WithVoters(nodes, controllers, args...), err
}

// ClusterWithControllers returns the options of brokers and controllers that form one cluster. The brokers come first. The node ids
// begin with 1. Each node has only one role.
func ClusterWithControllers(binary, dir string, brokers, controllers int, args ...string) ([]Options, error) {
	nodes, err := place(make([]string, brokers+controllers), binary, dir)
	var addrs []string
	for i, o := range nodes {
		nodes[i].Args = Overrides("process.roles=broker")
		if i >= brokers {
			nodes[i].Args = Overrides("listeners=CONTROLLER://"+o.Addr(), "process.roles=controller")
			addrs = append(addrs, o.Addr())
		}
	}
	return WithVoters(nodes, addrs, args...), err
}

// WithVoters makes a cluster of nodes that have their listeners already. `controllers` are the controller listeners of the last nodes.
func WithVoters(nodes []Options, controllers []string, args ...string) (cluster []Options) {
	var voters []string
	for i, addr := range controllers {
		voters = append(voters, fmt.Sprint(len(nodes)-len(controllers)+i+1, "@", addr))
	}
	for i, o := range nodes {
		o.Args = slices.Concat([]string{"--node-id", strconv.Itoa(i + 1)}, o.Args, Overrides("controller.quorum.voters="+strings.Join(voters, ",")), args)
		cluster = append(cluster, o)
	}
	return cluster
}

// Joined is like Cluster, but the first broker begins as a single node, and the others come with --join. `args` may have --secure.
func Joined(binary, dir string, n int, args ...string) ([]Options, error) {
	return JoinedOn(make([]string, n), binary, dir, args...)
}

// JoinedOn is like Joined, with one broker on each of the IP addresses in `hosts`.
func JoinedOn(hosts []string, binary, dir string, args ...string) ([]Options, error) {
	nodes, err := place(hosts, binary, dir)
	for i := range nodes {
		nodes[i].Args, nodes[i].TokenFile = slices.Clone(args), filepath.Join(dir, "join.token")
		if i > 0 {
			nodes[i].Join = nodes[0].Addr()
		}
	}
	return nodes, err
}

// place gives a node on each host a port and a folder. After an error it returns no nodes.
func place(hosts []string, binary, dir string) (nodes []Options, _ error) {
	for i, host := range hosts {
		port, err := FreePort()
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, Options{Binary: binary, Dir: filepath.Join(dir, strconv.Itoa(i+1)), Host: host, Port: port})
	}
	return nodes, nil
}
