// Package records owns the commands produce, consume, search and cluster strays read, and the formats of their input and output. It must not
// know how a broker stores or searches records.
//
// [Producer] and [Consumer] do the work. They know no flags and no format, so package kafkatools uses them too.
package records
