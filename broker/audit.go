package broker

import (
	"fmt"
	"path/filepath"

	"blumfeld/broker/config"
	"blumfeld/broker/internal/selfcheck"
	"blumfeld/broker/settings"
	"blumfeld/internal/audit"
)

// openAuditLog sets n.auditLog, unless the audit log is disabled.
func (n *node) openAuditLog() error {
	if !config.AuditEnable.Of(n.Values) {
		return nil
	}
	dir := config.AuditDir.Of(n.Values)
	if dir == "" {
		dir = filepath.Join(n.Values.MetadataDir(), "audit")
	} else if err := n.FS.MkdirAll(dir); err != nil { // report a wrong path now rather than at the first event
		return fmt.Errorf("%s: %w", config.AuditDir.Name(), err)
	}

	n.auditLog = audit.Open(audit.Options{
		FS:     n.FS,
		Dir:    dir,
		Bytes:  config.AuditRetentionBytes.Of(n.Values),
		NodeID: settings.NodeID(n.Values),
		Now:    n.Now,
		Logger: n.Logger,
	})
	n.parts.push(n.auditLog.Close)
	return nil
}

// reportAuditLog adds the audit log to the health report.
func (n *node) reportAuditLog() {
	n.selfCheck.Checks = append(n.selfCheck.Checks, selfcheck.AuditLog(settings.NodeID(n.Values), n.auditLog.Failure))
}
