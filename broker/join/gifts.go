package join

import (
	"context"
	"slices"
	"sync"
)

// opGift lets a member ask for what a newcomer gets.
const opGift = "gift"

// Gifts returns the Service.Gift of the other members, in the order of the roster. It has nil for those that have none, do not answer, or
// run a version without this request.
func (u Upkeep) Gifts(ctx context.Context) [][]byte {
	k := u.Keyring
	ctx, cancel := context.WithTimeout(ctx, exchangeTime/2)
	defer cancel()
	all := slices.DeleteFunc(slices.Clone(k.Roster().Members), func(m Member) bool { return m.NodeID == k.standing.Load().id })
	gifts := make([][]byte, len(all))
	var asking sync.WaitGroup
	for i, m := range all {
		asking.Go(func() {
			out, _, _ := exchange(ctx, u.Network, k.standing.Load().locate(m).Address(), k.ClientTLS(members), request{Op: opGift})
			gifts[i] = out.Gift
		})
	}
	asking.Wait()
	return gifts
}
