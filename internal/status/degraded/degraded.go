// Package degraded owns the decision that a broker runs, but cannot do its work. [Self] decides what a broker says and does about itself.
// [Judge] decides for the active controller which brokers hand their work over. The package must not know clocks, connections, files or
// partitions.
//
// A sick broker is not fenced. It keeps each partition that no healthy broker has completely, so a wrong decision costs no committed record.
package degraded

// Kind says why a broker cannot do its work. It is stored and sent as text. The zero value means healthy.
type Kind string

// The kinds.
const (
	DiskHangs     Kind = "disk_hangs"
	MetadataHangs Kind = "metadata_hangs"
	Unreachable   Kind = "unreachable"
	CutOff        Kind = "cut_off"
	Isolated      Kind = "isolated" // only the broker itself knows this; to the others it is dead
)

// Stalls reports whether the broker cannot even follow a leader.
func (k Kind) Stalls() bool { return k != "" && k != Unreachable }

// Text returns a clause about the broker. It names no topic and no path.
func (k Kind) Text() string {
	switch k {
	case DiskHangs:
		return "its disk hangs"
	case MetadataHangs:
		return "it gets no new metadata, because the disk of the metadata or the connection to the controllers hangs"
	case Unreachable:
		return "most other brokers cannot reach it"
	case CutOff:
		return "it cannot reach most other brokers"
	case Isolated:
		return "it reaches neither an active controller nor most other brokers"
	}
	return "it has a fault that this version does not know"
}
