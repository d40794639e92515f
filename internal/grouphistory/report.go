package grouphistory

import "blumfeld/internal/queue/queuestatus"

// Report is a coordinator's response to rpc.GroupHistory.
type Report struct {
	History
	// Queue has the group's queue settings. They are included so that tools need no further request to learn that a
	// group has none.
	Queue queuestatus.Config `json:"queue,omitzero"`
}
