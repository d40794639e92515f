package replica

import (
	"context"
	"testing"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/logstore/vfs"
)

func TestRenew(t *testing.T) {
	left := func(leader, epoch int32) metadata.PartitionState {
		s := state(leader, epoch, 2, self)
		s.ISR, s.BeganEmpty, s.PartitionEpoch = []int32{2}, []int32{self}, 9
		return s
	}
	for name, tt := range map[string]struct {
		next    metadata.PartitionState
		err     error
		renewed bool
	}{
		"the replica has left":         {next: left(2, 2), renewed: true},
		"the outcome is unknown":       {next: left(2, 2), err: context.DeadlineExceeded},
		"old fetches still count":      {next: left(2, 1)},
		"the leader has died since":    {next: left(metadata.NoLeader, 3)},
		"another change came in first": {next: state(2, 2, 2, self)},
	} {
		t.Run(name, func(t *testing.T) {
			s, own := newSet(t, vfs.NewMem(time.Now)), metadata.Broker{ID: self}
			get := func() *Partition {
				p, err := s.Get("t", 0)
				if err != nil {
					t.Fatal(err)
				}
				return p
			}
			s.Apply(image(t, 1, own, state(self, 0, self, 2)))
			mustAppend(t, get())
			if err := get().Log().Flush(); err != nil { // otherwise a replica in BeganEmpty waits for its flush
				t.Fatal(err)
			}
			s.Apply(image(t, 2, own, state(2, 1, 2, self)))
			err := s.Renew(get(), func() error {
				if _, ok := get().NextFetch(); !ok {
					t.Error("a member of the ISR stops fetching, so writes wait for it")
				}
				s.Apply(image(t, 3, own, tt.next))
				if at, ok := get().NextFetch(); ok && at.LeaderEpoch > 1 {
					t.Error("the old log confirms its records in the new epoch")
				}
				return tt.err
			})
			strays, _ := s.Dirs()[0].Strays()
			s.Apply(image(t, 4, own, left(2, 4)))
			if at, ok := get().NextFetch(); !ok || (err == nil) != tt.renewed || (at.Offset == 0) != tt.renewed || (len(strays) == 1) != tt.renewed {
				t.Errorf("error %v, strays %v, and the next fetch is %+v, %t", err, strays, at, ok)
			}
		})
	}
}
