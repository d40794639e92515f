package config

import (
	"net"
	"slices"
	"strconv"
	"strings"
)

// Voter is an entry of controller.quorum.voters.
type Voter struct {
	NodeID int32
	Host   string // an IPv6 address has no brackets
	Port   int32
}

// Address returns host:port.
func (v Voter) Address() string { return net.JoinHostPort(v.Host, strconv.Itoa(int(v.Port))) }

// CheckAddress returns an error if the other nodes cannot connect to the address of the voter.
func (v Voter) CheckAddress() error {
	switch {
	case v.Port < 1 || v.Port > 65535:
		return errorf("the port of node %d is not between 1 and 65535", v.NodeID)
	case everyInterface(v.Host):
		return errorf("node %d needs an address that the other nodes can reach, not %q", v.NodeID, v.Host)
	}
	return nil
}

// HasRole reports whether this node has a role of process.roles: "broker" or "controller".
func (v Values) HasRole(role string) bool { return slices.Contains(ProcessRoles.Of(v), role) }

// mayBeAlone reports whether this node is a single node if it is the only controller.
func (v Values) mayBeAlone() bool {
	return v.HasRole("broker") && v.HasRole("controller") && !ClusterEnable.Of(v)
}

// Voters returns the controllers of a cluster. It returns nil if this node is alone: it has both roles and is the only controller.
func (v Values) Voters() []Voter {
	entries := ControllerQuorumVoters.Of(v)
	if len(entries) < 2 && v.mayBeAlone() {
		return nil
	}
	voters := make([]Voter, len(entries))
	for i, e := range entries {
		voters[i] = ParseVoter(e)
	}
	return voters
}

// ParseVoter parses an entry of controller.quorum.voters. The Rule of this key in the table of configuration keys has already checked
// the entry.
func ParseVoter(entry string) Voter {
	id, address, _ := strings.Cut(entry, "@")
	n, _ := strconv.ParseInt(id, 10, 32)
	colon := strings.LastIndexByte(address, ':')
	port, _ := strconv.ParseInt(address[colon+1:], 10, 32)
	return Voter{NodeID: int32(n), Host: strings.Trim(address[:colon], "[]"), Port: int32(port)}
}

// checkQuorum returns an error if controller.quorum.voters is invalid or does not fit the roles and the id of this node. If the
// nodes of a cluster ignored such an error, each node would form a cluster of its own.
func (v Values) checkQuorum() error {
	key := ControllerQuorumVoters.Name()
	entries, id := ControllerQuorumVoters.Of(v), int32(NodeID.Of(v))
	alone := v.mayBeAlone()
	if len(entries) == 0 {
		if alone || v.UnnamedControllers() != nil {
			return nil
		}
		return errorf("If using process.roles, either controller.quorum.bootstrap.servers must contain the set of bootstrap controllers " +
			"or controller.quorum.voters must contain a parseable set of controllers.")
	}
	seen := make(map[int32]bool)
	var ids []string
	for _, entry := range entries {
		voter := ParseVoter(entry)
		if seen[voter.NodeID] {
			return errorf("%s lists node %d twice", key, voter.NodeID)
		}
		// A node that is alone does not use the address.
		if err := voter.CheckAddress(); err != nil && (len(entries) > 1 || !alone) {
			return errorf("%s: %v", key, err)
		}
		seen[voter.NodeID] = true
		ids = append(ids, strconv.Itoa(int(voter.NodeID)))
	}
	// Kafka's error messages print the ids as a Scala set, for example Set(1, 2).
	switch set := "Set(" + strings.Join(ids, ", ") + ")"; {
	case v.HasRole("controller") && !seen[id]:
		return errorf("If process.roles contains the 'controller' role, the node id %d must be included in the set of voters %s=%s", id, key, set)
	case !v.HasRole("controller") && seen[id]:
		return errorf("If process.roles contains just the 'broker' role, the node id %d must not be included in the set of voters %s=%s", id, key, set)
	}
	return nil
}

// checkController checks the controller listeners of a node in a cluster.
func (v Values) checkController(ls Listeners) error {
	if !v.HasRole("controller") {
		return require(len(ls.Controller) == 0,
			"controller.listener.names must not contain a value appearing in the 'listeners' configuration when running KRaft with just the broker role")
	}
	switch {
	case !v.ListsControllers():
		return nil
	case !v.HasRole("broker") && len(ls.Bound) > 0:
		return requirement("The listeners config must only contain KRaft controller listeners from controller.listener.names when process.roles=controller")
	case len(ls.Controller) == 0:
		return requirement("controller.listener.names must contain at least one value appearing in the 'listeners' configuration when running the KRaft controller role")
	}
	for _, l := range ls.Controller {
		if l.Port < 1 || l.Port > 65535 {
			return errorf("listener %s: port %d is not between 1 and 65535", l.Name, l.Port)
		}
	}
	return nil
}

// reachable gives a host to the advertised listeners that have none: the host of this node in
// controller.quorum.voters. The other nodes send this address to clients, so it must not be empty.
func (v Values) reachable(advertised []Listener) error {
	voters := v.Voters()
	me := slices.IndexFunc(voters, func(voter Voter) bool { return voter.NodeID == int32(NodeID.Of(v)) })
	// There is no error here for a controller that is no voter: checkQuorum returns it.
	if voters == nil || me < 0 && v.HasRole("controller") {
		return nil
	}
	for i := range advertised {
		switch {
		case !everyInterface(advertised[i].Host):
		case me < 0:
			return errorf("listener %s needs a host that clients and other brokers can reach: set it in advertised.listeners", advertised[i].Name)
		default:
			advertised[i].Host = voters[me].Host
		}
	}
	return nil
}
