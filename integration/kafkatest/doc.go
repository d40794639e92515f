// Package kafkatest starts a real Blumfeld broker inside the process of a Go test. It needs no container and no other
// program:
//
//	func TestOrders(t *testing.T) {
//		b := kafkatest.Start(t, kafkatest.Topic("orders", 6))
//		client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
//		…
//	}
//
// The broker has a port and a directory of its own, so parallel tests do not disturb each
// other. The broker ends with the test. If the test fails, its output contains the log of the broker.
//
// [Broker.Fault] makes the broker fail, and [Broker.Reset] empties one that tests share.
// [Broker.Inject] adds faults: error codes, late responses and closed connections. [Secure], [User] and [Allow] add TLS, logins and ACLs.
//
// The package owns the life of a broker in a test. It does not know how a broker works: it configures the package broker,
// like package cli does. The records are in files, in t.TempDir(). The metadata is only in memory, because no test needs
// it after the end of the broker. So modules that use this package do not need etcd.
//
// # Publishing
//
// The module's path is no public address, so users need a clone; see docs/guides/testing.md. To publish the module, change
// its path to the address of the repository, and tag that commit with a version:
//
//	new=example.com/owner/blumfeld
//	go mod edit -module=$new
//	git grep -lz blumfeld/ '*.go' integration/dist/compile compat/testing/run docs/guides/testing.md |
//		xargs -0 perl -pi -e "s{(\"|-X )blumfeld/(?=[\w/]*\w[\".])}{\$1$new/}g"
//	gofmt -w .
//
// The pattern spares the prefix in package join, which nodes exchange. Also give the new path to the go build in
// integration/process, and let compat/promises compare packages without the module's path. Users then need only `go get`,
// and those of a clone must change their imports.
package kafkatest
