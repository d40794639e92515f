package broker

import "testing"

// A log loses the marker of a transaction and everything after it, while the metadata store has later transactions.
func TestLostMarkerKeepsItsOutcome(t *testing.T) {
	later := map[string]func(k *killable, p *transactional, commit bool){
		"opposite outcome in another partition": func(_ *killable, p *transactional, commit bool) {
			p.mustProduce("t", 1, "later")
			p.mustEnd(!commit)
		},
		"opposite outcome in the same partition": func(_ *killable, p *transactional, commit bool) {
			p.mustProduce("t", 0, "later")
			p.mustEnd(!commit)
		},
		"open transaction": func(_ *killable, p *transactional, _ bool) { p.mustProduce("t", 0, "later") },
		"new producer":     func(k *killable, p *transactional, _ bool) { k.transactional("p", p.isNew) },
	}
	for name, proceed := range later {
		t.Run(name, func(t *testing.T) {
			protocols(t, func(t *testing.T, isNew bool) {
				for _, commit := range []bool{true, false} {
					k := startKillable(t, nil)
					k.dial().createTopic("t", 2)
					p := k.transactional("p", isNew)
					p.mustProduce("t", 0, "x")
					if code := p.sendOffset("g", "t", 3); code != 0 {
						t.Fatalf("TxnOffsetCommit: error code %d, want 0", code)
					}
					withoutMarker := k.disk.Clone()
					p.mustEnd(commit)
					proceed(k, p, commit)
					k.end()

					k.disk = withoutMarker
					k.begin(nil)
					p = k.transactional("p", isNew)
					p.mustProduce("t", 0, "y")
					p.mustEnd(true)
					values, offset := []string{"y"}, "-1 e0"
					if commit {
						values, offset = []string{"x", "y"}, "3 e0"
					}
					c := k.dial()
					c.awaitReadable("t", 0, values...)
					if got := c.offsetOf("g", "t", true); got != offset {
						t.Errorf("commit=%v: the group has the offset %q, want %q", commit, got, offset)
					}
				}
			})
		})
	}
}
