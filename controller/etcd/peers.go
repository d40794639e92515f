package etcd

import (
	"bytes"
	"cmp"
	"context"
	crand "crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/etcdhttp"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"

	"blumfeld/controller/store"
	"blumfeld/internal/lib/backoff"
)

// Paths of the requests between voters. The method `routes` lists etcd's paths.
const (
	voterPath   = "/voter"          // GET returns an `answer`
	idPath      = "/voter/id"       // GET returns an `answer` too; this path also works before the voter has learned the list of voters
	joinPath    = "/voter/join"     // POST with a joinRequest makes a new member of a running cluster, and returns its origin
	movedPath   = "/voter/moved"    // POST with a Voter says where this voter is now
	removedPath = "/voter/removed/" // GET with the id of a member returns whether the cluster has removed it
)

// withTentative is a query for idPath. Without it, a tentative voter tells only its node id: a broker would take its list for the
// addresses that it must have, but this address may work only on the voter's machine.
const withTentative = "tentative"

// membersPath is etcd's path for the list of members; see serveMembers.
const membersPath = "/members"

// Limits for the messages between voters.
const (
	askTimeout     = time.Second
	joinTimeout    = askTimeout + changeTimeout + time.Second // the other voter asks this voter for its identity, and changes the members
	maxMessage     = 64 << 10
	headerTimeout  = 5 * time.Second
	idleTimeout    = time.Minute
	maxHeaderBytes = 4 << 10
	maxRaftMessage = 8 << 20         // a message has one entry of up to maxRequestBytes, or several entries of up to 1 MiB together
	idleForRaft    = 8               // connections to each voter; etcd sends up to four messages at once, and probes
	peerSilence    = 2 * time.Second // see setUserTimeout
)

// peers connects this voter with the other voters. Besides etcd's messages it
// has requests of its own, because etcd does not decide which voter creates a cluster.
type peers struct {
	nodeID    int32
	process   string // see the type `answer`
	clusterID func() string
	dir       string
	single    bool // at the start of this process, the disk had the metadata of a single voter
	managed   bool // Options.Managed
	askWait   time.Duration
	log       *slog.Logger
	client    *http.Client
	server    *http.Server

	streams, messages *transport    // for etcd
	gone              chan types.ID // members whose stream has ended and cannot be opened again

	configured []Voter     // Options.Voters, if the disk had a member at the start, and the voter is not managed
	seeds      []Voter     // the configured voters, also for an empty disk; nil if managed
	stayed     atomic.Bool // this voter ignores its own entry in `configured`; see hasStayed
	moves      sync.Map    // by node id, the `move` of another voter

	identity atomic.Pointer[identity] // as it is on disk, except for a single voter; see save
	member   atomic.Pointer[running]  // nil until the raft member runs
}

// running is the part of peers that needs the raft member.
type running struct {
	store *Store
	etcd  http.Handler
	mux   http.Handler // see routes
}

// startPeers reads the identity of the disk and begins to answer the other voters. It returns nil for a single voter.
func startPeers(ctx context.Context, opts *Options) (*peers, error) {
	if !opts.several() {
		id, err := readIdentity(opts.Dir)
		if id != nil {
			err = errNotAlone(opts.Dir, id)
		}
		return nil, err
	}
	haveLog := wal.Exist(datadir.ToWALDir(opts.Dir))
	id, err := loadIdentity(opts, haveLog)
	if err != nil {
		return nil, err
	}
	p := newPeers(opts, id)
	p.single = (haveLog || id.tentative()) && id.Origin == nil
	if !opts.Managed {
		p.seeds = opts.Voters
	}
	if !opts.Managed && id.Origin != nil {
		p.configured = opts.Voters
	}
	if err := p.checkSuccession(ctx); err != nil { // before any node can hear of this one
		p.close()
		return nil, err
	}
	opts.ServePeers(p.server)
	return p, nil
}

func newPeers(opts *Options, id *identity) *peers {
	p := &peers{nodeID: opts.NodeID, process: crand.Text(), clusterID: opts.ClusterID, dir: opts.Dir, managed: opts.Managed, askWait: opts.askWait, log: opts.Logger}
	p.identity.Store(id)
	p.gone = make(chan types.ID, 8)
	refusals := &refusalLog{log: opts.Logger}
	// A stream has no time limit, so it must not get an idle connection, which may be dead.
	p.streams, p.messages = newTransport(opts.Dial, -1, refusals), newTransport(opts.Dial, idleForRaft, refusals)
	p.client = &http.Client{
		Transport: newTransport(opts.Dial, http.DefaultMaxIdleConnsPerHost, refusals),
		// A redirect is an error. NodeAt sends a request to an address that a Kafka client has chosen. The process at this address
		// could redirect the request to any path of a server that only this node can reach.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	p.server = &http.Server{
		Handler:           p,
		ReadHeaderTimeout: headerTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          slog.NewLogLogger(opts.Logger.Handler(), slog.LevelDebug),
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			setUserTimeout(c, peerSilence)
			return ctx
		},
	}
	return p
}

// serveMember lets the other voters reach the raft member.
func (p *peers) serveMember(s *Store, lg *zap.Logger) {
	m := &running{store: s, etcd: etcdhttp.NewPeerHandler(lg, s.server)}
	m.mux = m.routes()
	p.member.Store(m)
}

func (p *peers) close() {
	p.server.Close()
	p.client.CloseIdleConnections()
	p.streams.CloseIdleConnections() // also ends its dials
	p.messages.CloseIdleConnections()
}

// self returns this voter's answer to the question about its identity.
func (p *peers) self() answer {
	a := answer{NodeID: p.nodeID, Process: p.process, identity: *p.identity.Load(), Located: p.voters(), Committed: -1}
	if p.clusterID != nil {
		a.ClusterID = p.clusterID()
	}
	m := p.member.Load()
	a.Single = p.single && m == nil
	if m != nil {
		a.HasLeader = m.store.server.Leader() != 0
		a.Worked = m.store.fatal.isOpen()
		_, a.Committed = m.store.Progress()
	}
	return a
}

// ServeHTTP answers the other voters.
func (p *peers) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m, id := p.member.Load(), p.identity.Load()
	switch {
	case r.URL.Path == idPath && id.tentative() && r.URL.RawQuery != withTentative:
		json.NewEncoder(w).Encode(answer{NodeID: p.nodeID, Process: p.process, Committed: -1})
	case r.URL.Path == idPath || r.URL.Path == voterPath && (len(id.Voters) > 1 || id.Revision > 0):
		// Voters with a longer list can already wait for a tentative voter. If they saw its list, they would stop.
		json.NewEncoder(w).Encode(p.self())
	case r.URL.Path == movedPath && r.Method == http.MethodPost:
		limitBody(maxMessage, p.serveMoved)(w, r)
	case m == nil:
		http.Error(w, "this voter has not started yet", http.StatusServiceUnavailable)
	default:
		m.mux.ServeHTTP(w, r)
	}
}

// serveJoin answers a joinRequest.
func (m *running) serveJoin(w http.ResponseWriter, r *http.Request) {
	var req joinRequest
	if err := json.NewDecoder(r.Body).Decode(&req); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	o, err := m.store.admit(r.Context(), req)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	json.NewEncoder(w).Encode(o)
}

// serveMembers returns the list of members with all changes that were committed before the request. Only a new member asks for this
// list, at its start. A member of an earlier version finds its own id in the list by its address. In an old list, this address could still
// belong to another member: the member of a lost disk, which the new disk has replaced. Then the new disk would continue as this old member.
//
// Without a leader, serveMembers refuses immediately. The first members of a new cluster ask for the list too, but do not need it. They
// must not wait here for a leader, because there is no leader before they have started.
func (m *running) serveMembers(w http.ResponseWriter, r *http.Request) {
	if m.store.server.Leader() == 0 {
		http.Error(w, "this voter knows no leader", http.StatusServiceUnavailable)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), changeTimeout)
	defer cancel()
	if _, err := m.store.server.MemberList(ctx, &pb.MemberListRequest{Linearizable: true}); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable) // the new member asks another voter
		return
	}
	m.etcd.ServeHTTP(w, r)
}

// call sends a request to a voter and decodes its response. If `body` is nil, call sends a GET request.
func (p *peers) call(ctx context.Context, timeout time.Duration, url string, body, response any) error {
	_, err := p.exchange(ctx, timeout, url, body, response)
	return err
}

// exchange is like call, and returns the header of the response.
func (p *peers) exchange(ctx context.Context, timeout time.Duration, url string, body, response any) (http.Header, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	method, content := http.MethodGet, []byte(nil)
	if body != nil {
		var err error
		if content, err = json.Marshal(body); err != nil {
			return nil, err
		}
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	resp, err := p.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, maxMessage))
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		return nil, errors.New(strings.TrimSpace(string(b)))
	}
	if err := json.Unmarshal(b, response); err != nil {
		return nil, err
	}
	if a, ok := response.(*answer); ok && a.Process == "" { // otherwise any JSON object would pass as the answer of node 0
		return nil, errors.New("the server is not a voter")
	}
	return resp.Header, nil
}

// ask asks a voter for its identity.
func (p *peers) ask(ctx context.Context, v Voter) (a answer, err error) {
	err = p.call(ctx, cmp.Or(p.askWait, askTimeout), v.PeerURL+voterPath, nil, &a)
	return a, err
}

// askAll asks all voters at the same time. It returns the answers by node id, and the voters that were not reached.
func (p *peers) askAll(ctx context.Context) (answers map[int32]answer, silent []Voter) {
	return p.askEach(ctx, p.voters(), nil)
}

// askEach is askAll for the given voters. After an answer that is `enough`, it does not wait for the others. `enough` can be nil.
func (p *peers) askEach(ctx context.Context, voters []Voter, enough func(answer) bool) (answers map[int32]answer, silent []Voter) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	got, errs := make([]answer, len(voters)), make([]error, len(voters))
	var wg sync.WaitGroup
	for i, v := range voters {
		wg.Go(func() {
			if got[i], errs[i] = p.ask(ctx, v); errs[i] == nil && enough != nil && enough(got[i]) {
				cancel()
			}
		})
	}
	wg.Wait()
	answers = make(map[int32]answer)
	for i, v := range voters {
		if errs[i] != nil || p.isCopy(got[i], got) {
			silent = append(silent, v)
			continue
		}
		answers[v.NodeID] = got[i]
	}
	return answers, silent
}

// survey returns the answers of the given voters, but none of a node that has taken over the address of a voter. This node answers
// without the network.
func (p *peers) survey(ctx context.Context, voters []Voter) map[int32]answer {
	others := slices.DeleteFunc(slices.Clone(voters), func(v Voter) bool { return v.NodeID == p.nodeID })
	answers, _ := p.askEach(ctx, others, nil)
	maps.DeleteFunc(answers, func(id int32, a answer) bool { return a.NodeID != id })
	if len(others) < len(voters) {
		answers[p.nodeID] = p.self()
	}
	return answers
}

// Pauses between two rounds of questions to all voters.
const (
	minAskPause = 10 * time.Millisecond
	maxAskPause = 200 * time.Millisecond
)

// enterCluster waits until the disk belongs to a cluster: a new cluster or a running cluster. It returns the name and the origin
// of this disk's member.
func (p *peers) enterCluster(ctx context.Context) (name string, _ *origin, err error) {
	wait := newWaitLog(p.log)
	pauses := backoff.Backoff{Min: minAskPause, Max: maxAskPause}
	for {
		me := p.self()
		var from *origin
		var reason string
		if me.Origin != nil {
			reason, err = p.checkDisk(ctx)
			if err == nil && reason == "" {
				return memberName(p.nodeID, me.Directory), me.Origin, nil
			}
		} else {
			from, reason, err = p.tryEnter(ctx, me)
		}
		if err != nil {
			return "", nil, err
		}
		if from != nil {
			if err := p.setOrigin(from); err != nil {
				return "", nil, fmt.Errorf("metadata store: %w", err)
			}
			continue
		}
		wait.because(reason)
		if !pauses.Wait(ctx) {
			return "", nil, fmt.Errorf("metadata store: %s: %w", reason, ctx.Err())
		}
	}
}

// tryEnter asks all voters once. It returns the origin of this disk's member, or the reason why the disk belongs to no
// cluster yet. An error means that waiting does not help.
func (p *peers) tryEnter(ctx context.Context, me answer) (from *origin, reason string, err error) {
	if !listed(me.Voters, p.nodeID) {
		if me.Single {
			return nil, "", errNotListed(me.Voters, p.nodeID)
		}
		return nil, "", fmt.Errorf("metadata store: %w before it had joined", store.ErrRemoved)
	}
	if me.Single && len(me.Voters) == 1 {
		return grownCluster(me.Voters[0], me.Directory), "", nil
	}
	// In a managed cluster it is normal that a listed node does not answer yet.
	answers, silent := p.askEach(ctx, me.Voters, func(a answer) bool {
		return p.managed && a.HasLeader && a.Revision >= me.Revision && a.Revision < me.Revision+revisionGap/2 // see isCopy
	})
	newer := newerVoters(me, answers, p.managed)
	if newer == nil && len(silent) > 0 && p.seeds != nil && !slices.Equal(p.seeds, me.Voters) { // the voters can have moved since this list
		newer = newerVoters(me, p.survey(ctx, p.seeds), p.managed)
	}
	if newer != nil {
		return nil, "the list of voters has changed", p.setVoters(newer.Voters, newer.Revision)
	}
	do, other, err := nextStep(me, answers)
	if err != nil {
		return nil, "", err
	}
	switch do {
	case found:
		if p.managed {
			return nil, "no voter has the metadata of the cluster", nil
		}
		return newCluster(me.Voters, answers), "", nil
	case adopt:
		return other.Origin, "", nil
	case grow:
		p.log.Info("the metadata of this single node becomes the metadata of a cluster", "voters", describe(me.Voters))
		return grownCluster(voterOf(me.Voters, p.nodeID), me.Directory), "", nil
	case join:
		from = new(origin)
		v := voterOf(me.Voters, other.NodeID)
		if err := p.call(ctx, joinTimeout, v.PeerURL+joinPath, joinRequest{NodeID: p.nodeID, Directory: me.Directory, Voters: me.Voters}, from); err != nil {
			reason = fmt.Sprintf("voter %s has not accepted this disk yet: %v", v, err)
			if !p.managed && slices.Contains(silent, voterOf(me.Voters, p.nodeID)) {
				reason += adviceForMoved(p.nodeID)
			}
			return nil, reason, nil
		}
		return from, "", nil
	}
	return nil, waitReason(answers, silent), nil
}

// leaveCluster forgets the origin of a member that has not started, so that enterCluster asks for a new origin.
func (p *peers) leaveCluster(ctx context.Context) error {
	if !backoff.Sleep(ctx, maxAskPause) {
		return ctx.Err()
	}
	return p.setOrigin(nil)
}

// setOrigin saves how this disk's member began. The other voters must not learn about the member before the origin is
// saved.
func (p *peers) setOrigin(o *origin) error {
	id := *p.identity.Load()
	id.Origin = o
	return p.save(id)
}

// setVoters saves a new list of voters.
func (p *peers) setVoters(voters []Voter, revision int64) error {
	id := *p.identity.Load()
	id.Voters, id.Revision = voters, revision
	if len(voters) > 1 {
		id.Former = nil
	}
	if err := p.save(id); err != nil {
		return fmt.Errorf("metadata store: %w", err)
	}
	for node, m := range p.moves.Range { // otherwise a move would hold again if its voter returned to the old address
		if m.(move).from != voterOf(voters, node.(int32)).PeerURL {
			p.moves.CompareAndDelete(node, m)
		}
	}
	return nil
}

// save replaces the identity. If the disk has the metadata of a single voter, save writes the identity to the disk only when the voter
// has grown to a cluster. Until then the single voter can still start alone; see loadIdentity.
func (p *peers) save(id identity) error {
	if !id.tentative() && (!p.single || id.Origin != nil) {
		if err := id.write(p.dir); err != nil {
			return err
		}
	}
	p.identity.Store(&id)
	return nil
}
