package selfcheck

import (
	"fmt"

	"blumfeld/internal/status"
)

// AuditLog returns the check of a broker's audit log. failure returns why events are not being written, or nil.
func AuditLog(node int32, failure func() error) func(*status.Verdict, TopicFilter) {
	return func(v *status.Verdict, _ TopicFilter) {
		err := failure()
		if err == nil {
			return
		}
		advice := fmt.Sprintf("Events are kept in memory and may be lost (%v). "+
			"Free disk space, or repair the audit log's directory.", err)
		v.Problems.Add("audit_failing", "cannot write the audit log", []string{fmt.Sprint("broker ", node)},
			advice, status.Repair(node))
	}
}
