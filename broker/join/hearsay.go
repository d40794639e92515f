package join

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"blumfeld/broker/network"
)

// recoveryLeap is half of what recover-quorum adds to the revision.
const recoveryLeap = 500_000_000

// hear takes the roster of another node. The revision alone does not prove two claims, so a working majority of the known voters refutes them.
// A roster from recover-quorum can come from a copy of a disk. One without this node can be from before the metadata went back.
func (k *Keyring) hear(ctx context.Context, n network.Network, r Roster) {
	s, me := k.standing.Load(), keyOf(k.key.Load().Public())
	recovered := func(r Roster) bool { return r.Revision >= s.roster.Revision+recoveryLeap }
	claims := recovered
	if !recovered(r) && !slices.Contains(s.roster.Voters, s.id) { // a voter would be its own witness
		claims = func(r Roster) bool { return !r.has(me) }
	}
	if r.Revision > s.roster.Revision && (!claims(r) || !k.majorityDenies(ctx, n, s.roster, claims)) {
		k.learn(r)
	}
}

// majorityDenies reports whether most voters run with a roster that does not make a claim, and one of them has finished its start. Voters
// that have all just started are the lost majority that returns.
func (k *Keyring) majorityDenies(ctx context.Context, n network.Network, known Roster, claims func(Roster) bool) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), connectTime) // the caller's haste must not look like silence
	defer cancel()
	var present atomic.Int32
	var started atomic.Bool
	var asking sync.WaitGroup
	for _, v := range known.VotingMembers() {
		asking.Go(func() {
			out, other, err := exchange(ctx, n, v.Address(), k.ClientTLS(members), request{Op: opRoster})
			if err != nil || keyOf(other.PublicKey) != v.Key || out.Roster == nil || claims(*out.Roster) {
				return
			}
			present.Add(1)
			if out, _, _ = exchange(ctx, n, v.Address(), k.ClientTLS(members), request{Op: opHello}); out.Hello != nil && out.Hello.ClusterID != "" {
				started.Store(true)
			}
		})
	}
	asking.Wait()
	return started.Load() && int(present.Load()) > len(known.Voters)/2
}

// Mistaken reports whether a caller with these protocols takes this single node for a member of its cluster. A node that admits others
// can get its own probes.
func (k *Keyring) Mistaken(protocols []string) bool {
	return !k.Joined() && len(protocols) == 1 && protocols[0] != newcomers && (protocols[0] != members || !k.Signs())
}
