package cluster

import "blumfeld/broker/peer"

// ControllerDialer connects a command to the controllers of a cluster from properties.
func ControllerDialer(o Options) (peer.Dialer, error) {
	configured, err := o.Values.Listeners()
	if err != nil {
		return peer.Dialer{}, err
	}
	d, err := newDialers(o, configured)
	return d.controllers, err
}
