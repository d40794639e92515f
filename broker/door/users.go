package door

import (
	"crypto/rand"
	"strings"
	"sync/atomic"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/security/sasl"
	"blumfeld/security/token"
)

// scramUsers finds the credentials of one SCRAM mechanism.
type scramUsers struct {
	hash  sasl.Hash
	image func() *metadata.Image
	// first are the users of the configuration. They count until the metadata has them: nodes must log in to each other before there is any.
	first  map[string]map[sasl.Hash]sasl.Credential
	tokens token.Rules
	decoys atomic.Pointer[decoys]
}

// decoys are those for one state of the metadata.
type decoys struct {
	sasl.Decoys
	users  *metadata.Table[metadata.User]
	secret string
}

// find is sasl.Scram.Find.
func (s *scramUsers) find(name string, isToken bool, now time.Time) (sasl.Credential, sasl.Login, bool) {
	image := s.image()
	if image == nil {
		image = new(metadata.Image)
	}
	decoy := s.decoysOf(image).For(s.hash, name, isToken) // also for a user who exists, so that both take the same time
	if isToken {
		return s.findToken(image, name, decoy, now)
	}
	user, rev := image.Users().Get(name)
	if rev == 0 && !image.WasFirstUser(name) {
		user = s.first[name]
	}
	if c, ok := user[s.hash]; ok {
		return c, sasl.Login{Principal: "User:" + name}, true
	}
	return decoy, sasl.Login{}, false
}

// revoked is sasl.Mechanism.Revoked. A new password ends no session, so that clients can get it one by one.
func (s *scramUsers) revoked(l sasl.Login, now time.Time) bool {
	image := s.image()
	if image == nil {
		return false
	}
	if l.ByToken {
		t, _ := image.Tokens().Get(l.TokenID)
		return t.Expired(now.UnixMilli())
	}
	name := strings.TrimPrefix(l.Principal, "User:")
	_, rev := image.Users().Get(name)
	return rev == 0 && (s.first[name] == nil || image.WasFirstUser(name))
}

// findToken makes the credential of a delegation token. Nobody can guess an id, so the time for this tells nothing.
func (s *scramUsers) findToken(image *metadata.Image, id string, decoy sasl.Credential, now time.Time) (sasl.Credential, sasl.Login, bool) {
	t, rev := image.Tokens().Get(id)
	if rev == 0 || s.tokens.Secret == "" || t.Expired(now.UnixMilli()) {
		return decoy, sasl.Login{}, false
	}
	c, err := s.hash.FromPassword(s.tokens.Password(id), decoy.Salt, decoy.Iterations)
	return c, sasl.Login{Principal: t.Owner, ByToken: true, TokenID: id, Expires: time.UnixMilli(t.Expires)}, err == nil
}

func (s *scramUsers) decoysOf(image *metadata.Image) *decoys {
	old, users, secret := s.decoys.Load(), image.Users(), image.Secret()
	if old != nil && old.users == users && old.secret == secret {
		return old
	}
	key := secret
	if key == "" { // no user is stored yet
		key = rand.Text()
	}
	next := &decoys{users: users, secret: secret, Decoys: sasl.NewDecoys([]byte(key), func(yield func(sasl.Credential) bool) {
		for _, user := range users.All() {
			if c, ok := user[s.hash]; ok && !yield(c) {
				return
			}
		}
	})}
	if !s.decoys.CompareAndSwap(old, next) {
		return s.decoys.Load()
	}
	return next
}
