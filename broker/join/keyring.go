package join

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"io/fs"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/security/certs"
)

// Keyring has what this node knows of its joined cluster. That of a single node is empty until its first token.
type Keyring struct {
	folder   Folder
	now      func() time.Time
	run      string // tells this process from another one with the same files
	key      atomic.Pointer[ecdsa.PrivateKey]
	signer   atomic.Pointer[certs.Pair] // nil unless this node has the key of the authority
	standing atomic.Pointer[standing]   // nil unless this node is or was a member
	history  atomic.Pointer[history]
	saving   chan struct{} // has an element while `history` is written

	mu      sync.Mutex // orders the changes of `standing`
	changed chan struct{}
	guests  map[*guest]struct{}
}

// OpenKeyring reads the files of a node.
func OpenKeyring(f Folder, now func() time.Time) (*Keyring, error) {
	k := &Keyring{folder: f, now: now, run: rand.Text(), saving: make(chan struct{}, 1), changed: make(chan struct{})}
	k.history.Store(new(history))
	if _, err := f.FS.Stat(f.Path()); errors.Is(err, fs.ErrNotExist) {
		return k, nil
	}
	key, err := f.key(false)
	if err != nil {
		return nil, err
	}
	s, err := f.standing(key)
	if err != nil {
		return nil, err
	}
	h, exists, err := f.history()
	if err != nil {
		return nil, err
	}
	if k.history.Store(h); s != nil {
		if s.hasHistory && !exists {
			h.Salt = rand.Text()
		}
		s.hasHistory = s.hasHistory || exists
	}
	signer, err := f.signer()
	if key == nil { // then the next token gets a new authority
		signer = nil
	}
	k.key.Store(key)
	k.standing.Store(s)
	k.signer.Store(signer)
	return k, err
}

// Joined reports whether this node has become a member of a joined cluster.
func (k *Keyring) Joined() bool { return k.standing.Load() != nil }

// Since returns the time from which the authority is valid. The node must have joined.
func (k *Keyring) Since() time.Time { return k.authority().NotBefore }

// Expects reports whether other nodes can have a reason to connect.
func (k *Keyring) Expects() bool { return k.Joined() || k.Signs() }

// Signs reports whether this node has the key of the authority.
func (k *Keyring) Signs() bool { return k.signer.Load() != nil }

// Roster returns the newest list of members that this node knows. The node must have joined.
func (k *Keyring) Roster() Roster { return k.standing.Load().roster }

// Me returns this node's entry in the roster. ok is false if the node was removed.
func (k *Keyring) Me() (me Member, ok bool) { return k.Roster().byKey(keyOf(k.key.Load().Public())) }

// Certificate returns this node's certificate, or nil.
func (k *Keyring) Certificate() *x509.Certificate {
	if s := k.standing.Load(); s != nil {
		return s.certificate
	}
	return nil
}

// Changed returns a channel that is closed at the next change of the members, the voters or the certificate.
func (k *Keyring) Changed() <-chan struct{} {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.changed
}

// CreateAuthority lets a single node admit others. Only one goroutine may call it at a time.
func (k *Keyring) CreateAuthority() error {
	if k.Expects() {
		return nil
	}
	key, err := k.folder.key(true)
	if err != nil {
		return err
	}
	signer, err := certs.NewAuthority("Blumfeld cluster", k.now(), authorityLife)
	if err != nil {
		return err
	}
	if err := k.folder.write(authorityFile, encodeSigner(&signer)); err != nil {
		return err
	}
	k.key.Store(key)
	k.signer.Store(&signer)
	return nil
}

// authority returns the certificate of the authority. Expects must be true.
func (k *Keyring) authority() *x509.Certificate {
	if s := k.standing.Load(); s != nil {
		return s.authority
	}
	return k.signer.Load().Certificate
}

// Found makes the single node that has admitted the first newcomer a member itself.
func (k *Keyring) Found(image *metadata.Image, id int32) error {
	me, _ := image.Member(id)
	key, signer := k.key.Load(), k.signer.Load()
	if key == nil || signer == nil || me.Key != keyOf(key.Public()) {
		return errors.New("the metadata belongs to a joined cluster, but " + k.folder.Path() + " does not contain this node's keys: restore that directory")
	}
	certificate, err := issue(*signer, id, key.Public(), k.now())
	if err != nil {
		return err
	}
	s := &standing{id: id, authority: signer.Certificate, certificate: certificate, roster: rosterOf(image)}
	if err := k.folder.save(s); err != nil {
		return err
	}
	k.change(func(next *standing) bool { *next = *s; return true })
	return nil
}

// Follow takes the members and voters of an image, unless this node knows newer ones.
func (k *Keyring) Follow(image *metadata.Image) {
	if k.Joined() && image.Joined() {
		k.learn(rosterOf(image))
		k.change(func(next *standing) bool {
			before := next.oldCopies
			next.oldCopies = slices.DeleteFunc(slices.Clone(before), image.Active)
			return len(next.oldCopies) < len(before)
		})
	}
}

func (k *Keyring) learn(r Roster) {
	k.change(func(next *standing) bool {
		if r.Revision <= next.roster.Revision || next.isOldCopy() {
			return false
		}
		differs, wasOnly := r.differs(next.roster), next.onlyVoter()
		next.found = next.stillFound(r)
		if next.roster = r; next.onlyVoter() && !wasOnly {
			next.tenure = rand.Text()
		}
		return differs
	})
}

// change replaces the standing. If `edit` returns true, it tells the waiters, and ends the connections of nodes that are no members any more.
func (k *Keyring) change(edit func(next *standing) (matters bool)) {
	var strangers []*guest
	k.mu.Lock()
	var next standing
	if old := k.standing.Load(); old != nil {
		next = *old
	}
	matters := edit(&next)
	k.standing.Store(&next)
	if matters {
		close(k.changed)
		k.changed = make(chan struct{})
		for g := range k.guests {
			if !g.fits(next.roster) {
				strangers = append(strangers, g)
			}
		}
	}
	k.mu.Unlock()
	for _, g := range strangers {
		g.Close()
	}
}

// guest is the socket of a member that has connected to this node, or to which Redirect has led.
type guest struct {
	net.Conn
	keyring *Keyring
	key     Key
	listed  string // the address that was redirected; a pool must not keep the socket when this becomes another member's
}

func (g *guest) fits(r Roster) bool {
	_, member := r.byKey(g.key)
	owner, taken := r.at(g.listed)
	return member && (!taken || owner.Key == g.key)
}

// Close implements net.Conn.
func (g *guest) Close() error {
	g.keyring.mu.Lock()
	delete(g.keyring.guests, g)
	g.keyring.mu.Unlock()
	return g.Conn.Close()
}

// Host returns a socket that is closed when the node with this certificate is removed. The caller must close it too.
func (k *Keyring) Host(socket net.Conn, c *x509.Certificate) net.Conn {
	return k.watch(&guest{Conn: socket, keyring: k, key: keyOf(c.PublicKey)})
}

func (k *Keyring) watch(g *guest) net.Conn {
	k.mu.Lock()
	if k.guests == nil {
		k.guests = make(map[*guest]struct{})
	}
	k.guests[g] = struct{}{}
	member := g.fits(k.Roster()) // it may have been removed since its handshake
	k.mu.Unlock()
	if !member {
		g.Close()
	}
	return g
}
