package leader

import (
	"sync/atomic"

	"blumfeld/broker/share"
)

// Counters count the work of a Leader since its start.
type Counters struct {
	// Acknowledged has the number of records for each type of acknowledgement. It counts only acknowledgements that are saved.
	Acknowledged [share.Renew + 1]atomic.Int64
	// Buried is the number of records whose dead letters were written. Lost is the number of records whose dead letters could not be written.
	Buried, Lost atomic.Int64
	// DeletedRecords is the number of unfinished offsets that retention or DeleteRecords has removed from queues.
	DeletedRecords atomic.Int64
	// InvalidTimes is the number of records whose due time a queue has ignored.
	InvalidTimes atomic.Int64
}

// tally has the number of acknowledged records for each type of acknowledgement.
type tally [share.Renew + 1]int64

func (n *tally) add(acks []share.Acknowledgement) {
	for _, a := range acks {
		if len(a.Types) == 1 {
			n[a.Types[0]] += a.Last - a.First + 1
			continue
		}
		for _, kind := range a.Types {
			n[kind]++
		}
	}
}

func (c *Counters) countAcknowledged(n *tally) {
	for kind := range n {
		c.Acknowledged[kind].Add(n[kind])
	}
}
