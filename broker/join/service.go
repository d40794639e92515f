package join

import (
	"context"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/config"
	"blumfeld/broker/network"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/internal/audit"
)

// Service answers newcomers, and members that need a certificate or the roster.
type Service struct {
	Keyring *Keyring
	Self    Self
	Secret  Token // the shared secret, if this node has one
	// Controller returns nil while this node has no metadata.
	Controller func() *controller.Controller
	// Clustered is closed when this node can work with others. A single node begins that when its metadata has members.
	Clustered <-chan struct{}
	// Gift returns an opaque payload that is sent to a joining node along with its certificate. It can be nil.
	Gift     func() ([]byte, error)
	Network  network.Network
	AuditLog *audit.Log // can be nil
	Logger   *slog.Logger
}

// answerTime leaves the client time to read the answer.
const answerTime = exchangeTime - 2*time.Second

// foreignCertificate is also the response of every version to an unknown request from a joining node. Nodes of
// different versions compare this text verbatim. Do not reword it.
const foreignCertificate = "the certificate is not that of a node of this cluster"

var errStarting = errors.New("the node has not reached a majority of the voters yet")

// Serve answers the request on a connection for which [Serves] is true. The caller closes it.
func (s *Service) Serve(ctx context.Context, nc net.Conn, state tls.ConnectionState) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	var in request
	if json.NewDecoder(io.LimitReader(nc, maxRequest)).Decode(&in) != nil {
		return
	}
	from := hostOf(nc.RemoteAddr().String())
	out, err := s.answer(ctx, in, state.PeerCertificates[0], from)
	if in.Op == opJoin {
		s.recordJoin(in.Self.NodeID, out.Grant, from, err)
	}
	if err != nil {
		out = response{Refusal: err.Error(), Retry: !isPermanent(err), Evidence: out.Evidence}
		if in.Op == opJoin && !out.Retry {
			s.Logger.Warn("rejected join request", "peer", nc.RemoteAddr(), "err", err)
		}
	}
	json.NewEncoder(nc).Encode(out)
}

// recordJoin adds a join request to the audit log, unless the node is going to retry it.
func (s *Service) recordJoin(id int32, granted *grant, from string, err error) {
	if err != nil && !isPermanent(err) {
		return
	}
	e := audit.Event{Action: "join", ResourceType: "broker", Actor: audit.Actor{Address: from, Via: audit.Join}}
	if err != nil {
		e.Result = audit.Denied
		e.Error = err.Error()
	} else {
		e.Result = audit.Success
		id = granted.NodeID
	}
	e.Resource = strconv.Itoa(int(id))
	s.AuditLog.Record(e)
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

func (s *Service) answer(ctx context.Context, in request, client *x509.Certificate, from string) (out response, err error) {
	k := s.Keyring
	switch in.Op {
	case opHello:
		return response{Hello: s.hello()}, nil
	case opJoin:
		return s.join(ctx, in, client, from)
	case opMayReturn:
		return out, s.mayReturn(ctx, in)
	}
	st := k.standing.Load()
	if caller := keyOf(client.PublicKey); st != nil && in.Op == opRoster {
		err := k.weigh(in.Evidence, caller)
		if out.Evidence = new(k.evidenceFor(caller)); err != nil {
			return out, err
		}
	}
	if st == nil || client.CheckSignatureFrom(st.authority) != nil {
		return out, permanentError{errors.New(foreignCertificate)}
	}
	if in.Op == opRoster { // also for a node that was removed: this is how it learns of it
		if in.Roster != nil && len(in.Roster.VotingMembers()) > 0 && st.check(client) == nil {
			k.hear(ctx, s.Network, *in.Roster)
		}
		if caller, ok := st.roster.byKey(keyOf(client.PublicKey)); ok && in.Self.Port != 0 {
			s.meet(ctx, in.Self.Of(caller), &out)
		}
		out.Roster = &st.roster
		return out, nil
	}
	member, ok := st.roster.byKey(keyOf(client.PublicKey))
	if !ok {
		return out, st.check(client)
	}
	signer := k.signer.Load()
	switch {
	case in.Op == opGift && s.Gift != nil:
		out.Gift, err = s.Gift()
	case signer == nil:
		return out, errors.New("this node is not a voter")
	case in.Op == opRenew:
		out.Grant, err = s.grant(member.NodeID, client)
	case in.Op == opMove:
		in.Self.NodeID = member.NodeID
		out.Grant, err = s.admit(ctx, in, client, from, false)
	case in.Op == opSigner && slices.Contains(st.roster.Voters, member.NodeID):
		out.Signer, out.Milestones = encodeSigner(signer), s.milestones(k.pass(opSigner, member.Key, st.roster.VotersRevision))
	case in.Op == opSigner:
		err = errors.New("only voters may request the CA key")
	default:
		err = permanentError{errors.New("unknown request: the receiving node may be running an older version")}
	}
	return out, err
}

func (s *Service) hello() *hello {
	k := s.Keyring
	h := &hello{Authority: k.authority().Raw, Now: k.now(), Run: k.run}
	if s.Secret.shared {
		h.Proof = s.Secret.proof(h.Authority)
	}
	if c := s.Controller(); c != nil {
		h.ClusterID = c.Image().ClusterID()
	}
	if k.Joined() {
		for _, v := range k.Roster().VotingMembers() {
			h.Voters = append(h.Voters, v.Address())
		}
	}
	return h
}

func (s *Service) join(ctx context.Context, in request, client *x509.Certificate, from string) (out response, err error) {
	if err := s.checkSecret(ctx, in.Secret); err != nil {
		return out, err
	}
	if s.Gift != nil {
		if out.Gift, err = s.Gift(); err != nil {
			return out, err
		}
	}
	if out.Grant, err = s.admit(ctx, in, client, from, true); err != nil {
		return out, err
	}
	k := s.Keyring
	if k.OnlyVoter() {
		err = k.pass(opJoin, keyOf(client.PublicKey))
	}
	if err == nil && len(in.Milestones) > 0 {
		err = k.editHistory(func(h *history) { h.Kept = merge(h.Kept, in.Milestones) })
	}
	out.Milestones = s.milestones(err)
	return out, nil
}

// milestones returns all that this node has saved. A full disk must not keep out the node that brings more room.
func (s *Service) milestones(unsaved error) []milestone {
	if unsaved != nil {
		s.Logger.Warn("failed to save the membership history, so a stale disk may go undetected", "err", unsaved)
	}
	return s.Keyring.history.Load().all()
}

// checkSecret also proves that a majority works. A voter that joins again sets its metadata aside, and its admission
// may need no write.
func (s *Service) checkSecret(ctx context.Context, secret string) error {
	c := s.Controller()
	if c == nil {
		return errStarting
	}
	image, err := c.Sync(ctx)
	if err != nil {
		return errStarting
	}
	hash := hashOf(secret)
	if s.Secret.shared && subtle.ConstantTimeCompare([]byte(hash), []byte(hashOf(s.Secret.secret))) == 1 {
		return nil
	}
	switch expires, known := image.JoinTokens().Get(hash); {
	case known == 0:
		return permanentError{errors.New("the token is invalid or has expired: run `blumfeld token` on a cluster node to create a new one")}
	case s.Keyring.now().UnixMilli() >= expires:
		return permanentError{fmt.Errorf("the token expired at %s: run `blumfeld token` on a cluster node to create a new one", time.UnixMilli(expires).UTC().Format(time.RFC3339))}
	}
	return nil
}

// admit writes the row of a node. `isNew` is false for a member that has a new address.
func (s *Service) admit(ctx context.Context, in request, client *x509.Certificate, from string, isNew bool) (*grant, error) {
	k, c := s.Keyring, s.Controller()
	if c == nil || k.signer.Load() == nil {
		return nil, errStarting
	}
	if isNew && in.Self.Security != s.Self.Security {
		return nil, permanentError{fmt.Errorf("the cluster has %s, but this node has %s: all nodes must use the same security settings", s.Self.Security, printable(in.Self.Security))}
	}
	if reads, uses := max(in.Format, metadata.Format4), c.Image().Format(); isNew && reads < uses { // it would be a member that cannot start
		return nil, permanentError{fmt.Errorf("the cluster uses format %d, but this node supports formats up to %d: upgrade it to the same version as the other nodes", uses, reads)}
	}
	node := Member{NodeID: in.Self.NodeID, Key: keyOf(client.PublicKey), Host: in.Self.Host, Port: in.Self.Port}
	me := Member{NodeID: s.Self.NodeID, Key: keyOf(k.key.Load().Public()), Host: s.Self.Host, Port: s.Self.Port}
	if node.Host == "" {
		node.Host = from
	}
	if k.Joined() {
		me, _ = k.Me()
		if r := k.Roster(); r.Revision > c.Image().Age() && !r.has(node.Key) { // the grant would have a roster without the newcomer
			return nil, errors.New("a member has seen newer metadata than the voters have: wait until all members can reach the voters, " +
				"or use recover-quorum if that member lost its disk")
		}
	} else if me.Host == "" {
		me.Host = in.Dialed
	}
	if err := s.checkAddresses(ctx, node, me, from); err != nil {
		return nil, err
	}
	dead, err := s.checkDead(ctx, c.Image(), node)
	if in.Replaced && err != nil {
		err = permanentError{fmt.Errorf("node %d is already running with a different disk: stop that node first", node.NodeID)}
	}
	if err != nil {
		return nil, err
	}
	earlier, taken := rosterOf(c.Image()).at(node.Address())
	id, err := c.AdmitMember(ctx, controller.Admission{Node: node.Row(), Founder: me.Row(), Known: !isNew, DeadEpoch: dead, Reached: true, Replaced: in.Replaced})
	if refusal, ok := errors.AsType[*controller.Error](err); ok {
		if err = errors.New(refusal.Message); refusal.Code == kerr.InvalidRequest {
			err = permanentError{err}
		}
	}
	if err != nil {
		return nil, err
	}
	select {
	case <-s.Clustered:
	case <-ctx.Done():
		return nil, errStarting
	}
	k.Follow(c.Image())
	s.Logger.Info("node admitted to the cluster", "node", id, "address", node.Address())
	if isNew && taken && earlier.NodeID != id {
		s.Logger.Warn("a new node is using the address of a stopped node, which keeps its membership and replicas: start the stopped node at another address, "+
			"or join with its --node-id if its disk is lost", "node", id, "stopped", earlier.NodeID)
	}
	return s.grant(id, client)
}

// checkAddresses keeps a node out that could not work with the others.
func (s *Service) checkAddresses(ctx context.Context, node, me Member, from string) error {
	for _, m := range []Member{node, me} {
		if err := (config.Voter{NodeID: m.NodeID, Host: m.Host, Port: m.Port}).CheckAddress(); err != nil {
			return permanentError{fmt.Errorf("other nodes cannot connect to %s: %w", strconv.Quote(printable(m.Address())), err)}
		}
	}
	const remedy = "start it with --listeners PLAINTEXT://HOST:PORT, using an address that other hosts can reach"
	here := network.IsHere(ctx, s.Network, from)
	switch {
	case !here && network.IsLoopbackHost(node.Host):
		return permanentError{fmt.Errorf("this node has the loopback address %s: %s", node.Address(), remedy)}
	case !here && network.IsLoopbackHost(me.Host):
		return permanentError{fmt.Errorf("node %d has the loopback address %s: %s", me.NodeID, me.Address(), remedy)}
	}
	switch there, err := s.Keyring.probe(ctx, s.Network, node.Address()); { // not final: a name can get its new address late
	case there.key == node.Key:
		return nil
	case err == nil || errors.Is(err, errNoNode):
		return fmt.Errorf("another process is listening at %s, which this node advertises", node.Address())
	default:
		return fmt.Errorf("node %d cannot connect to this node at %s: %w", me.NodeID, node.Address(), err)
	}
}

// checkDead returns Admission.DeadEpoch for a node that asks for the id of a member. It can be a copy with the same
// key.
func (s *Service) checkDead(ctx context.Context, image *metadata.Image, node Member) (epoch int64, _ error) {
	row, revision := image.Member(node.NodeID)
	old := memberOf(row)
	if revision == 0 || old == node {
		return 0, nil
	}
	if there, _ := s.Keyring.probe(ctx, s.Network, old.Address()); there.key == old.Key {
		if caller, err := s.Keyring.probe(ctx, s.Network, node.Address()); err != nil || caller == there { // two names of one process
			return 0, err
		}
		return 0, permanentError{fmt.Errorf("node %d is already running at %s: choose a different node ID", old.NodeID, old.Address())}
	}
	b, _ := image.Broker(old.NodeID)
	return b.Epoch, nil
}

func (s *Service) grant(id int32, client *x509.Certificate) (*grant, error) {
	k := s.Keyring
	signer := k.signer.Load()
	if signer == nil {
		return nil, errStarting
	}
	certificate, err := issue(*signer, id, client.PublicKey, k.now())
	if err != nil {
		return nil, err
	}
	return &grant{NodeID: id, Authority: signer.Certificate.Raw, Certificate: certificate.Raw, Roster: k.Roster()}, nil
}
