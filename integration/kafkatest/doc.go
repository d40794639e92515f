// Package kafkatest provides a real, in-process Blumfeld broker for Go tests. It requires no container or external
// binary:
//
//	func TestOrders(t *testing.T) {
//		b := kafkatest.Start(t, kafkatest.Topic("orders", 6))
//		client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
//		…
//	}
//
// Each broker has its own port and data directory, so tests can run in parallel. The broker shuts down when the test
// completes. If the test fails, the broker log is included in the test output.
//
// [Init] creates the topics, seed records and schemas of a cluster file.
//
// [Broker.Fault] adds a fault injection rule, and [Broker.Inject] injects error codes, delays and disconnects for a
// single API. [Broker.Reset] clears a shared broker between tests. [Secure], [User] and [Allow] enable TLS,
// authentication and ACLs.
//
// The package owns the broker's lifecycle and does not contain broker logic: like the CLI, it only configures package
// broker. Records are stored in t.TempDir(). Metadata is kept in memory, because it need not outlive the broker, so
// importing this package does not pull in etcd.
//
// # Publishing
//
// The module path cannot be fetched with `go get`, so users need a local clone; see docs/guides/testing.md. To publish
// the module, change its path to the repository URL and tag that commit with a version:
//
//	new=example.com/owner/blumfeld
//	go mod edit -module=$new
//	git grep -lz blumfeld/ '*.go' integration/dist/compile compat/testing/run docs/guides/testing.md |
//		xargs -0 perl -pi -e "s{(\"|-X )blumfeld/(?=[\w/]*\w[\".])}{\$1$new/}g"
//	gofmt -w .
//
// The pattern deliberately skips the prefix in package join, which is sent between nodes. Also update the
// go build command in integration/process, and make compat/promises ignore the module path when comparing packages.
// After that, `go get` works, and users of a local clone must update their imports.
package kafkatest
