package metadata

import (
	"crypto/sha256"
	"encoding/hex"
	"math"
	"sync"

	"blumfeld/controller/store"
	"blumfeld/security/quota"
)

const quotasPrefix = Prefix + "quotas/"

// Quotas returns the client quotas by QuotaID. A damaged row is the zero Quota.
func (i *Image) Quotas() *Table[quota.Quota] { return i.quotas }

// QuotaRules returns the index of the quotas, or nil if there are none. The first call after a change builds it.
func (i *Image) QuotaRules() *quota.Rules {
	if i.quotas.Len() == 0 {
		return nil
	}
	return i.quotaRules()
}

// QuotaID returns the id of an entity. It is a hash, because names can be long.
func QuotaID(e quota.Entity) string {
	sum := sha256.Sum256(EncodeQuota(quota.Quota{Entity: e}))
	return hex.EncodeToString(sum[:16])
}

// QuotaKey returns the key of the quotas with an id.
func QuotaKey(id string) string { return quotasPrefix + id }

// EncodeQuota returns the value of the quotas of an entity.
func EncodeQuota(q quota.Quota) (v []byte) {
	if q.ClientID.Present {
		v = appendBytes(v, 1, []byte(q.ClientID.Text))
	}
	if q.User.Present {
		v = appendBytes(v, 2, []byte(q.User.Text))
	}
	if q.IP.Present {
		v = appendBytes(v, 3, []byte(q.IP.Text))
	}
	for kind, limit := range q.Limits {
		if limit != 0 {
			v = appendBytes(v, 4, appendInt(appendInt(nil, 1, int64(kind)), 2, int64(math.Float64bits(limit))))
		}
	}
	return v
}

func decodeQuota(id string, value []byte) (q quota.Quota, _ error) {
	f := fields{rest: value}
	for f.next() {
		switch f.num {
		case 1:
			q.ClientID = quota.Named(string(f.bytes))
		case 2:
			q.User = quota.Named(string(f.bytes))
		case 3:
			q.IP = quota.Named(string(f.bytes))
		case 4:
			var kind, limit int64
			if f.err = decode(f.bytes, into{1: &kind, 2: &limit}); kind >= 0 && kind < int64(len(q.Limits)) {
				q.Limits[kind] = math.Float64frombits(uint64(limit))
			}
		}
	}
	if f.err != nil || id != QuotaID(q.Entity) || q.Validate() != nil {
		return quota.Quota{}, errMalformed
	}
	return q, nil
}

func (e *imageEdit) quota(ev store.Event) error {
	before := e.next.quotas
	err := applyTo(e, &e.next.quotas, quotasPrefix, ev, decodeQuota)
	if table := e.next.quotas; table != before {
		e.next.quotaRules = sync.OnceValue(func() *quota.Rules {
			return quota.NewRules(func(yield func(quota.Quota) bool) {
				table.All()(func(_ string, q quota.Quota) bool { return yield(q) })
			})
		})
	}
	return err
}
