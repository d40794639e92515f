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
package kafkatest
