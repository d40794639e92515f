// Package mirror owns the tests of moves from a running Apache Kafka, with real clients. The script `run` starts them.
//
// It must not know the inside of a broker: it uses the commands and Kafka's protocol.
package mirror
