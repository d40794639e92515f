package join

import (
	"context"
	"sync"
	"sync/atomic"

	"blumfeld/broker/network"
)

// recoveryLeap is half of what recover-quorum adds to the revision.
const recoveryLeap = 500_000_000

// hear takes the roster of another node. After recover-quorum a roster is newer than all others, but it can come from a copy of a disk.
// So it counts only if the known voters have no working majority.
func (k *Keyring) hear(ctx context.Context, n network.Network, r Roster) {
	if known := k.Roster(); r.Revision < known.Revision+recoveryLeap || !k.majorityWorks(ctx, n, known) {
		k.learn(r)
	}
}

// majorityWorks reports whether most voters run without a recovery, and one of them has finished its start. Voters that have all just
// started are the lost majority that returns.
func (k *Keyring) majorityWorks(ctx context.Context, n network.Network, known Roster) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), connectTime) // the caller's haste must not look like silence
	defer cancel()
	var present atomic.Int32
	var started atomic.Bool
	var asking sync.WaitGroup
	for _, v := range known.VotingMembers() {
		asking.Go(func() {
			out, other, err := exchange(ctx, n, v.Address(), k.ClientTLS(members), request{Op: opRoster})
			if err != nil || keyOf(other.PublicKey) != v.Key || out.Roster == nil || out.Roster.Revision >= known.Revision+recoveryLeap {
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
