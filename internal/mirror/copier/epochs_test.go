package copier

import (
	"fmt"
	"testing"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/internal/mirror"
)

// history writes one batch in each of these epochs. A negative number begins that epoch, and writes nothing.
func history(epochs ...int32) func(*fakeSource) {
	return func(f *fakeSource) {
		for _, e := range epochs {
			if f.elect(max(e, -e)); e >= 0 {
				f.write(fmt.Sprint(f.end))
			}
		}
	}
}

func (s *site) wantEpochs(want string) {
	s.t.Helper()
	var got []int32
	for _, b := range s.batches() {
		got = append(got, b.LeaderEpoch())
	}
	if p := s.Progress("m")[0]; fmt.Sprint(got) != want || p.Reached != s.source.end {
		s.t.Fatalf("the copy has the epochs %v, want %s; %+v", got, want, p)
	}
}

func TestEpochsThatBeganAgain(t *testing.T) {
	for name, c := range map[string]struct {
		epochs []int32
		want   string
	}{
		"above the source's epoch": {[]int32{7, 7, 0}, "[0 0 0]"},
		"below it":                 {[]int32{3, 7, 0, 1, 9}, "[0 0 0 1 9]"},
		"twice":                    {[]int32{7, 0, 5, 0, 1}, "[0 0 0 0 1]"},
		"without a new batch":      {[]int32{1, 7, -1, -2}, "[1 1]"},
		"hidden by later epochs":   {[]int32{3, 1, 5, 0, 6}, "[0 0 0 0 6]"},
		"and by an empty one":      {[]int32{3, 1, 5, -1, 6}, "[3 3 5 6]"},
		"with some that stay":      {[]int32{0, 1, 7, 2}, "[0 1 1 2]"},
	} {
		t.Run(name, func(t *testing.T) {
			eachSource(t, mirror.Spec{}, func(s *site) {
				s.after(history(c.epochs...))
				s.wantEpochs(c.want)
				s.afterOutage(time.Second, func(*fakeSource) {})
				s.wantEpochs(c.want)
			})
		})
	}
}

func TestSourceReachesItsOldEpochAgain(t *testing.T) {
	eachSource(t, mirror.Spec{}, func(s *site) {
		s.after(history(7, -1))
		s.afterOutage(time.Second, history(9))
		s.wantEpochs("[0 9]")
	})
}

func TestUnknownEpochsOfTheSourceChangeNoBatch(t *testing.T) {
	eachSource(t, mirror.Spec{}, func(s *site) {
		s.after(func(f *fakeSource) { history(0, 1, 2, 3)(f); f.coldTo = 3 })
		s.wantSameBytes()
	})
}

func TestEpochsThatBeginAgainUnderTheCopyNeedAResync(t *testing.T) {
	for want, epochs := range map[string][]int32{"[0 0]": {0}, "[0 0 9]": {0, 9}} {
		eachSource(t, mirror.Spec{}, func(s *site) {
			s.after(history(7))
			s.afterOutage(time.Second, history(epochs...))
			s.want(0, 1, mirror.Diverged)
			s.edit(func(p *metadata.PartitionState) { *p = s.o.Controller.NewCopy(*p, "m", p.Copy.OwnID, 0) })
			s.wantEpochs(want)
		})
	}
}

func TestEpochsThatBeginAgainUnderAnEmptiedCopy(t *testing.T) {
	eachSource(t, mirror.Spec{}, func(s *site) {
		s.after(history(7))
		if _, err := s.partition().Log().DeleteRecordsBefore(1); err != nil {
			s.t.Fatal(err)
		}
		s.afterOutage(time.Second, func(f *fakeSource) { f.deleteBefore(1); history(0, 9)(f) })
		s.want(1, 1, mirror.Diverged)
	})
}
