package cluster

// membership decides whether this node has others. A single node gets them while it runs, so no part may keep the answer: it holds the
// function Alone, or waits for Clustered. Nothing leads back: the last node of a cluster is still a member.
type membership struct {
	configured bool // the properties list the voters; otherwise nodes join, and the cluster chooses
	clustered  chan struct{}
}

func newMembership(o Options) membership {
	m := membership{configured: o.Values.ListsControllers(), clustered: make(chan struct{})}
	if m.configured || o.Join.Keyring.Joined() {
		m.becomeMember()
	}
	return m
}

func (m *membership) becomeMember() { close(m.clustered) }

// Alone implements Node.
func (m *membership) Alone() bool {
	select {
	case <-m.clustered:
		return false
	default:
		return true
	}
}

// Clustered implements Node.
func (m *membership) Clustered() <-chan struct{} { return m.clustered }
