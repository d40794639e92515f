package group

import "github.com/twmb/franz-go/pkg/kerr"

func (r *TxnCommitRequest) handle(s *core, w *waiter[CommitResponse]) {
	p, g, err := s.lookupLive(r.Group)
	switch {
	case err != nil:
	case g == nil && r.Generation >= 0:
		err = s.noGroup()
	case g != nil && g.mustStoreBefore(&r.CommitRequest) && s.waitForChanges(g, w):
		return
	case g != nil:
		err = s.admitCommit(g, &r.CommitRequest, true)
	}
	if err == nil && r.ProducerID < 0 {
		err = kerr.InvalidProducerIDMapping
	}
	if err != nil {
		s.refuseCommit(g, w, err)
		return
	}
	errs, records := s.checkOffsets(&r.CommitRequest, nil)
	s.appendTxn(p, w.with(CommitResponse{errs}), &OffsetTxn{r.ProducerID, r.Epoch, r.Guard}, records)
}

// endTxnCall ends a transaction in one partition. It is also the reply: its methods `send` and Fail send the result to the
// caller of EndTxn.
type endTxnCall struct {
	partition int32
	marker    TxnMarker
	ch        chan error
}

func (c *endTxnCall) send()          { c.ch <- nil }
func (c *endTxnCall) Fail(err error) { c.ch <- err }

func (c *endTxnCall) handle(s *core) {
	p := s.partitions[c.partition]
	switch {
	case p == nil:
		c.Fail(kerr.NotCoordinator)
	case p.offsets == nil:
		c.Fail(kerr.CoordinatorLoadInProgress)
	default:
		s.appendMarker(p, &c.marker, c)
	}
}
