// Package secure owns the end-to-end tests for TLS, SASL, ACLs and quotas. They run in fake time and require the
// synctests and long build tags. The package does not depend on how the broker implements these checks.
package secure
