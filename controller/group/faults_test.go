package group

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// oneRule applies once.
type oneRule struct {
	fault Fault
	taken string // the partitions
}

func (r *oneRule) Take(f Fault, partitions map[string][]int32) (string, bool) {
	if f != r.fault || r.taken != "" {
		return "", false
	}
	r.taken = fmt.Sprint(partitions)
	return "rule 1", true
}

func TestEvict(t *testing.T) {
	eachActor(t, allActors, func(t *testing.T, a *actor) {
		rule := &oneRule{fault: Evict}
		a.faults = rule
		wantError(t, "heartbeat", a.beat(), kerr.UnknownMemberID)
		wantTexts(t, a.wantEvents("removed:fault $")+rule.taken, ": rule 1", "map[t:[0 1]]")
		rule.taken = "" // it must wait until the member has partitions again
		a.join()
		wantError(t, "heartbeat", a.beat(), kerr.UnknownMemberID)
	})
}

// REBALANCE_IN_PROGRESS is only for classic members. It would end the other clients.
func TestRebalanceByRule(t *testing.T) {
	eachActor(t, allActors, func(t *testing.T, a *actor) {
		a.faults = &oneRule{fault: Rebalance}
		epoch := a.epoch
		if err := a.beat(); a.isClassic() {
			wantError(t, "heartbeat", err, kerr.RebalanceInProgress)
		} else if err != nil || len(a.owns) > 0 {
			t.Fatalf("partitions %v and error %v, want neither", a.owns, err)
		}
		if a.protocol != "share" {
			wantError(t, "commit of the revoked partitions", a.commit(3, false), nil)
		}
		if a.wantEvents("rebalance:fault $"); a.protocol != "classic" { // a classic rebalance is not stored
			a.c.Close()
			a.open()
		}
		if a.isClassic() {
			a.rejoin("t")
		} else {
			a.settle(2)
		}
		if err := a.beat(); err != nil || a.epoch <= epoch {
			t.Errorf("epoch %d after %d, error %v", a.epoch, epoch, err)
		}
	})
}

// After a mere rebalance, a cooperative member would keep its partitions and its position. So the member must be gone.
func TestRedeliver(t *testing.T) {
	for _, transactional := range []bool{false, true} {
		eachActor(t, committingActors, func(t *testing.T, a *actor) {
			wantError(t, "commit", a.commit(5, false), nil)
			rule := &oneRule{fault: Redeliver}
			a.faults = rule
			wantError(t, "heartbeat", a.beat(), nil)
			wantError(t, "commit without progress", a.commit(5, transactional), nil)
			if a.epoch++; a.commit(9, transactional) == nil || rule.taken != "" {
				t.Error("a commit with a wrong epoch has succeeded, or used the rule")
			}
			a.epoch--
			wantError(t, "commit with progress", a.commit(9, transactional), kerr.UnknownMemberID)
			wantTexts(t, a.wantEvents("removed:fault $")+rule.taken, ": rule 1", "map[t:[1]]")
			a.c.Close()
			a.open()
			wantError(t, "the same commit at another coordinator", a.commit(9, transactional), kerr.UnknownMemberID)
			wantError(t, "heartbeat", a.beat(), kerr.UnknownMemberID)
			a.join()
			if got := a.c.FetchOffsets(FetchRequest{Group: "g", MemberEpoch: -1}); got.Offsets[1].Offset != 5 {
				t.Errorf("offsets %v, want 5", got)
			}
			wantError(t, "next commit", a.commit(9, transactional), nil)
		})
	}
}

// A fenced Java consumer forgets its epoch before its partitions, and can commit in between.
func TestEvictedMemberCannotCommitWithoutEpoch(t *testing.T) {
	eachActor(t, "classic consumer streams", func(t *testing.T, a *actor) {
		a.faults = &oneRule{fault: Redeliver}
		wantError(t, "commit", a.commit(5, false), kerr.UnknownMemberID)
		a.epoch = -1
		wantError(t, "commit without an epoch", a.commit(5, false), kerr.UnknownMemberID)
		a.id = ""
		wantError(t, "commit of a tool", a.commit(5, false), nil)
	})
}

func TestRedeliverSparesCommitsWithoutMember(t *testing.T) {
	eachActor(t, "classic consumer streams", func(t *testing.T, a *actor) {
		a.id, a.epoch, a.faults = "", -1, &oneRule{fault: Redeliver}
		wantError(t, "commit", a.commit(5, true), nil)
	})
}

// GROUP_ID_NOT_FOUND would end the client.
func TestEvictedMemberOutlivesDowngrade(t *testing.T) {
	eachActor(t, "consumer", func(t *testing.T, a *actor) {
		r := consumerJoin("g", "b", "", "u")
		r.RequireKnownMemberID = false
		r.MemberID = await(t, a.c.Join(r)).MemberID
		a.faults = &oneRule{fault: Redeliver}
		wantError(t, "commit", a.commit(5, false), kerr.UnknownMemberID)
		a.cl.advance(a.c, time.Second)
		await(t, a.c.Join(r))
		wantType(t, a.c, "classic", "Stable")
		wantError(t, "heartbeat", a.beat(), kerr.UnknownMemberID)
		a.join()
		a.wantEvents("^ joined stable joined removed:fault stable joined")
	})
}
