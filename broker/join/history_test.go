package join

import (
	"errors"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"

	"blumfeld/logstore/vfs"
)

func setVoters(k *Keyring, voters ...int32) {
	r := k.Roster()
	r.Revision, r.Voters = r.Revision+1, voters
	k.learn(r)
}

func TestWhichDiskIsAnOldCopy(t *testing.T) {
	// The copy is from after the admission of node 2. Then the original passes a milestone, which `e` shows.
	for name, tt := range map[string]struct {
		change func(copied *Keyring, e *evidence) error
		old    bool
	}{
		"it lacks a milestone":     {func(*Keyring, *evidence) error { return nil }, true},
		"it has others instead":    {func(k *Keyring, _ *evidence) error { return k.pass("another") }, true},
		"it has all that is shown": {func(_ *Keyring, e *evidence) error { e.Milestones = e.Milestones[:1]; return nil }, false},
		"the seal does not fit":    {func(_ *Keyring, e *evidence) error { e.Milestones[1].ID[0]++; return nil }, false},
		"recover-quorum has run":   {func(k *Keyring, _ *evidence) error { return k.folder.MarkRecovered() }, false},
		"its history is damaged":   {func(k *Keyring, _ *evidence) error { return k.folder.write(historyFile, []byte("{")) }, false},
		"its history is deleted":   {func(k *Keyring, _ *evidence) error { return k.folder.remove(historyFile) }, false},
		"its history has begun again": {func(k *Keyring, _ *evidence) error {
			removed := k.folder.remove(historyFile)
			_, err := k.folder.endTenure()
			return errors.Join(removed, err)
		}, false},
		"other voters have updated it": {func(k *Keyring, _ *evidence) error {
			setVoters(k, 1, 2)
			setVoters(k, 1)
			return k.folder.save(k.standing.Load())
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFirst(t)
				member, _ := f.admit(t).Me()
				folder := f.Keyring.folder
				check(t, folder.save(f.Keyring.standing.Load())) // like Upkeep.Run
				folder.FS = folder.FS.(*vfs.Mem).Clone()
				check(t, f.Keyring.pass("later"))
				e := &evidence{From: member, Milestones: f.Keyring.history.Load().all()}
				check(t, tt.change(openKeyring(t, folder), e))
				check(t, openKeyring(t, f.Keyring.folder).weigh(e, member.Key))
				if err := openKeyring(t, folder).weigh(e, member.Key); (err != nil) != tt.old {
					t.Errorf("the copy gets the error %v", err)
				}
			})
		})
	}
}

// A new history would disable the detection of a stale disk, and then overwrite the intact file.
func TestUnreadableHistoryIsNotReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFirst(t)
		f.admit(t)
		folder := f.Keyring.folder
		check(t, folder.save(f.Keyring.standing.Load()))
		folder.FS = vfs.Inject(folder.FS, func(op vfs.Op) error {
			if op.Path == folder.path(historyFile) {
				return syscall.EIO
			}
			return nil
		})
		if _, err := OpenKeyring(folder, nil); !errors.Is(err, syscall.EIO) {
			t.Errorf("OpenKeyring returned %v, want the read error", err)
		}
		if err := folder.MarkRecovered(); !errors.Is(err, syscall.EIO) {
			t.Errorf("MarkRecovered returned %v, want the read error", err)
		}
	})
}

// After the cluster has grown and shrunk again, a copy from before knows the same members.
func TestMilestoneOfAVoteEndsWithIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFirst(t)
		member := Upkeep{Keyring: f.admit(t), Network: f.net.Host("10.0.0.2")}
		k, copied := f.Keyring, f.Keyring.history.Load()
		stopsCopy := func() bool { return copied.isStale(member.Keyring.history.Load().all(), k.key.Load(), "") }
		setVoters(k, 1, 2)
		if check(t, member.FetchSigner(t.Context())); !stopsCopy() {
			t.Error("the copy could run beside another voter")
		}
		if check(t, member.ForgetSigner()); stopsCopy() {
			t.Error("a member that follows the copy stops it")
		}
	})
}

func TestOldCopyWithHigherRevisionRemovesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFirst(t)
		member := Upkeep{Keyring: f.admit(t), Network: f.net.Host("10.0.0.2")}
		r := f.Keyring.Roster()
		r.Revision, r.Members = r.Revision+1000, r.Members[:1]
		f.Keyring.learn(r)
		f.Keyring.history.Store(new(history))
		member.Refresh(t.Context())
		if _, stays := member.Keyring.Me(); !stays || !slices.Equal(member.Keyring.OldCopies(), []int32{1}) || f.Keyring.CheckHistory() == nil {
			t.Errorf("the member stays: %v, and names %v; the copy says %v", stays, member.Keyring.OldCopies(), f.Keyring.CheckHistory())
		}
	})
}

func TestHangingEditHoldsUpNoNewcomer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, hangs := newFirst(t), make(chan struct{})
		defer close(hangs)
		go f.Keyring.editHistory(func(*history) { <-hangs })
		synctest.Wait()
		if kept := f.admit(t).history.Load().all(); len(kept) > 0 {
			t.Errorf("the newcomer has milestones that are on no disk: %v", kept)
		}
	})
}
