package clocktest

import (
	"testing"
	"time"
)

func TestJumped(t *testing.T) {
	at := time.Unix(1_700_000_000, 5)
	before, after := Jumped(at, 0), Jumped(at.Add(time.Second), -time.Hour)
	if passed := after.Sub(before); passed != time.Second {
		t.Errorf("%v have passed, want 1s", passed)
	}
	if want := at.Add(time.Second - time.Hour); after.UnixNano() != want.UnixNano() {
		t.Errorf("the wall clock shows %v, want %v", after, want)
	}
	if !after.Before(time.Now()) {
		t.Errorf("%v has not passed", after)
	}
}
