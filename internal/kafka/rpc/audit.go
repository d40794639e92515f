package rpc

// ReadAudit asks a node for events from its audit log. The arguments are an audit.Request, and the result is an
// audit.Response.
const ReadAudit Op = "audit.read"
