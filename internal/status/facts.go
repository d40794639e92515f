package status

import (
	"slices"

	"blumfeld/admin"
)

// Facts is what is known about a cluster. Apache Kafka and older versions give only Health.
type Facts struct {
	*admin.Health
	Kafka     bool                // the brokers are not Blumfeld
	Reports   map[int32]Report    // of the brokers that are up
	Unready   map[int32]Readiness // of the nodes that run, but do not serve
	Strays    []Stray
	Differing []int32 // the brokers whose metadata stays different from that of the others
	Moved     []int32 // the configured controllers that wait with an empty disk at an address that the cluster does not know
}

// Readiness is what a node tells everybody, without a login. So it names no topic.
type Readiness struct {
	Node     int32   `json:"node"`
	Reason   string  `json:"reason"` // why it cannot serve clients; "": it can
	Starting bool    `json:"starting"`
	Voters   []int32 `json:"waits_for_majority_of,omitempty"`
	Joined   bool    `json:"joined,omitempty"`
	Empty    bool    `json:"no_metadata,omitempty"` // its disk lacks the metadata of its cluster, and it has not reached it, or has NoVote
	NoVote   bool    `json:"no_vote,omitempty"`     // it is listed as a voter, but only a leader can give it its vote
	OnlyVote bool    `json:"only_vote,omitempty"`   // the other listed voters have no vote yet, so it is a majority

	KeysSince int64   `json:"keys_since,omitempty"` // Unix time from which the keys of its joined cluster are valid; a restore makes new ones
	OldCopies []int32 `json:"old_copies,omitempty"` // the nodes that have told it that they stop, because their disks are old copies
}

// EmptyController reports whether the node waits for the metadata, and its properties list it as a controller.
func (r Readiness) EmptyController() bool {
	return r.Starting && r.Empty && !r.Joined && slices.Contains(r.Voters, r.Node)
}

// Report is what only a broker itself knows.
type Report struct {
	Readiness
	ClusterID  string
	Digest     uint64       // of its topics, leaders and replicas
	Controller int32        // the active one; -1: it knows none
	Leaderless []Leaderless // the partitions of its replicas
	Durable    bool         // it runs with --durable
	Verdict                 // on the broker's own parts
}

// Leaderless says what a replica of a partition without a leader is worth.
type Leaderless struct {
	admin.Place
	Lost     bool // it could lead, but has lost records
	Empty    bool // it began with an empty log, so even an unclean election prefers to wait for another one
	Electing bool // the partition needs no unclean election, at most the word of the other registered replicas
}

// Stale reports whether the broker that has described the partitions knows no active controller. Then nobody keeps this description true.
func (f Facts) Stale() bool {
	return f.Quorum != nil && (f.Quorum.Leader < 0 || 2*len(f.missingVoters()) >= len(f.Quorum.Voters) && !f.Reports[f.Quorum.Leader].OnlyVote)
}

// changes reports whether the cluster is known to accept changes of its metadata.
func (f Facts) changes() bool { return f.Quorum != nil && !f.Stale() }

func (f Facts) missingVoters() (ids []int32) {
	for _, v := range f.Quorum.Voters {
		if v.Missing {
			ids = append(ids, v.ID)
		}
	}
	return ids
}

// joined reports whether the cluster chooses its voters.
func (f Facts) joined() bool {
	for _, r := range f.Reports {
		return r.Joined
	}
	for _, r := range f.Unready {
		if r.Joined {
			return true
		}
	}
	return f.Automatic // an older version tells no more than this default of a joined cluster
}

// beforeRestore reports whether a node cannot start, because the cluster has got new keys since the time of its disk. The brokers that are
// up say which keys count, because a node that only waits can be a restored copy.
func (f Facts) beforeRestore(id int32) bool {
	var newest int64
	for _, r := range f.Reports {
		if r.ClusterID == f.ClusterID {
			newest = max(newest, r.KeysSince)
		}
	}
	if len(f.Reports) == 0 {
		for _, r := range f.Unready {
			newest = max(newest, r.KeysSince)
		}
	}
	r := f.Unready[id]
	return r.Starting && r.KeysSince != 0 && r.KeysSince < newest
}

func (f Facts) nodes(match func(*admin.Node) bool) (ids []int32) {
	for _, n := range f.Nodes {
		if match(n) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

func (f Facts) is(id int32, match func(*admin.Node) bool) bool {
	return slices.ContainsFunc(f.Nodes, func(n *admin.Node) bool { return n.ID == id && match(n) })
}

// runs reports whether the process of a node has answered.
func (f Facts) runs(id int32) bool {
	_, answers := f.Unready[id]
	return answers || f.is(id, up)
}

func up(n *admin.Node) bool { return n.State == admin.Up }

// awaited reports whether a broker has not registered since restore or recover.
func awaited(n *admin.Node) bool { return n.Port < 0 }

func registered(n *admin.Node) bool { return n.Port != 0 || n.Fenced }

// dead reports whether a broker is fenced and does not answer.
func (f Facts) dead(n *admin.Node) bool { return n.State == admin.Down && !awaited(n) && !f.runs(n.ID) }
