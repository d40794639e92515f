package metadata

import (
	"crypto/sha256"
	"encoding/hex"
	"sync"

	"blumfeld/controller/store"
	"blumfeld/security/acl"
)

const aclsPrefix = Prefix + "acls/"

// ACLs returns the ACLs by their ids.
func (i *Image) ACLs() *Table[acl.Binding] { return i.acls }

// ACLIndex returns the index of ACLs. The first call after a change builds it.
func (i *Image) ACLIndex() *acl.Index {
	if i.aclIndex == nil {
		return nil
	}
	return i.aclIndex()
}

// ACLKey returns the key of the ACL with an id.
func ACLKey(id string) string { return aclsPrefix + id }

// EncodeACL returns the id and the value of an ACL. The id is a hash of the value, so no ACL exists twice, and a damaged value shows.
func EncodeACL(b acl.Binding) (id string, value []byte) {
	v := appendInt(nil, 1, int64(b.Type))
	v = appendString(v, 2, b.Name)
	v = appendInt(v, 3, int64(b.Pattern))
	v = appendString(v, 4, b.Principal)
	v = appendString(v, 5, b.Host)
	v = appendInt(v, 6, int64(b.Operation))
	v = appendInt(v, 7, int64(b.Permission))
	return aclID(v), v
}

func aclID(value []byte) string {
	sum := sha256.Sum256(value)
	return hex.EncodeToString(sum[:16])
}

func decodeACL(id string, value []byte) (b acl.Binding, _ error) {
	err := decode(value, into{
		1: small(&b.Type), 2: &b.Name, 3: small(&b.Pattern),
		4: &b.Principal, 5: &b.Host, 6: small(&b.Operation), 7: small(&b.Permission),
	})
	if err != nil || id != aclID(value) || b.Validate() != nil {
		return acl.StandIn(id), errMalformed
	}
	return b, nil
}

func (e *imageEdit) acl(ev store.Event) error {
	before := e.next.acls
	err := applyTo(e, &e.next.acls, aclsPrefix, ev, decodeACL)
	if table := e.next.acls; table != before {
		e.next.aclIndex = sync.OnceValue(func() *acl.Index {
			return acl.NewIndex(func(yield func(acl.Binding) bool) {
				table.All()(func(_ string, b acl.Binding) bool { return yield(b) })
			})
		})
	}
	return err
}
