// Package tier tests tiered storage against real servers: MinIO and SeaweedFS as stores, and Apache Kafka as the specification. The tests have
// the build tag `system`, and the script `run` starts them.
//
// The package owns the start of these stores. It must not know the packages of the broker, apart from its client for S3.
package tier
