package metadata

import "blumfeld/security/token"

const tokensPrefix = Prefix + "tokens/"

// Tokens returns the delegation tokens by their ids. Some may have expired.
func (i *Image) Tokens() *Table[token.Token] { return i.tokens }

// TokenKey returns the key of a delegation token.
func TokenKey(id string) string { return tokensPrefix + id }

// EncodeToken returns the value of a delegation token.
func EncodeToken(t token.Token) []byte {
	v := appendString(nil, 1, t.Owner)
	v = appendString(v, 2, t.Requester)
	for _, renewer := range t.Renewers {
		v = appendString(v, 3, renewer)
	}
	v = appendInt(v, 4, t.Issued)
	v = appendInt(v, 5, t.Expires)
	return appendInt(v, 6, t.Max)
}

func decodeToken(_ string, v []byte) (t token.Token, _ error) {
	err := decode(v, into{1: &t.Owner, 2: &t.Requester, 3: &t.Renewers, 4: &t.Issued, 5: &t.Expires, 6: &t.Max})
	if err != nil || t.Owner == "" {
		return token.Token{}, errMalformed
	}
	return t, nil
}
