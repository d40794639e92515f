package grouphistory

import "blumfeld/internal/queue"

// Report is a coordinator's response to rpc.GroupHistory.
type Report struct {
	History
	// Queue has the group's queue settings. They are included so that tools need no further request to learn that a
	// group has none.
	Queue queue.Rules `json:"queue,omitzero"`
}
