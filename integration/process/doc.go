// Package process owns the Blumfeld binary from a user's point of view. It builds
// the binary, starts it on a directory and a port, and waits until it responds. It
// stops or kills the process and reads its CPU time and memory. The end-to-end
// tests, the benchmarks and the compat runs use it.
//
// It is the only launcher of clusters of processes for tests. Cluster, ClusterWithControllers and Joined return the command lines, and
// Nodes runs them.
//
// It must not know why a caller starts a broker, and it must not import the broker's
// packages. It uses only the command line, the exit code, the output, the files for clients and one request
// of the Kafka protocol: ApiVersions shows whether a broker is ready. So the package
// can also wait for an Apache Kafka.
package process
