package join

import (
	"net"
	"slices"
	"strconv"

	"blumfeld/controller/metadata"
)

// Roster is a node's copy of the members and voters. A node needs it before it can reach the metadata. Do not modify it.
type Roster struct {
	Revision       int64    `json:"revision"` // of the metadata
	Members        []Member `json:"members"`
	Voters         []int32  `json:"voters"`
	VotersRevision int64    `json:"voters_revision"`
}

// Member is a metadata.Member in files and messages.
type Member struct {
	NodeID int32  `json:"node_id"`
	Key    Key    `json:"key"`
	Host   string `json:"host"`
	Port   int32  `json:"port"`
}

// Address returns host:port.
func (m Member) Address() string { return net.JoinHostPort(m.Host, strconv.Itoa(int(m.Port))) }

// Row returns the member for the metadata.
func (m Member) Row() metadata.Member {
	return metadata.Member{NodeID: m.NodeID, Key: m.Key, Host: m.Host, Port: m.Port}
}

func memberOf(m metadata.Member) Member { return Member{m.NodeID, m.Key, m.Host, m.Port} }

func rosterOf(image *metadata.Image) Roster {
	r := Roster{Revision: image.Age()}
	for _, m := range image.Members() {
		r.Members = append(r.Members, memberOf(m))
	}
	voters, revision := image.Voters()
	for _, v := range voters {
		r.Voters = append(r.Voters, v.NodeID)
	}
	r.VotersRevision = revision
	return r
}

// differs ignores the revision, which every change of the metadata raises.
func (r Roster) differs(other Roster) bool {
	return r.VotersRevision != other.VotersRevision || !slices.Equal(r.Members, other.Members)
}

func (r Roster) byKey(key Key) (Member, bool) {
	i := slices.IndexFunc(r.Members, func(m Member) bool { return m.Key == key })
	if i < 0 {
		return Member{}, false
	}
	return r.Members[i], true
}

func (r Roster) has(key Key) bool {
	_, ok := r.byKey(key)
	return ok
}

// VotingMembers returns the members that are listed as voters.
func (r Roster) VotingMembers() []Member {
	return slices.DeleteFunc(slices.Clone(r.Members), func(m Member) bool { return !slices.Contains(r.Voters, m.NodeID) })
}
