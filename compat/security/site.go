package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/compat/broker"
	"blumfeld/compat/kafka"
	"blumfeld/integration/process"
)

const host = "127.0.0.1"

// The listeners of each node.
const (
	clientsListener    = "CLIENTS"    // SASL_SSL with all mechanisms; also between brokers
	mutualListener     = "MUTUAL"     // SSL with client certificates
	briefListener      = "BRIEF"      // SASL_SSL with short sessions
	unsignedListener   = "UNSIGNED"   // SASL_SSL with unsecured tokens, which are the only ones that kcat has
	noTLSListener      = "NOTLS"      // SASL_PLAINTEXT for franz-go's tests
	controllerListener = "CONTROLLER" // SSL with client certificates
)

// A node has a port for each listener.
type node map[string]int

func (n node) addr(listener string) string { return net.JoinHostPort(host, strconv.Itoa(n[listener])) }

// A site is a cluster and its keys.
type site struct {
	dir   string
	keys  keys
	nodes []node

	admin *kgo.Client    // nil before the start
	stops []func() error // end the nodes that run
}

func newSite(dir, brokers string) (*site, error) {
	count, err := strconv.Atoi(cmp.Or(brokers, "1"))
	if err != nil || count < 1 {
		return nil, fmt.Errorf("BROKERS=%s is not a number of brokers", brokers)
	}
	s := &site{dir: dir, keys: keys(dir)}
	for range count {
		port, err := broker.KafkaPort()
		if err != nil {
			return nil, err
		}
		n := node{noTLSListener: port, controllerListener: port + 1000} // the script that starts Kafka expects this distance
		for _, listener := range []string{clientsListener, mutualListener, briefListener, unsignedListener} {
			if n[listener], err = process.FreePort(); err != nil {
				return nil, err
			}
		}
		s.nodes = append(s.nodes, n)
	}
	return s, nil
}

// properties returns the configuration of a node, which is the same for Blumfeld and for Apache Kafka.
func (s *site) properties(n node) []string {
	var listeners []string
	for _, l := range []string{clientsListener, mutualListener, briefListener, unsignedListener, noTLSListener, controllerListener} {
		listeners = append(listeners, l+"://"+n.addr(l))
	}
	const unsecured = oauthModule + ` required unsecuredLoginStringClaim_sub="nobody";`
	return []string{
		"listeners=" + strings.Join(listeners, ","),
		"listener.security.protocol.map=CLIENTS:SASL_SSL,MUTUAL:SSL,BRIEF:SASL_SSL,UNSIGNED:SASL_SSL,NOTLS:SASL_PLAINTEXT,CONTROLLER:SSL",
		"controller.listener.names=CONTROLLER",
		"inter.broker.listener.name=CLIENTS",
		"sasl.mechanism.inter.broker.protocol=PLAIN",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:node;User:admin",
		"delegation.token.secret.key=token-secret",
		"group.initial.rebalance.delay.ms=0",
		"offsets.topic.num.partitions=3",

		"ssl.keystore.type=PKCS12",
		"ssl.keystore.location=" + s.keys.path("node.p12"),
		"ssl.keystore.password=" + storePassword,
		"ssl.truststore.type=PKCS12",
		"ssl.truststore.location=" + s.keys.path("trust.p12"),
		"ssl.truststore.password=" + storePassword,
		"ssl.principal.mapping.rules=RULE:^CN=([^,]*),OU=Tests,.*$/$1/,DEFAULT",
		"listener.name.controller.ssl.client.auth=required",

		"listener.name.mutual.ssl.client.auth=required",
		"listener.name.mutual.ssl.keystore.type=JKS",
		"listener.name.mutual.ssl.keystore.location=" + s.keys.path("node.jks"),
		"listener.name.mutual.ssl.truststore.type=JKS",
		"listener.name.mutual.ssl.truststore.location=" + s.keys.path("trust.jks"),

		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
		"listener.name.clients.plain.sasl.jaas.config=" + plainModule + ` required username="node" password="node-secret" user_node="node-secret"` +
			` user_admin="admin-secret" user_alice="alice-secret" user_bob="bob-secret" user_dave="dave-secret";`,
		"listener.name.clients.scram-sha-256.sasl.jaas.config=" + scramModule + " required;",
		"listener.name.clients.scram-sha-512.sasl.jaas.config=" + scramModule + " required;",
		"listener.name.clients.oauthbearer.sasl.jaas.config=" + oauthModule + " required;",
		"listener.name.clients.oauthbearer.sasl.server.callback.handler.class=" + oauthPackage + "OAuthBearerValidatorCallbackHandler",
		"listener.name.clients.sasl.oauthbearer.jwks.endpoint.url=" + s.keys.url("jwks.json"),
		"listener.name.clients.sasl.oauthbearer.expected.issuer=" + issuer,
		"listener.name.clients.sasl.oauthbearer.expected.audience=" + audience,

		"listener.name.brief.sasl.enabled.mechanisms=SCRAM-SHA-512",
		"listener.name.brief.scram-sha-512.sasl.jaas.config=" + scramModule + " required;",
		"listener.name.brief.scram-sha-512.connections.max.reauth.ms=2000",

		"listener.name.unsigned.sasl.enabled.mechanisms=OAUTHBEARER",
		"listener.name.unsigned.oauthbearer.sasl.jaas.config=" + unsecured,

		"listener.name.notls.sasl.enabled.mechanisms=SCRAM-SHA-256,OAUTHBEARER",
		"listener.name.notls.scram-sha-256.sasl.jaas.config=" + scramModule + " required;",
		"listener.name.notls.oauthbearer.sasl.jaas.config=" + unsecured,
	}
}

// start returns when all brokers are ready for the cases. Call stop even after an error.
func (s *site) start(ctx context.Context, cases []testCase) error {
	var binary string
	apache := os.Getenv("BROKER") == "kafka"
	err := atOnce(s.keys.makeTokens, func() error { return s.keys.makeStores(ctx) }, func() (err error) {
		if !apache {
			binary, err = process.Build(ctx, s.dir, "-ldflags=-w")
		}
		return err
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, limit) // only now: a compiler cannot hang, but it can be slow
	defer cancel()
	if apache {
		err = s.startKafka(ctx)
	} else {
		err = s.startBlumfeld(ctx, binary)
	}
	if err != nil {
		return err
	}
	if s.admin, err = s.connect(s.nodes[0], password(plain, "admin")); err != nil {
		return err
	}
	return s.prepare(ctx, cases)
}

func (s *site) startBlumfeld(ctx context.Context, binary string) error {
	var options []process.Options
	var controllers []string
	for i, n := range s.nodes {
		dir := filepath.Join(s.dir, strconv.Itoa(i+1))
		options = append(options, process.Options{Binary: binary, Dir: dir, Port: n[noTLSListener], Args: process.Overrides(s.properties(n)...)})
		controllers = append(controllers, n.addr(controllerListener))
	}
	nodes := process.NewNodes(process.WithVoters(options, controllers)...)
	s.stops = append(s.stops, func() error { return nodes.Stop(nodes.All()...) })
	return nodes.Form(ctx)
}

func (s *site) startKafka(ctx context.Context) error {
	if err := os.Setenv("KAFKA_OPTS", "-XX:TieredStopAtLevel=1 "+s.keys.allowedURLs()); err != nil {
		return err
	}
	var ports []int
	if len(s.nodes) > 1 {
		for _, n := range s.nodes {
			ports = append(ports, n[noTLSListener])
		}
	}
	var starts []func() error
	for _, n := range s.nodes {
		k := kafka.Node{Port: n[noTLSListener], State: s.dir, Cluster: ports}
		starts = append(starts, func() error { return k.Start(ctx, s.properties(n)...) })
		s.stops = append(s.stops, func() error { return k.Kill(context.WithoutCancel(ctx)) })
	}
	return atOnce(starts...)
}

func (s *site) stop() error {
	if s.admin != nil {
		s.admin.Close()
	}
	return atOnce(s.stops...)
}
