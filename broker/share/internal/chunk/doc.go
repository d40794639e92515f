// Package chunk holds the decoded records of queues. A queue delivers a batch's records separately and out of order, so
// it decodes the batch once, caches the result, and assembles each response from the acquired records.
//
// The package owns the decoding, the cache and its memory limit. It does not depend on logs or on delivery state.
package chunk
