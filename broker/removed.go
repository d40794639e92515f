package broker

import (
	"errors"

	"blumfeld/broker/settings"
	"blumfeld/controller/metadata"
)

// errRemoved ends a broker without an error.
var errRemoved = errors.New("stopping: the cluster has removed this broker, which was drained or unregistered; a new start would add it again")

// stopIfRemoved ends a node that is only a broker when it has lost its registration. A controller goes on as a voter. A joined cluster ends its
// members itself.
func (n *node) stopIfRemoved(image *metadata.Image) {
	if _, registered := image.Broker(settings.NodeID(n.Values)); !registered && !image.Joined() && !n.Values.HasRole("controller") {
		n.fail(errRemoved)
	}
}

var errSuperseded = errors.New("another process has registered with the node id of this broker: stop that one before you start this one again")

// whileRegistered ends a broker whose id another process has taken. The partitions get no further image, or both processes would lead them.
func (n *node) whileRegistered(apply func(*metadata.Image)) func(*metadata.Image) {
	return func(image *metadata.Image) {
		if n.controller.Superseded(image) {
			n.fail(errSuperseded)
			return
		}
		apply(image)
	}
}
