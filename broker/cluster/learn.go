package cluster

import (
	"context"
	"fmt"

	"blumfeld/broker/config"
	"blumfeld/broker/logdirs"
	"blumfeld/broker/settings"
)

// LearnVoters completes the configuration of a node that knows only the addresses of the controllers. It asks the controllers
// for their node ids. If this node is a controller too, the other controllers can ask it for its node id. It answers on its
// controller listener until LearnVoters returns.
func LearnVoters(ctx context.Context, o Options) (config.Values, error) {
	servers := o.Values.UnnamedControllers()
	if servers == nil {
		return o.Values, nil
	}
	configured, err := o.Values.Listeners()
	if err != nil {
		return o.Values, err
	}
	dialers, err := newDialers(o, configured)
	if err != nil {
		return o.Values, err
	}
	voter := VoterOptions{Dir: logdirs.MetadataFolder(o.Values)}
	voter.NodeID, voter.Logger, voter.Dial = settings.NodeID(o.Values), o.Logger, dialers.controllers.Dial
	if o.Values.HasRole("controller") {
		role, err := newControllerRole(o, configured)
		if err != nil {
			return o.Values, err
		}
		defer role.close()
		voter.Serve = role.serveVoters
	}
	voters, err := o.LearnVoters(ctx, servers, voter)
	if err != nil {
		return o.Values, fmt.Errorf("metadata: %w", err)
	}
	return o.Values.WithVoters(voters)
}
