package broker

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"blumfeld/broker/api"
	"blumfeld/broker/cluster"
	"blumfeld/broker/internal/membership"
	"blumfeld/broker/internal/selfcheck"
	"blumfeld/broker/logdirs"
	"blumfeld/broker/registry"
	"blumfeld/broker/server"
	"blumfeld/broker/settings"
	"blumfeld/broker/web"
	"blumfeld/controller"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/lib/background"
	"blumfeld/internal/lib/backoff"
	"blumfeld/internal/status"
)

// addReport sets up the broker's health report and the diagnostics for clients and groups.
func (n *node) addReport(deps *api.Deps, schemas *registry.Service) {
	n.selfCheck = &selfcheck.Broker{
		Controller: n.controller,
		Set:        deps.Partitions,
		Readiness:  n.readiness,
		Unreached:  n.links.Broken,
		Values:     settings.NewLive(n.Values, n.controller.Image).At,
		Checks:     []func(*status.Verdict, selfcheck.TopicFilter){schemas.AddFindings},
	}
	deps.Operations[rpc.ReportHealth] = n.selfCheck.Serve
	deps.CollectClientMetrics()
	deps.KeepEvidence()
	serveGroupReports(deps)
}

// readiness reports whether this node can serve clients. Loss of the controller quorum alone does not make a node
// unready, but it is included in the reason because it prevents recovery.
func (n *node) readiness() status.Readiness {
	r := status.Readiness{
		Node:     settings.NodeID(n.Values),
		Starting: n.ready.started.Load() == nil,
		NoVote:   n.noVote.Load(),
		Joined:   n.keyring != nil && n.keyring.Joined(),
	}
	if r.Joined {
		r.KeysSince = n.keyring.Since().Unix()
		r.OldCopies = n.keyring.OldCopies()
	}
	if !r.Starting {
		j, joinable := n.cluster.(*cluster.Joinable)
		r.NoVote = joinable && j.AwaitsVote()
		r.OnlyVote = joinable && j.VotesAlone()
	}
	c := n.startedController.Load()
	if c == nil || r.NoVote {
		r.Empty = n.HasVoter != nil && !n.HasVoter(logdirs.MetadataFolder(n.Values))
	}

	err := n.ready.check()
	if err == nil {
		return r
	}

	if _, paused := errors.AsType[*membership.Pause](err); paused {
		r.Empty = true
	}
	r.Reason = err.Error()
	r.Voters = n.awaitedVoters(c, r.Joined)
	if len(r.Voters) > 0 {
		r.Reason += fmt.Sprint("; waiting for a majority of the controllers ", r.Voters)
	}
	return r
}

// awaitedVoters returns the voter IDs from the best source available, or nil if there is an active controller. c is nil
// until the metadata is loaded.
func (n *node) awaitedVoters(c *controller.Controller, joined bool) (ids []int32) {
	switch {
	case c != nil && c.Leader() >= 0:
		return nil
	case c != nil:
		for _, v := range c.Voters() {
			ids = append(ids, v.NodeID)
		}
	case joined:
		ids = n.keyring.Roster().Voters
	default:
		for _, v := range n.Values.Voters() {
			ids = append(ids, v.NodeID)
		}
	}
	return ids
}

type voterOpener = func(context.Context, VoterOptions) (Voter, error)

// withVoteTracking wraps open so that a starting node can report that it does not count toward the quorum.
func (n *node) withVoteTracking(open voterOpener) voterOpener {
	if open == nil {
		return nil
	}
	return func(ctx context.Context, o VoterOptions) (Voter, error) {
		o.NoVote = n.noVote.Store
		return open(ctx, o)
	}
}

// checkReady implements /readyz.
func (n *node) checkReady() error {
	if r := n.readiness(); r.Reason != "" {
		return errors.New(r.Reason)
	}
	return nil
}

// lobbyDelay exceeds the usual wait for the metadata store, so a normal startup never opens the lobby.
const lobbyDelay = time.Second

// startLobby makes the client listeners report over HTTP why startup is blocked, unless stop is called within
// lobbyDelay.
func (n *node) startLobby() (stop func()) {
	if n.cluster.Alone() {
		return func() {}
	}

	n.lobby = n.newLobby()
	n.parts.push(n.lobby.Close)
	return background.Go(func(ctx context.Context) {
		if !backoff.Sleep(ctx, lobbyDelay) {
			return
		}
		for _, l := range n.listeners {
			n.lobby.Open(l, n.tlsConfigFor(l))
		}
	})
}

func (n *node) newLobby() *server.Lobby {
	o := web.Options{Ready: n.checkReady, Readiness: func() any { return n.readiness() }}
	return server.NewLobby(web.NewStartHandler(o), n.Logger)
}

// tlsConfigFor returns the source of a listener's TLS configuration, or nil if the listener does not use TLS.
func (n *node) tlsConfigFor(l *server.Listener) func() *tls.Config {
	if source := n.certificates.Sources[l.Name]; source != nil {
		return source.Server
	}
	return nil
}
