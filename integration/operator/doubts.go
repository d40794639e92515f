package operator

import (
	"fmt"
	"slices"
	"strings"

	"blumfeld/integration/txncheck"
)

// doubts has the numbers of the transactions that had begun before the operator destroyed something. No cluster can keep them whole.
type doubts struct {
	parts   int // may lack records, or the decision to commit
	markers int // may lack a marker; then, as in Kafka, they end like the next transaction of their producer
}

// judge returns the first anomaly that no doubt explains.
func (d doubts) judge(h *txncheck.History) error {
	for _, a := range txncheck.Check(h) {
		var txn int
		_, err := fmt.Sscanf(a.Text, "transaction %d", &txn)
		switch {
		case err == nil && txn < d.parts && (a.Kind == txncheck.Torn || a.Kind == txncheck.LostWrite):
		case err == nil && txn < d.markers && a.Kind == txncheck.AbortedRead && lacksMarker(h, txn):
		case d.cutInBucket(h, a):
		default:
			return fmt.Errorf("law (c): %v", a)
		}
	}
	return nil
}

// cutInBucket explains a record whose marker was not uploaded with it. The bucket has the decision, so readers must still see the right outcome.
func (d doubts) cutInBucket(h *txncheck.History, a txncheck.Anomaly) bool {
	var txn int
	_, rest, _ := strings.Cut(a.Text, " of transaction ")
	if _, err := fmt.Sscan(rest, &txn); err != nil || txn < 0 || txn >= d.markers || !lacksMarker(h, txn) {
		return false
	}
	switch a.Kind {
	case txncheck.IntermediateRead, txncheck.AbortedRead:
		return h.Txns[txn].Outcome != txncheck.Aborted
	case txncheck.Skipped:
		return h.Txns[txn].Outcome != txncheck.Committed
	}
	return false
}

// lacksMarker relies on the load, whose transactions follow each other, with one record in each partition.
func lacksMarker(h *txncheck.History, txn int) bool {
	for _, log := range h.Log {
		i := slices.IndexFunc(log, func(e txncheck.Entry) bool { return e.Control == txncheck.NoControl && e.Txn == txn })
		if i < 0 || i+1 == len(log) {
			continue
		}
		// If the log has also lost the next record, the marker can be that of a later transaction.
		gap := !slices.ContainsFunc(log, func(e txncheck.Entry) bool { return e.Txn == txn+1 })
		if gap || log[i+1].Control == txncheck.NoControl {
			return true
		}
	}
	return false
}
