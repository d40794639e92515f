package txn

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// spareIDCount is the number of producer ids that the Coordinator reserves. Close loses the ids that were not used.
const spareIDCount = 8

// producerID returns one of the reserved producer ids.
func (s *core) producerID() (id int64, ok bool) {
	if s.spareIDs = slices.DeleteFunc(s.spareIDs, s.ambiguous); len(s.spareIDs) == 0 {
		return 0, false
	}
	id = s.spareIDs[0]
	s.spareIDs = s.spareIDs[1:]
	return id, true
}

func (s *core) ambiguous(id int64) bool { return s.opts.Ambiguous != nil && s.opts.Ambiguous(id) }

// waitForID keeps a call until there is a producer id.
func (s *core) waitForID(c call) { s.waitingForID = append(s.waitingForID, c) }

// fetchIDs reserves producer ids in the background. Before the first success, and after a failure, it does so only if a call waits.
func (s *core) fetchIDs() {
	n := len(s.waitingForID) + spareIDCount - len(s.spareIDs)
	if s.fetchingIDs || n <= spareIDCount/2 || s.fetchOnDemand && len(s.waitingForID) == 0 {
		return
	}
	s.fetchingIDs = true
	s.spawn(func() {
		c := &idsCall{}
		for len(c.ids) < n && c.err == nil {
			var id int64
			if id, c.err = s.opts.NextProducerID(s.ctx); c.err == nil {
				c.ids = append(c.ids, id)
			}
		}
		s.Send(c)
	})
}

// idsCall has the reserved producer ids.
type idsCall struct {
	ids []int64
	err error
}

func (c *idsCall) Fail(error) {}
func (c *idsCall) handle(s *core) {
	s.fetchingIDs, s.fetchOnDemand = false, c.err != nil
	s.spareIDs = append(s.spareIDs, c.ids...)
	waiting := s.waitingForID
	s.waitingForID = nil
	if c.err != nil {
		s.opts.Logger.Warn("cannot reserve producer ids", "err", c.err)
	}
	for i, p := range waiting {
		if len(s.spareIDs) == 0 && c.err != nil {
			// Kafka also returns COORDINATOR_LOAD_IN_PROGRESS while it has no producer ids. Clients then try again.
			for _, p := range waiting[i:] {
				p.Fail(kerr.CoordinatorLoadInProgress)
			}
			return
		}
		p.handle(s)
	}
}

func (s *core) failWaitingForID(err error) {
	for _, p := range s.waitingForID {
		p.Fail(err)
	}
	s.waitingForID = nil
}
