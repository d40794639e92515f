package config

// Durable makes a broker flush every write before it acknowledges it.
var Durable = unlistedKey[bool]("blumfeld.durable", "false", Rule{},
	"Whether the broker flushes every write to disk before it is acknowledged or visible, regardless of flush.messages. "+
		"Use the same value on every broker.")
