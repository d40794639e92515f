package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"blumfeld/compat/broker"
	"blumfeld/compat/kafka"
	"blumfeld/integration/process"
)

// site has the files of the realms, and three brokers that log in at each other with Kerberos.
type site struct {
	dir, binary string
	nodes       *process.Nodes
	address     string
}

const module = "com.sun.security.auth.module.Krb5LoginModule required "

func (s *site) withKeytab(principal, keytab string) string {
	return fmt.Sprintf(`%suseKeyTab=true storeKey=true keyTab="%s" principal="%s";`, module, s.keytab(keytab), principal)
}

// client returns the path of a client's properties.
func (s *site) client(name, jaas string, further ...string) string {
	return s.write(name+".properties", append([]string{"security.protocol=SASL_PLAINTEXT", "sasl.kerberos.service.name=kafka", "sasl.jaas.config=" + jaas}, further...)...)
}

// brokerProperties leave all mechanisms at Kafka's default.
func (s *site) brokerProperties(port int, controller, controllerProtocol string) []string {
	login := s.withKeytab("kafka/localhost@"+realm, "kafka")
	return []string{
		fmt.Sprintf("listeners=CLIENTS://127.0.0.1:%d,CONTROLLER://%s", port, controller), fmt.Sprint("advertised.listeners=CLIENTS://localhost:", port),
		"listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,CONTROLLER:" + controllerProtocol, "inter.broker.listener.name=CLIENTS",
		"listener.name.clients.gssapi.sasl.jaas.config=" + login, "listener.name.controller.gssapi.sasl.jaas.config=" + login,
		"sasl.kerberos.service.name=kafka", "offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0",
	}
}

func (s *site) startBrokers(ctx context.Context) (stop func(), err error) {
	stop = func() {}
	if s.binary, err = process.Build(ctx, s.dir, "-ldflags=-w"); err != nil {
		return stop, err
	}
	var nodes []process.Options
	var controllers []string
	for i := range 3 {
		var ports [2]int
		for j := range ports {
			if ports[j], err = process.FreePort(); err != nil {
				return stop, err
			}
		}
		controllers = append(controllers, process.Options{Port: ports[1]}.Addr()) // without a name, so a node must look it up
		nodes = append(nodes, process.Options{
			Binary: s.binary, Dir: s.path(fmt.Sprint("node", i)), Port: ports[0], Args: process.Overrides(s.brokerProperties(ports[0], controllers[i], "SASL_PLAINTEXT")...),
		})
	}
	s.address = fmt.Sprint("localhost:", nodes[0].Port)
	s.nodes = process.NewNodes(process.WithVoters(nodes, controllers, process.Overrides(
		"listener.name.clients.sasl.enabled.mechanisms=GSSAPI,SCRAM-SHA-256", "delegation.token.secret.key=secret", "connections.max.reauth.ms=5000",
		"default.replication.factor=3", "min.insync.replicas=2",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:kafka;User:alice;User:partner-bob;User:BATCH",
		`sasl.kerberos.principal.to.local.rules=RULE:[1:$1@$0](.*@`+partner+`)s/(.*)@.*/partner-$1/,RULE:[2:$1](batch)/U,DEFAULT`,
	)...)...)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return func() { s.nodes.Kill(s.nodes.All()...) }, s.nodes.Form(ctx)
}

// startKafka starts Apache Kafka with the same principal.
func (s *site) startKafka(ctx context.Context) (node kafka.Node, err error) {
	node.State = s.dir
	node.Port, _ = strconv.Atoi(os.Getenv("KAFKA_PORT"))
	controller := process.Options{Port: node.Port + 1}
	if node.Port == 0 {
		if node.Port, err = broker.KafkaPort(); err != nil {
			return node, err
		}
		controller.Port = node.Port + 1000
	}
	return node, node.Start(ctx, append(s.brokerProperties(node.Port, controller.Addr(), "PLAINTEXT"), "controller.quorum.bootstrap.servers="+controller.Addr())...)
}

// logs returns the check that a broker has logged a text.
func (s *site) logs(text string) func() error {
	return func() error {
		var all strings.Builder
		for _, p := range s.nodes.Processes {
			all.WriteString(p.Stderr())
		}
		return prints(text)(all.String(), nil)
	}
}
