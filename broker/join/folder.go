package join

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"blumfeld/logstore/vfs"
	"blumfeld/security/certs"
)

// The files in the metadata directory. The folder of a log ends with a number, so the broker ignores this one.
const (
	folderName    = "cluster"
	lockFile      = ".lock"
	keyFile       = "node.key"
	standingFile  = "node.json"     // exists from the moment at which the node is a member
	authorityFile = "authority.pem" // with its key; only on voters
	recoveredFile = "recovered"     // see MarkRecovered
	awaitedFile   = "awaited.json"
	historyFile   = "history.json" // outlasts the keys
	maxFile       = 4 << 20
)

// Folder has the files of this package. Each is replaced as a whole.
type Folder struct {
	FS          vfs.FS
	MetadataDir string
}

// Path returns the path of the folder.
func (f Folder) Path() string { return filepath.Join(f.MetadataDir, folderName) }

func (f Folder) path(name string) string { return filepath.Join(f.Path(), name) }

func (f Folder) create() error {
	if err := f.FS.MkdirAll(f.Path()); err != nil {
		return err
	}
	if err := vfs.Protect(f.FS, f.Path()); err != nil {
		return err
	}
	if err := f.FS.SyncDir(filepath.Dir(filepath.Clean(f.MetadataDir))); err != nil && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return f.FS.SyncDir(f.MetadataDir)
}

// read returns nil if the file does not exist.
func (f Folder) read(name string) ([]byte, error) {
	data, err := vfs.ReadFile(f.FS, f.path(name), maxFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

func (f Folder) write(name string, data []byte) error {
	if err := f.create(); err != nil {
		return err
	}
	if err := vfs.WriteFileAtomic(f.FS, f.Path(), f.path(name), data); err != nil {
		return err
	}
	return vfs.Protect(f.FS, f.path(name))
}

func (f Folder) damaged(name string, err error) error {
	return fmt.Errorf("%s %w: %w; start this node with --join and a new token to rejoin with its existing ID and logs", f.path(name), ErrDamaged, err)
}

// key returns this node's key. It returns nil if there is none, unless `create` is true.
func (f Folder) key(create bool) (*ecdsa.PrivateKey, error) {
	data, err := f.read(keyFile)
	if err != nil || data == nil && !create {
		return nil, err
	}
	if data == nil {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			return nil, err
		}
		return key, f.write(keyFile, []byte(certs.Pair{Key: key}.KeyPEM()))
	}
	if block, _ := pem.Decode(data); block != nil {
		parsed, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		if key, ok := parsed.(*ecdsa.PrivateKey); ok {
			return key, nil
		}
	}
	return nil, f.damaged(keyFile, errors.New("no key found"))
}

// signer returns the authority with its key, or nil.
func (f Folder) signer() (*certs.Pair, error) {
	data, err := f.read(authorityFile)
	if data == nil || err != nil {
		return nil, err
	}
	pair, err := parseSigner(data)
	if err != nil {
		return nil, f.damaged(authorityFile, err)
	}
	return pair, nil
}

func parseSigner(data []byte) (*certs.Pair, error) {
	pair, err := tls.X509KeyPair(data, data)
	if err != nil {
		return nil, err
	}
	key, ok := pair.PrivateKey.(*ecdsa.PrivateKey)
	if !ok {
		return nil, errors.New("not an ECDSA key")
	}
	return &certs.Pair{Certificate: pair.Leaf, Key: key}, nil
}

func encodeSigner(p *certs.Pair) []byte { return []byte(p.KeyPEM() + p.CertificatePEM()) }

// grant is what makes a node a member, as the cluster sends it and as the node stores it.
type grant struct {
	NodeID      int32  `json:"node_id"`
	Authority   []byte `json:"authority"`
	Certificate []byte `json:"certificate"`
	Roster      Roster `json:"roster"`
	Rival       string `json:"rival,omitempty"`       // only stored; in a file of its own it would outlast a new copy over this directory
	Later       Member `json:"later,omitzero"`        // only stored
	Tenure      string `json:"tenure,omitempty"`      // only stored
	HasHistory  bool   `json:"has_history,omitempty"` // only stored
}

// standing is a parsed grant. It never changes.
type standing struct {
	id                     int32
	authority, certificate *x509.Certificate
	roster                 Roster
	found                  map[Key]Member // at other addresses than in the roster; not stored
	rival                  string         // the address at which another process has had this node's key
	later                  Member         // has shown that this disk is an old copy; see CheckHistory
	oldCopies              []int32        // see OldCopies; not stored
	// tenure is drawn anew when other voters or recover-quorum make this node the only voter. Its metadata then counts, whatever
	// milestones its disk has missed before.
	tenure     string
	hasHistory bool // tells a deleted historyFile from a copy that is older than the file
}

func (g grant) parse(key *ecdsa.PrivateKey) (s *standing, err error) {
	s = &standing{id: g.NodeID, roster: g.Roster, rival: g.Rival, later: g.Later, tenure: g.Tenure, hasHistory: g.HasHistory}
	if s.authority, err = x509.ParseCertificate(g.Authority); err != nil {
		return nil, err
	}
	if s.certificate, err = x509.ParseCertificate(g.Certificate); err != nil {
		return nil, err
	}
	if key == nil || !key.PublicKey.Equal(s.certificate.PublicKey) {
		return nil, fmt.Errorf("the certificate does not match %s", keyFile)
	}
	if len(g.Roster.VotingMembers()) == 0 {
		return nil, errors.New("no voters listed")
	}
	return s, s.certificate.CheckSignatureFrom(s.authority)
}

// standing returns nil if the node is no member.
func (f Folder) standing(key *ecdsa.PrivateKey) (s *standing, err error) {
	data, err := f.read(standingFile)
	if data == nil || err != nil {
		return nil, err
	}
	var g grant
	if err = json.Unmarshal(data, &g); err == nil {
		s, err = g.parse(key)
	}
	if err != nil {
		return nil, f.damaged(standingFile, err)
	}
	return s, nil
}

func (f Folder) save(s *standing) error {
	data, err := json.MarshalIndent(grant{s.id, s.authority.Raw, s.certificate.Raw, s.roster, s.rival, s.later, s.tenure, s.hasHistory}, "", "  ")
	if err != nil {
		return err
	}
	if err := f.write(standingFile, data); err != nil || len(s.roster.Voters) > 1 {
		return err
	}
	return f.remove(recoveredFile)
}

// NodeID returns the id that the cluster has given to this node. ok is false if the node is no member.
func (f Folder) NodeID() (id int32, ok bool, err error) {
	k, err := OpenKeyring(f, nil)
	if err != nil || !k.Joined() {
		return 0, false, err
	}
	return k.standing.Load().id, true, nil
}

// Leave makes a member a single node again. It is for a node that has got new metadata, without members. It gets new keys, so that it and
// the nodes of the old cluster do not trust each other.
func (f Folder) Leave() error {
	if _, err := f.endTenure(); err != nil {
		return err
	}
	for _, name := range []string{recoveredFile, standingFile, authorityFile, keyFile} {
		if err := f.remove(name); err != nil {
			return err
		}
	}
	return nil
}

func (f Folder) remove(name string) error {
	if err := f.FS.Remove(f.path(name)); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return f.FS.SyncDir(f.Path())
}
