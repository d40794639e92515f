package broker

import (
	"maps"

	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/broker/internal/mirrors"
	"blumfeld/broker/settings"
	"blumfeld/internal/mirror"
	"blumfeld/internal/mirror/copier"
	"blumfeld/internal/mirror/source"
)

// addMirrors serves the calls about mirrors. Nothing runs until the cluster has one.
func (n *node) addMirrors(deps *api.Deps, live *settings.Live) {
	dialer := source.Dialer{Network: n.Network, Allowed: config.MirrorAllowedHosts.Of(n.Values), Self: n.controller.Image().ClusterID()}
	n.copier = copier.New(copier.Options{
		NodeID: deps.NodeID, Set: deps.Partitions, Controller: n.controller, DeleteTiered: n.keeper.DeleteRecords, Logger: n.Logger,
		Open: func(spec mirror.Spec, login []byte) (copier.Source, error) { return dialer.Open(spec, login) },
	})
	n.parts.push(n.copier.Stop)
	n.mirrors = mirrors.New(mirrors.Options{
		NodeID: deps.NodeID, Values: live.Current, Controller: n.controller, Store: n.store, Set: deps.Partitions, Connect: n.cluster.Peers().Broker,
		Open: dialer.Open, Progress: n.copier.Progress, Logger: n.Logger,
		Steps: []mirrors.Step{n.mirrorGroups(deps)},
	})
	n.parts.push(n.mirrors.Stop)
	maps.Copy(deps.Operations, n.mirrors.Operations())
}
