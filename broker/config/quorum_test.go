package config

import (
	"fmt"
	"strings"
	"testing"
)

// TestVoters checks the list of voters. It also checks that a node refuses to start if its cluster settings are wrong or not
// supported. If the nodes ignored such settings, each node would start a cluster of its own.
func TestVoters(t *testing.T) {
	const three = "controller.quorum.voters=1@a:9093,2@[::1]:9093,3@c:9093;"
	const both = "listeners=PLAINTEXT://:9092,CONTROLLER://:9093;"
	for _, tc := range []struct{ properties, want string }{
		{"", "[]"},
		{"controller.quorum.voters=1@localhost:9093", "[]"},
		{"controller.quorum.bootstrap.servers=localhost:9093", "[]"},
		{three + both, "[{1 a 9093} {2 ::1 9093} {3 c 9093}]"},
		{three + both + "node.id=3", "[{1 a 9093} {2 ::1 9093} {3 c 9093}]"},
		{three + "listeners=PLAINTEXT://:9092,C://:9093;controller.listener.names=C", "[{1 a 9093} {2 ::1 9093} {3 c 9093}]"},

		{three + "process.roles=broker;node.id=4", "[{1 a 9093} {2 ::1 9093} {3 c 9093}]"},
		{"controller.quorum.voters=1@a:9093;process.roles=broker;node.id=2", "[{1 a 9093}]"},
		{three + "process.roles=controller;listeners=CONTROLLER://:9093", "[{1 a 9093} {2 ::1 9093} {3 c 9093}]"},
		{"controller.quorum.voters=1@a:9093;process.roles=controller;listeners=CONTROLLER://:9093", "[{1 a 9093}]"},

		// Errors. If Kafka has the same error, the message is Kafka's message.
		{"process.roles=broker", "!If using process.roles, either controller.quorum.bootstrap.servers must contain the set of bootstrap controllers or controller.quorum.voters must contain a parseable set of controllers."},
		{three + "process.roles=broker", "!If process.roles contains just the 'broker' role, the node id 1 must not be included in the set of voters controller.quorum.voters=Set(1, 2, 3)"},
		{three + "process.roles=broker;node.id=4;listeners=PLAINTEXT://a:9092,CONTROLLER://a:9093", "!controller.listener.names must not contain a value appearing in the 'listeners' configuration when running KRaft with just the broker role"},
		{"controller.quorum.voters=2@localhost:9093", "!If process.roles contains the 'controller' role, the node id 1 must be included in the set of voters controller.quorum.voters=Set(2)"},
		{three + both + "node.id=4", "!If process.roles contains the 'controller' role, the node id 4 must be included in the set of voters controller.quorum.voters=Set(1, 2, 3)"},
		{three + both + "process.roles=controller", "!The listeners config must only contain KRaft controller listeners from controller.listener.names when process.roles=controller"},
		{three + "process.roles=controller", "!The listeners config must only contain KRaft controller listeners from controller.listener.names when process.roles=controller"},
		{three, "!controller.listener.names must contain at least one value appearing in the 'listeners' configuration when running the KRaft controller role"},

		{"controller.quorum.bootstrap.servers=a:1;process.roles=broker", "[]"},
		{three + "process.roles=broker;node.id=4;listeners=PLAINTEXT://:9092", "!listener PLAINTEXT needs a host that clients and other brokers can reach: set it in advertised.listeners"},
		{both + "controller.quorum.voters=1@a:1,1@b:2", "!controller.quorum.voters lists node 1 twice"},
		{both + "controller.quorum.voters=1@a:1,2@b:0", "!controller.quorum.voters: the port of node 2 is not between 1 and 65535"},
		{both + "controller.quorum.voters=1@a:1,2@0.0.0.0:1", `!controller.quorum.voters: node 2 needs an address that the other nodes can reach, not "0.0.0.0"`},
		{"controller.quorum.bootstrap.servers=a:1,b:1", "!controller.listener.names must contain at least one value appearing in the 'listeners' configuration when running the KRaft controller role"},
		{both + "controller.quorum.bootstrap.servers=a:1,b:1", "[]"}, // the node asks the controllers for their ids
		{three + "listeners=PLAINTEXT://:9092,CONTROLLER://:0", "!listener CONTROLLER: port 0 is not between 1 and 65535"},
		{three + "listeners=PLAINTEXT://:9092,A://:1,B://:2;controller.listener.names=A,B", "[{1 a 9093} {2 ::1 9093} {3 c 9093}]"},
		{three + "listeners=PLAINTEXT://:9092,A://:1,B://:0;controller.listener.names=A,B", "!listener B: port 0 is not between 1 and 65535"},

		// The files that Kafka ships also advertise the listener for controllers.
		{three + both + "advertised.listeners=PLAINTEXT://a:9092,CONTROLLER://a:9093", "[{1 a 9093} {2 ::1 9093} {3 c 9093}]"},
		{"controller.quorum.bootstrap.servers=localhost:9093;process.roles=controller;listeners=CONTROLLER://:9093;advertised.listeners=CONTROLLER://localhost:9093", "[]"},
	} {
		v, _, err := Parse(settings(tc.properties))
		got := fmt.Sprint(v.Voters())
		if err != nil {
			got = "!" + err.Error()
		}
		if got != tc.want {
			t.Errorf("%s:\n  %s\nwant\n  %s", tc.properties, got, tc.want)
		}
	}
}

func TestClusterDefaults(t *testing.T) {
	v := parse(t, settings("controller.quorum.voters=1@a:9093,2@b:9093,3@c:9093;listeners=PLAINTEXT://:9092,CONTROLLER://:9093"))
	for key, want := range map[string]int{
		"offsets.topic.replication.factor": 3, "transaction.state.log.replication.factor": 3, "transaction.state.log.min.isr": 2,
		"broker.session.timeout.ms": 1500, "broker.heartbeat.interval.ms": 200,
	} {
		if got := v.Int(key); got != want {
			t.Errorf("%s is %d in a cluster, want %d", key, got, want)
		}
	}
	ls, err := v.Listeners()
	if err != nil {
		t.Fatal(err)
	}
	// The other nodes send the advertised address to clients, so it must have a host.
	if got := strings.Trim(fmt.Sprint(ls.Advertised), "[]"); got != "PLAINTEXT://a:9092" {
		t.Errorf("the node advertises %s, want its host in controller.quorum.voters", got)
	}
}
