package settings

import (
	"blumfeld/broker/config"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
)

// Descriptors divides the file descriptors of the process. The metadata store ends the process if it cannot open a file. So
// all other users have a limit, and the limits leave a part for the store and for the connections that this node opens.
type Descriptors struct {
	Logs    int // files of segments
	Clients int // connections of any sender that the server accepts, with HTTP; 0 means no limit
	Brokers int // further connections that the server accepts only from other brokers
	Quorum  int // connections of the controller listener that the server does not get: other voters, and nodes without a voter
}

// DescriptorsOf returns the limits of a node in this process.
func DescriptorsOf(v config.Values) Descriptors {
	limit, _ := vfs.Limits()
	return divideDescriptors(limit, v)
}

func divideDescriptors(limit int, v config.Values) (d Descriptors) {
	part := min(max(limit/16, 48), limit/8, 1024) // also the number of descriptors without a limit
	if v.HasRole("broker") {
		d.Logs = min(limit/2, logstore.DefaultOpenFiles)
	}
	if v.ListsControllers() || v.Joined() {
		d.Brokers = part
		switch {
		case !v.HasRole("broker"):
			d.Quorum = limit / 4 // a dedicated controller can have many brokers, and has few clients
		case v.HasRole("controller"):
			d.Quorum = part
		}
	}
	d.Clients = limit - part - d.Logs - d.Brokers - d.Quorum
	return d
}

// Gate returns the places of the gate in a joined cluster. It has no controller listener, so the gate gets these descriptors.
func (d Descriptors) Gate() int { return max(d.Quorum/2, 8) }

// LogsAtOnce returns on how many logs of each directory a start or a stop works at once. Each thread takes `perThread` of them, as far as the
// descriptors allow: without a free one the directory would go offline.
func (d Descriptors) LogsAtOnce(dirs, threads, perThread int) int {
	const filesPerLog = 4
	return max(threads, min(threads*perThread, d.Logs/filesPerLog/max(dirs, 1)))
}
