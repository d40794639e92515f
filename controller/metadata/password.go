package metadata

import (
	"crypto/subtle"

	"blumfeld/security/sasl"
)

// HasPassword reports whether the value of a UserKey accepts a password.
func HasPassword(value []byte, hash sasl.Hash, password string) bool {
	user, _ := decodeUser("", value) // a damaged user accepts none
	stored, ok := user[hash]
	if !ok {
		return false
	}
	given, err := hash.FromPassword(password, stored.Salt, stored.Iterations)
	return err == nil && subtle.ConstantTimeCompare(given.StoredKey, stored.StoredKey) == 1
}
