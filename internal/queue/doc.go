// Package queue decides when a share group with queue settings may deliver a record: after its retry backoff, at its
// due time, and after the earlier records with its key. It owns these decisions and their status, and does not depend
// on logs, clocks or goroutines. An [Index] applies them to a share partition of package broker/share.
package queue
