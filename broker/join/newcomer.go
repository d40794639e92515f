package join

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"time"

	"blumfeld/broker/network"
	"blumfeld/controller/metadata"
	"blumfeld/internal/lib/backoff"
	"blumfeld/logstore/vfs"
)

// maxSkew is how far the clocks of a newcomer and its cluster may differ. Retention and the timeouts of transactions compare them.
const maxSkew = 5 * time.Minute

// Newcomer is a node that asks a cluster to admit it.
type Newcomer struct {
	Folder    Folder
	Addresses []string // of nodes of the cluster
	Token     Token
	Self      Self
	ClusterID string // to which the node's logs belong; "" if it has none
	// Stale is the folder of the metadata store, if the node joins again. It is set aside with the old standing, but only after the admission.
	Stale    string
	Replaced bool // see Keyring.Replaced
	// MayBegin ends the attempts with ErrNoCluster if no node of a cluster answers.
	MayBegin bool
	// Listen opens the node's port, because the cluster checks that its address leads to it.
	Listen func() ([]net.Listener, error)
	// Receive gets the Service's Gift, before the node counts as a member. It can be nil.
	Receive  func([]byte) error
	Patience time.Duration
	Network  network.Network
	Now      func() time.Time
	Logger   *slog.Logger
}

// ErrNoCluster is the result of a Newcomer that may begin a cluster itself.
var ErrNoCluster = errors.New("no cluster node responded")

// beginAfter is how long such a node looks for a cluster. It may be a member with a new disk, in a network that is just coming up.
const beginAfter = 3 * time.Second

// noNodeTime is how long all addresses must refuse the handshake before a token counts as foreign. A node that stops does this for a moment.
const noNodeTime = time.Second

var errSearching = errors.New("searching for other nodes before starting a new cluster")

// Enter makes the node a member. It can be repeated after a crash at any point: the cluster knows the node by its key.
func (n Newcomer) Enter(ctx context.Context) error {
	if err := n.Folder.create(); err != nil {
		return err
	}
	locks := []string{n.Folder.path(lockFile)}
	if n.Stale != "" { // that of the log directory, because a running member does not hold the first
		locks = append(locks, filepath.Join(n.Folder.MetadataDir, lockFile))
	}
	for _, name := range locks {
		lock, err := n.Folder.FS.Lock(name)
		if errors.Is(err, vfs.ErrLocked) {
			return fmt.Errorf("%s is in use by another broker", n.Folder.MetadataDir)
		} else if err != nil {
			return err
		}
		defer lock.Close()
	}
	if _, joined, err := n.Folder.NodeID(); n.Stale == "" && (joined || err != nil) { // another process has been faster
		return err
	}
	key, err := n.Folder.key(true)
	if errors.Is(err, ErrDamaged) {
		if err = n.setAside(n.Folder.path(keyFile)); err == nil {
			key, err = n.Folder.key(true)
		}
	}
	if err != nil {
		return err
	}
	settings, err := unsigned(key, n.Now(), newcomers)
	if err != nil {
		return err
	}
	made, err := n.Folder.endTenure()
	if err != nil {
		return err
	}
	begun, mayBegin := time.Now(), n.MayBegin
	var refused time.Time // since when all handshakes have failed; a single one proves nothing, however long it has taken
	return persist(ctx, n.Patience, n.Logger, "cannot join the cluster yet, will retry", func() error {
		h, address, err := n.greet(ctx, settings)
		if !errors.Is(err, errNoNode) || n.Token.shared {
			refused = time.Time{}
		} else if refused.IsZero() {
			refused = time.Now()
		}
		switch {
		case !refused.IsZero() && time.Since(refused) >= noNodeTime: // a node that has given out a token would answer
			return permanentError{fmt.Errorf("%w; the token must be issued by the cluster at this address", err)}
		case err == nil:
			mayBegin = false
			return n.join(ctx, settings, key, h, address, made)
		case !mayBegin || isPermanent(err) || errors.Is(err, errSilent) || ctx.Err() != nil:
			return err
		case time.Since(begun) < beginAfter:
			return errSearching
		}
		return permanentError{ErrNoCluster}
	})
}

// persist repeats an attempt until it succeeds, its error is final, or the patience is over.
func persist(ctx context.Context, patience time.Duration, logger *slog.Logger, warning string, attempt func() error) error {
	pauses, begun, warned := backoff.Backoff{Min: 20 * time.Millisecond, Max: time.Second}, time.Now(), false
	for {
		err := attempt()
		if err == nil || isPermanent(err) || time.Since(begun) >= patience {
			return err
		}
		if !warned && err != errSearching && time.Since(begun) >= 2*time.Second {
			logger.Warn(warning, "err", err)
			warned = true
		}
		if !pauses.Wait(ctx) {
			return ctx.Err()
		}
	}
}

// greet returns the hello of the first address that answers.
func (n Newcomer) greet(ctx context.Context, settings *tls.Config) (_ *hello, address string, failure error) {
	for _, address := range n.Addresses {
		out, _, err := exchange(ctx, n.Network, address, settings, request{Op: opHello})
		switch {
		case err == nil && out.Hello != nil:
			if err := n.check(out.Hello, address); err != nil {
				return nil, "", permanentError{err}
			}
			return out.Hello, address, nil
		case err == nil:
			err = errNoNode
		}
		err = fmt.Errorf("%s: %w", address, err)
		if failure == nil || errors.Is(failure, errNoNode) || errors.Is(err, errSilent) { // a silent program can be a member that starts
			failure = err
		}
	}
	return nil, "", failure
}

func (n Newcomer) check(h *hello, address string) error {
	switch skew := n.Now().Sub(h.Now); {
	case !n.Token.names(h.Authority, h.Proof) && n.Token.shared:
		return fmt.Errorf("the node at %s does not share this secret", address)
	case !n.Token.names(h.Authority, h.Proof):
		return fmt.Errorf("the token was not issued by the cluster at %s", address)
	case skew.Abs() > maxSkew:
		return fmt.Errorf("the clocks of this host and %s differ by %v: synchronize them", address, skew.Abs().Round(time.Second))
	case n.ClusterID != "" && h.ClusterID != "" && n.ClusterID != h.ClusterID:
		return fmt.Errorf("this node has data from cluster %s, but %s belongs to cluster %s, and clusters cannot be merged: choose another directory with --log-dirs",
			n.ClusterID, address, printable(h.ClusterID))
	}
	return nil
}

func (n Newcomer) join(ctx context.Context, settings *tls.Config, key *ecdsa.PrivateKey, h *hello, asked string, made []milestone) error {
	if h.ClusterID == "" && n.ClusterID != "" {
		return fmt.Errorf("%s: %w", asked, errStarting)
	}
	sockets, err := n.Listen()
	if err != nil {
		return permanentError{err}
	}
	defer answerProbes(sockets, settings)()
	out, err := n.askVoter(ctx, settings, h, asked, request{
		Op: opJoin, Secret: n.Token.secret, Self: n.Self, Replaced: n.Replaced, Format: metadata.NewestFormat, Milestones: made,
	})
	if err != nil {
		return err
	}
	return n.accept(out, key, h)
}

// askVoter sends a request with the secret only to nodes that have the key of the authority.
func (n Newcomer) askVoter(ctx context.Context, settings *tls.Config, h *hello, asked string, in request) (response, error) {
	errNoVoter := errors.New("peer is not a voter")
	settings = settings.Clone()
	settings.VerifyConnection = func(state tls.ConnectionState) error {
		if !bytes.Equal(state.PeerCertificates[0].Raw, h.Authority) {
			return errNoVoter
		}
		return nil
	}
	failure := fmt.Errorf("%s: %w", asked, errNoVoter)
	own := Member{Host: n.Self.Host, Port: n.Self.Port}.Address() // of a voter whose disk this node replaces
	const mostVoters = 15
	for i, address := range slices.Concat([]string{asked}, h.Voters[:min(len(h.Voters), mostVoters)]) {
		if i > 0 && (address == asked || address == own) {
			continue
		}
		in.Dialed = hostOf(address)
		out, _, err := exchange(ctx, n.Network, address, settings, in)
		if err == nil {
			return out, nil
		}
		if !errors.Is(err, errNoVoter) {
			failure = fmt.Errorf("%s: %w", printable(address), err)
		}
		if isPermanent(err) {
			break
		}
	}
	return response{}, failure
}

func (n Newcomer) accept(out response, key *ecdsa.PrivateKey, h *hello) error {
	if out.Grant == nil || !bytes.Equal(out.Grant.Authority, h.Authority) {
		return permanentError{errors.New("the cluster did not send its CA certificate")}
	}
	s, err := out.Grant.parse(key)
	if err == nil && n.Receive != nil {
		err = n.Receive(out.Gift)
	}
	if err == nil && n.Stale != "" {
		stale := []string{n.Stale, n.Folder.path(recoveredFile)}
		if old, _ := n.Folder.signer(); old != nil && !old.Certificate.Equal(s.authority) { // only voters may keep the present one
			stale = append(stale, n.Folder.path(authorityFile))
		}
		err = n.setAside(stale...)
	}
	if err == nil {
		err = n.Folder.remove(authorityFile) // of a cluster that this node was about to begin
	}
	if err == nil { // the user has chosen this cluster, so nothing that the node has seen before may stop it
		err = n.Folder.adoptMilestones(out.Milestones)
	}
	if err == nil {
		err = n.Folder.save(s)
	}
	if err != nil {
		return permanentError{err}
	}
	return nil
}
