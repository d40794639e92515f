package config

import (
	"maps"
	"slices"
	"strconv"
)

// ListsControllers reports whether the properties describe a cluster. Otherwise the node is single or joined. The properties cannot tell
// these two apart, because one becomes the other while it runs: ask cluster.Node.
func (v Values) ListsControllers() bool { return v.Voters() != nil || v.UnnamedControllers() != nil }

// InJoinedCluster returns the configuration of a single node as that of a member of a joined cluster, which has given it this id.
func (v Values) InJoinedCluster(id int32) Values {
	v.static, v.joined = maps.Clone(v.static), true
	v.static[NodeID.Name()], v.static[BrokerID.Name()] = strconv.Itoa(int(id)), strconv.Itoa(int(id))
	return v
}

// Joined reports whether v comes from InJoinedCluster or AsJoined.
func (v Values) Joined() bool { return v.joined }

// inEffect leaves out the defaults that a single node has only for the day on which another node joins it.
func (v Values) inEffect() Values {
	if v.joined || v.ListsControllers() {
		return v
	}
	v.static = maps.Clone(v.static)
	waiting := clustered()
	maps.DeleteFunc(v.static, func(key, _ string) bool {
		return v.implied[key] && slices.ContainsFunc(waiting, func(s setting) bool { return s.key == key })
	})
	return v
}
