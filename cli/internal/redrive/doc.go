// Package redrive finds the dead letters of a share group (KIP-1191), and produces their records to the source
// partitions again. It owns the decision whether a record is safe to resend, and does not depend on flags, output or
// broker internals. It uses only the Kafka protocol.
//
// [Client.Scan] reads the dead letter topic, [Client.Inspect] compares the letters with the source logs, and
// [Client.Send] produces the records. Only metadata and hashes are held between these steps, so memory does not depend
// on the size of the records.
//
// A dead letter is untrusted input: anyone who may write to its topic can forge one. So a letter is followed only into
// a topic that the group consumes, and its copy of the record is an [Obstacle] that the user must accept.
//
// A resent record has the header [Header]. That header is the only state of a redrive. It is written atomically with
// the record, so a redrive that failed or was interrupted can be repeated.
package redrive
