package broker

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"blumfeld/broker/config"
	"blumfeld/broker/console"
	"blumfeld/broker/door"
	"blumfeld/broker/internal/selfcheck"
	"blumfeld/broker/metrics"
	"blumfeld/broker/peer"
	"blumfeld/broker/registry"
	"blumfeld/broker/replica"
	"blumfeld/broker/search"
	"blumfeld/broker/server"
	"blumfeld/broker/settings"
	"blumfeld/broker/web"
	"blumfeld/controller/metadata"
	"blumfeld/security/acl"
)

// httpHandler returns the handler for health checks, metrics, the console and the schema registry.
func (n *node) httpHandler(
	s *server.Server, site site, set *replica.Set, brokerMetrics *metrics.Broker, schemas *registry.Service,
) http.Handler {
	var permissions web.Rights
	if n.Values.Policy() != nil {
		permissions = s
	}
	id := settings.NodeID(n.Values)
	listeners := n.webListeners()

	return web.NewHandler(web.Options{
		Listeners: listeners,
		Added:     n.addedWebListener,
		Hosts:     append(site.hosts(), config.ConsoleHosts.Of(n.Values)...),
		Rights:    permissions,
		Now:       n.Now,
		Warn:      s.Logger().Warn,
		Ready:     n.checkReady,
		Readiness: func() any { return n.readiness() },
		InSync:    func() error { return selfcheck.CheckInSync(n.controller.Image().Topics(), id) },
		Metrics:   n.collector(s, brokerMetrics),
		Registry:  n.registryRoutes(schemas),
		Controls:  n.controls(),
		Login:     site.login(listeners, n.Now, s.Logger()),
		Console:   console.New(n.consoleOptions(s, set, schemas)),
	})
}

func (n *node) consoleOptions(s *server.Server, set *replica.Set, schemas *registry.Service) console.Options {
	searcher := search.New(func() int64 { return s.Traffic().Requests })
	search := func(ctx context.Context, topic string, ids []int32, q search.Query, report func(search.Update)) error {
		partitions := make([]*replica.Partition, len(ids))
		for i, id := range ids {
			p, err := set.Get(topic, id)
			if err != nil {
				return fmt.Errorf("partition %d: %w", id, err)
			}
			partitions[i] = p
		}
		return searcher.Run(ctx, partitions, q, report)
	}
	highWatermark := func(topic string, id int32) int64 {
		p, err := set.Get(topic, id)
		if err != nil {
			return -1
		}
		return p.Log().Offsets().HighWatermark
	}

	return console.Options{
		NodeID:           settings.NodeID(n.Values),
		Dial:             s.DialFor,
		Visitor:          n.consoleUsers(s, schemas),
		Policy:           n.Values.Policy(),
		Others:           peer.Dialer{Network: n.Network},
		Now:              n.Now,
		Logger:           n.Logger,
		Facts:            n.selfCheck.Facts,
		ActiveController: n.controller.Leader,
		Faults:           n.faults.Banner,
		HasMirrors:       n.mirrorReport().Exist,
		MirrorOf:         n.mirrorReport().Of,
		Reclaim:          s.Reclaim,
		Consumed:         func() int64 { return s.Traffic().Consumed },
		Go:               s.Background,
		Schemas:          schemas.State,
		Registry:         n.registryRoutes(schemas),
		SearchOwn:        search,
		OwnEnd:           highWatermark,
		SearchOthers:     searcher.RunRemote,
		Trace:            n.tap.View,
	}
}

// webListeners returns the HTTP security settings of each listener.
func (n *node) webListeners() map[string]web.Listener {
	all := make(map[string]web.Listener)
	for _, l := range slices.Concat(n.configured.Bound, n.configured.Controller) {
		all[l.Name] = webListener(l, n.certificates, n.doors[l.Name])
	}
	for _, l := range n.addedListeners() {
		all[l.Name] = webListener(l.Config, l.Certificates, l.Door)
	}
	return all
}

func webListener(l config.Listener, c door.Certificates, d *door.Door) web.Listener {
	w := web.Listener{
		TLS:          l.HasTLS(),
		Certificates: l.HasTLS() && c.Sources[l.Name].Server().ClientAuth != tls.NoClientCert,
	}
	if l.HasSASL() {
		w.Users = d
	}
	return w
}

// consoleUsers returns a function that resolves the user of a console request and that user's permissions.
func (n *node) consoleUsers(
	s *server.Server, schemas *registry.Service,
) func(context.Context) (console.Visitor, error) {
	peers := n.cluster.Peers()
	hasAuthorizer := n.Values.Policy() != nil

	return func(request context.Context) (console.Visitor, error) {
		user, err := server.VisitorOf(request)
		v := console.Visitor{
			Principal:  user.Principal,
			Host:       user.Host,
			May:        func(op acl.Operation, r acl.Resource) bool { return s.Allows(request, op, r) },
			Granted:    func(op acl.Operation, r acl.Resource) bool { return s.Grants(request, op, r) },
			LoginEnded: func() bool { return web.PrincipalOf(request) == "" },
		}
		// Without the REST API, clients can read schemas only from the registry's topic.
		if n.registryRoutes(schemas) != nil {
			v.SeesSubject = func(subject string) bool { return schemas.Shows(user, subject) }
		}

		// The console connects to other brokers as this broker, on behalf of the user, so that they authorize and audit
		// that user. Without security, it connects as a plain client while there may be older brokers.
		_, dynamicListener := n.added.Load().Added(user.Listener)
		secured := hasAuthorizer || n.doors[user.Listener] != nil
		image := n.controller.Image()
		if dynamicListener || secured || image.Joined() || image.Format() >= metadata.Format7 {
			v.DialOther = func(ctx context.Context, broker int32) (net.Conn, error) {
				return peers.DialFor(ctx, broker, user)
			}
		}
		return v, err
	}
}

// site describes the addresses at which clients and browsers reach a broker.
type site struct {
	listeners []*server.Listener
	endpoints []metadata.Endpoint
	password  func() (string, error) // Config.ConsolePassword
	container bool
}

// address returns the bootstrap address for a local client.
func (s site) address() string {
	e := s.endpoints[0]
	for _, l := range s.listeners {
		if l.Name == e.Listener && !l.Everywhere() {
			e.Host = cmp.Or(e.Host, l.Host)
		}
	}
	return peer.Address(cmp.Or(e.Host, "localhost"), e.Port)
}

// consoleURL returns the console URL for a local browser, or "" if the console is inaccessible.
func (s site) consoleURL(security map[string]web.Listener) string {
	url := func(listener, address string) string {
		if security[listener].TLS {
			return "https://" + address
		}
		return "http://" + address
	}
	for _, l := range s.listeners {
		if l.Loopback() && web.IsLocalName(l.Host) {
			return url(l.Name, peer.Address(l.Host, l.Port))
		}
	}
	if first := s.endpoints[0].Listener; s.password != nil || security[first].Authenticates() {
		return url(first, s.address())
	}
	for _, l := range s.listeners {
		if l.Everywhere() && !s.container {
			return url(l.Name, peer.Address("localhost", l.Port))
		}
	}
	return ""
}

// hosts returns the advertised host names.
func (s site) hosts() (hosts []string) {
	for _, e := range s.endpoints {
		hosts = append(hosts, e.Host)
	}
	return hosts
}

// login configures password authentication for the console. It returns nil if no password is set.
func (s site) login(security map[string]web.Listener, now func() time.Time, logger *slog.Logger) *web.Login {
	if s.password == nil {
		return nil
	}

	withoutSASL := func(l *server.Listener) bool { return security[l.Name].Users == nil }
	if !slices.ContainsFunc(s.listeners, withoutSASL) {
		logger.Warn("the console password has no effect, because all listeners use SASL: sign in as a SASL user")
	}

	var unencrypted []string
	for _, l := range s.listeners {
		if l.Protocol == "PLAINTEXT" && !l.Loopback() {
			unencrypted = append(unencrypted, l.Name)
		}
	}
	if len(unencrypted) > 0 {
		logger.Warn("other hosts on the network can read the console password and pages, "+
			"because these listeners have no TLS", "listeners", strings.Join(unencrypted, ","))
	}
	return &web.Login{Password: s.password, Now: now, Warn: logger.Warn}
}
