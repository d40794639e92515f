package join

import (
	"strings"
	"testing"
	"testing/synctest"

	"blumfeld/controller"
)

func TestRosterOfRecoveredCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFirst(t)
		copied := Upkeep{Keyring: f.admit(t), Network: f.net.Host("10.0.0.2")}
		r := copied.Keyring.Roster()
		r.Revision, r.Voters = r.Revision+2*recoveryLeap, []int32{2}
		copied.Keyring.learn(r)
		if copied.Announce(t.Context()); f.Keyring.Roster().Revision == r.Revision {
			t.Error("a working voter follows the copy")
		}
		synctest.Wait()
		f.Controller = func() *controller.Controller { return nil }
		if copied.Announce(t.Context()); f.Keyring.Roster().Revision != r.Revision {
			t.Error("a voter that returns does not follow the survivor")
		}
	})
}

// After the metadata has gone back, a member that is cut off has the highest revision, and knows no newcomer.
func TestRemovalByHearsay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFirst(t)
		k, network := f.admit(t), f.net.Host("10.0.0.2")
		r := k.Roster()
		r.Revision, r.Members = r.Revision+100, r.VotingMembers()
		k.hear(t.Context(), network, r)
		if _, member := k.Me(); !member {
			t.Fatal("the node leaves, although its voter lists it")
		}
		f.Keyring.learn(r)
		k.hear(t.Context(), network, r)
		if _, member := k.Me(); member {
			t.Error("the node stays, although its voter has removed it")
		}
	})
}

// Its grant would have that member's roster, and the newcomer would take itself for removed.
func TestOldMetadataAdmitsNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFirst(t)
		f.admit(t)
		r := f.Keyring.Roster()
		r.Revision += 100
		f.Keyring.learn(r)
		if err := f.newcomer(firstAddress).Enter(t.Context()); err == nil || !strings.Contains(err.Error(), "has seen newer metadata") {
			t.Errorf("the join ends with %v", err)
		}
	})
}
