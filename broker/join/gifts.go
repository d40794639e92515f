package join

import (
	"context"
	"slices"
	"sync"
)

// opGift lets a member ask for what a newcomer gets.
const opGift = "gift"

// Gifts returns the Service.Gift of the other members, in the order of the roster. It leaves out those that have none, do not answer, or
// run a version without this request.
func (u Upkeep) Gifts(ctx context.Context) [][]byte {
	k := u.Keyring
	ctx, cancel := context.WithTimeout(ctx, exchangeTime/2)
	defer cancel()
	all := k.Roster().Members
	gifts := make([][]byte, len(all))
	var asking sync.WaitGroup
	for i, m := range all {
		if m.NodeID == k.standing.Load().id {
			continue
		}
		asking.Go(func() {
			if out, _, err := exchange(ctx, u.Network, k.standing.Load().locate(m).Address(), k.ClientTLS(members), request{Op: opGift}); err == nil {
				gifts[i] = out.Gift
			}
		})
	}
	asking.Wait()
	return slices.DeleteFunc(gifts, func(g []byte) bool { return len(g) == 0 })
}
