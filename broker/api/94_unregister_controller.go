package api

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller/metadata"
)

// UnregisterController has key 94 and version 0. In Kafka it is the step after RemoveRaftVoter.
//
// Deviation: a controller has no registration besides its vote. So a voter is refused, and for any other node the request succeeds, because
// nothing is left of it. Kafka also unregisters a voter, and refuses a node that it does not know.

func unregisterController(_ context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.UnregisterControllerRequest)
	out := in.ResponseKind().(*kmsg.UnregisterControllerResponse)
	var text string // Kafka sends its default, "", and not null
	switch id := in.ControllerID; {
	case id < 0:
		out.ErrorCode, text = kerr.ControllerIDNotRegistered.Code, fmt.Sprintf("Controller ID %d is not currently registered.", id)
	case id == d.Controller.Leader():
		out.ErrorCode, text = kerr.InvalidRequest.Code, "Controller cannot unregister itself while it is active."
	case slices.ContainsFunc(d.Controller.Voters(), func(v metadata.Voter) bool { return v.NodeID == id }):
		out.ErrorCode, text = kerr.InvalidRequest.Code, fmt.Sprintf("Controller %d is a voter: remove it from the quorum first.", id)
	}
	out.ErrorMessage = &text
	return answer(out)
}
