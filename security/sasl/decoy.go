package sasl

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha3"
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"math/big"
	"slices"
	"strings"
)

// Decoys makes the credentials of users who do not exist. SCRAM shows the salt and the iterations to everybody. So those of a decoy are the same
// at each attempt and on each node, cannot be computed without the secret, and look like those of a real user.
type Decoys struct {
	secret []byte
	shapes []shape // sorted, and not empty
}

// shape is what a credential tells about the tool that has made it.
type shape struct {
	iterations int32
	saltBytes  int // 0: a text, as Java's clients make it
}

// NewDecoys returns decoys that look like these credentials.
func NewDecoys(secret []byte, models iter.Seq[Credential]) Decoys {
	shapes := make(map[shape]bool)
	for c := range models {
		s := shape{c.Iterations, len(c.Salt)}
		if s.saltBytes >= 20 && s.saltBytes <= 26 && strings.Trim(string(c.Salt), "0123456789abcdefghijklmnopqrstuvwxyz") == "" {
			s.saltBytes = 0
		}
		shapes[s] = true
	}
	if len(shapes) == 0 {
		shapes[shape{iterations: DefaultIterations}] = true
	}
	return Decoys{secret, slices.SortedFunc(maps.Keys(shapes), func(a, b shape) int {
		return cmp.Or(cmp.Compare(a.iterations, b.iterations), cmp.Compare(a.saltBytes, b.saltBytes))
	})}
}

// For returns the decoy of a user or a delegation token. No password fits it. The two differ: otherwise equal salts would show that a name is no user.
func (d Decoys) For(h Hash, name string, isToken bool) Credential {
	mac := hmac.New(sha256.New, d.secret)
	fmt.Fprintf(mac, "%d %t %s", h, isToken, name)
	seed := mac.Sum(nil)
	s := d.shapes[binary.BigEndian.Uint32(seed)%uint32(len(d.shapes))]
	keys := make([]byte, h.new().Size())
	if s.saltBytes == 0 {
		return Credential{textSalt(seed), keys, keys, s.iterations}
	}
	return Credential{sha3.SumSHAKE128(seed, s.saltBytes), keys, keys, s.iterations}
}

// textSalt returns a salt as Java's clients make it: 130 bits in base 36.
func textSalt(seed []byte) []byte {
	bits := sha3.SumSHAKE128(seed, 17)
	bits[0] &= 3
	return new(big.Int).SetBytes(bits).Append(nil, 36)
}
