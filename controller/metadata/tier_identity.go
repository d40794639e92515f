package metadata

import (
	"slices"

	"blumfeld/controller/store"
	"blumfeld/internal/tier"
)

// Older versions skip this key and the proofs in the announcements. Their brokers stay tier.Untested.
const tierIdentityKey = Prefix + "tier-identity"

// TierIdentity returns the identity of the cluster's store.
func (i *Image) TierIdentity() tier.Identity { return i.tiers.identity }

// SetTierIdentity returns the transaction that replaces the Image's TierIdentity.
func (i *Image) SetTierIdentity(id tier.Identity) (store.Cond, store.Op) {
	return store.IfRevision(tierIdentityKey, i.tiers.identityRev), store.Put(tierIdentityKey, appendString(appendString(nil, 1, id.Store), 2, id.Object))
}

func (e *imageEdit) tierIdentity(ev store.Event) error {
	var id tier.Identity
	err := decode(ev.Value, into{1: &id.Store, 2: &id.Object})
	if err != nil {
		id = tier.Identity{} // the brokers begin a new one
	}
	if e.next.tiers.identity, e.next.tiers.identityRev = id, ev.ModRevision; ev.Deleted {
		e.next.tiers.identityRev = 0
	}
	return err
}

// TierProof returns what a broker has shown about TierIdentity.
func (i *Image) TierProof(broker int32) tier.Proof {
	if n, _ := i.Node(broker); n.Tier.Store == i.tiers.identity.Store {
		return n.Tier
	}
	return tier.Proof{}
}

// SharesTier reports whether a broker has proved that it reads the cluster's store.
func (i *Image) SharesTier(broker int32) bool { return i.TierProof(broker).Standing == tier.Shares }

// TierShared reports whether any registered broker SharesTier.
func (i *Image) TierShared() bool {
	return slices.ContainsFunc(i.Brokers(), func(b Broker) bool { return i.SharesTier(b.ID) })
}

// LacksTier reports whether a broker is known not to read the store that another broker reads.
func (i *Image) LacksTier(broker int32) bool {
	return i.TierProof(broker).Standing == tier.Lacks && i.TierShared()
}

// TierUnproved returns those of some replicas that could lead, and have not proved that they read the cluster's store.
func (i *Image) TierUnproved(replicas []int32) (ids []int32) {
	for _, id := range replicas {
		if _, registered := i.Broker(id); registered && !i.SharesTier(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// TierBarred returns the brokers to which the cluster's own moves give no replica and no lead of a tiered partition.
func (i *Image) TierBarred() (ids []int32) {
	if !i.TierShared() {
		return nil
	}
	for _, b := range i.Brokers() {
		if s := i.TierProof(b.ID).Standing; s == tier.Lacks || s == tier.Untested {
			ids = append(ids, b.ID)
		}
	}
	return ids
}
