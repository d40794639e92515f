package join

import (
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
