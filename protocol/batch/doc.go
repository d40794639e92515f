// Package batch implements Kafka's record batch format v2 (magic 2, KIP-98).
//
// A Batch is a byte slice with the same layout on the wire and on disk. The leader validates a produced batch, sets its
// base offset and leader epoch in place (the checksum covers neither), and writes it. Readers of a stored batch verify
// only the header and checksum. A batch is re-encoded only for compaction or to change its compression codec.
//
// The message sets that preceded it (formats v0 and v1) exist only on the wire. UpConvert and DownConverter translate
// them for old producers and consumers, and NextConverted for a mirror of an old log.
//
// Input is untrusted. It never causes a panic, and a large length field alone never causes a large allocation.
// Uncompressed records are read in place, and compressed records through a small, bounded buffer.
//
// The package owns the header and record encoding, CRC-32C, the four compression codecs, and the validation rules of
// Kafka's DefaultRecordBatch and LogValidator. It does not depend on topics, partitions, files, requests or
// configuration: callers pass settings in RecordRules.
package batch
