package metadata

import "strings"

// NamesBroker reports whether a key is the registration of a broker, or a member of a joined cluster.
func NamesBroker(key string) bool {
	return strings.HasPrefix(key, brokersPrefix) || strings.HasPrefix(key, membersPrefix)
}

// IsIdentity reports whether a key says which cluster this is, and not what it holds. That includes the producer ids, which it must never
// give twice.
func IsIdentity(key string) bool {
	switch key {
	case formatKey, clusterIDKey, ProducerIDsKey, SecretKey, rosterKey, tierOwnerKey, tierIdentityKey:
		return true
	}
	return NamesBroker(key) || strings.HasPrefix(key, nodesPrefix) || strings.HasPrefix(key, TierStatePrefix)
}

// GrantsAccess reports whether a key belongs to a user or an ACL.
func GrantsAccess(key string) bool {
	return strings.HasPrefix(key, usersPrefix) || strings.HasPrefix(key, firstUsersPrefix) || strings.HasPrefix(key, aclsPrefix)
}
