// Package commands tests the CLI commands that connect to a cluster. The tests run complete command lines against
// one-node and three-node clusters in fake time, and require the synctests and long build tags. With -against HOST:PORT
// they use an external cluster instead, which is how `make compat` runs them against Apache Kafka.
//
// The package owns these black-box tests and does not depend on how commands or brokers are implemented.
package commands
