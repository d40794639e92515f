package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/share"
	"blumfeld/broker/share/leader"
)

func TestEndLocksOnlyIfRecordsComeAgain(t *testing.T) {
	f := newShareFixture(t)
	f.configure(func(c *leader.Config) { c.MaxDeliveries = 2 })
	topic := f.topic("t", 1).ID
	f.append("t", 0, 1)
	a := f.member("g", "a")
	a.fetch(topic, 0)
	session, err := f.Shares.Session("g", "a", leader.FinalEpoch)
	if err != nil {
		t.Fatal(err)
	}
	ends := func(last int64, kind int8) (asked bool) {
		c := f.Shares.Config("g")
		session.EndLocks(topic, 0, []share.Acknowledgement{{Last: last, Types: []int8{kind}}}, &c.Config, func() bool { asked = true; return true })
		return asked
	}
	equal(t, "before a release", ends(0, share.Release), false)
	equal(t, "before an invalid acknowledgement", ends(7, share.Accept), false)
	equal(t, "before a valid one", ends(0, share.Accept), true)
	equal(t, "its answer", a.acknowledge(topic, 0, 0, share.Accept).Topics[0].Partitions[0].ErrorCode, kerr.InvalidRecordState.Code)
	equal(t, "the next fetch", short(a.fetch(topic)), "0: 0-0 x2 (1 records)")
	equal(t, "in the last delivery, which would lose the record", ends(0, share.Accept), false)
}
