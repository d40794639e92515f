//go:build system

package mirror

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/compat/broker"
	"blumfeld/compat/kafka"
	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

// secured are three Kafkas and three joined Blumfelds, with the same users and certificates. Their listeners have SASL_SSL:
//
//	DIRECT   for the mirror and the administrator
//	KEPT     both clusters advertise the same gates
//	GONE     only Kafka's, behind gates that close for ever; the gate `name` is its bootstrap address
type secured struct {
	*site
	source, here cluster
	kafkas       []kafka.Node
	properties   [][]string // of each Kafka
	blumfelds    *process.Nodes
	kept, gone   []*gate
	name         *gate
	keptHere     []string // where Blumfeld's KEPT listens
}

func (s *site) commonProperties(listeners ...string) []string {
	ms := fmt.Sprint(timeout.Milliseconds())
	all := []string{
		"listener.security.protocol.map=DIRECT:SASL_SSL,KEPT:SASL_SSL,GONE:SASL_SSL,NODES:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + s.path("node.pem"), "ssl.truststore.type=PEM", "ssl.truststore.location=" + s.path("ca.pem"),
		"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3", "group.initial.rebalance.delay.ms=0",
		"log.cleaner.backoff.ms=2000", "transaction.abort.timed.out.transaction.cleanup.interval.ms=1000",
		"group.streams.min.session.timeout.ms=" + ms, "group.streams.session.timeout.ms=" + ms,
	}
	for _, l := range listeners {
		all = append(all, "listener.name."+l+".scram-sha-512.sasl.jaas.config="+scramModule+";", "listener.name."+l+".plain.sasl.jaas.config="+plainModule+
			` username="admin" password="admin-secret" user_admin="admin-secret" user_app="app-secret" user_guest="guest-secret";`)
	}
	return all
}

func startSecured(t *testing.T) *secured {
	s := &secured{site: newSite(t)}
	s.startKafkas(t)
	options := must(process.Joined(os.Getenv("BLUMFELD"), s.path("blumfeld"), 3))(t)
	for i, o := range options {
		s.keptHere = append(s.keptHere, freeAddr(t))
		listeners := "listeners=DIRECT://" + o.Addr() + ",KEPT://"
		options[i].TLS, options[i].Args = s.trust, process.Overrides(append(s.commonProperties("direct", "kept"),
			listeners+s.keptHere[i], "advertised."+listeners+s.kept[i].addr,
			"inter.broker.listener.name=DIRECT", "sasl.mechanism.inter.broker.protocol=PLAIN", "super.users=User:admin")...)
	}
	s.blumfelds = s.form(t, options...)
	s.here = entry{s.site, s.blumfelds.Addrs(), "admin"}.connect(t)
	return s
}

func (s *secured) startKafkas(t *testing.T) {
	var ports []int
	for range 3 {
		ports = append(ports, must(broker.KafkaPort())(t))
	}
	direct := entry{site: s.site, user: "admin"}
	for i, port := range ports {
		addr, kept, gone := process.Options{Port: port}.Addr(), freeAddr(t), freeAddr(t)
		direct.addrs, s.kept, s.gone = append(direct.addrs, addr), append(s.kept, newGate(t, kept)), append(s.gone, newGate(t, gone))
		listeners := fmt.Sprintf("listeners=DIRECT://%s,NODES://%s,CONTROLLER://127.0.0.1:%d", addr, freeAddr(t), port+1000)
		s.kafkas = append(s.kafkas, kafka.Node{Port: port, State: s.dir, Cluster: ports})
		s.properties = append(s.properties, append(s.commonProperties("direct", "kept", "gone"),
			listeners+",KEPT://"+kept+",GONE://"+gone, "advertised."+listeners+",KEPT://"+s.kept[i].addr+",GONE://"+s.gone[i].addr,
			"inter.broker.listener.name=NODES", "super.users=User:admin;User:ANONYMOUS", "default.replication.factor=3", "min.insync.replicas=2",
			"log.retention.hours=1000", "log.cleaner.dedupe.buffer.size=4000000", "num.network.threads=1", "auto.leader.rebalance.enable=false",
			"controller.quorum.fetch.timeout.ms=5000", "controller.quorum.election.timeout.ms=3000", "initial.broker.registration.timeout.ms=120000"))
	}
	s.name = newGate(t, s.gone[0].addr)
	errs := make([]error, len(ports))
	var starting sync.WaitGroup
	for i, k := range s.kafkas {
		t.Cleanup(func() { check(t, k.Kill(context.Background())) })
		starting.Go(func() { errs[i] = k.Start(t.Context(), s.properties[i]...) })
	}
	starting.Wait()
	check(t, errors.Join(errs...))
	s.source = direct.connect(t)
}

func (s *secured) through(gates ...*gate) entry {
	e := entry{site: s.site, user: "app"}
	for _, g := range gates {
		e.addrs = append(e.addrs, g.addr)
	}
	return e
}

// grant creates ACLs at the source, and waits until each of its brokers has them.
func (s *secured) grant(t *testing.T, builders ...*kadm.ACLBuilder) {
	count := 0
	for _, b := range builders {
		for _, result := range must(s.source.admin.CreateACLs(t.Context(), b))(t) {
			check(t, result.Err)
			count++
		}
	}
	for id := 1; id <= 3; id++ {
		wait.True(t, func() bool { return len(s.source.acls(t, id, nil)) == count })
	}
}

// acls returns the ACLs that a broker has for a principal, or for all.
func (c cluster) acls(t *testing.T, broker int, principal *string) (all []string) {
	request := &kmsg.DescribeACLsRequest{ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Principal: principal, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny}
	response := must(c.client.Broker(broker).RetriableRequest(t.Context(), request))(t).(*kmsg.DescribeACLsResponse)
	check(t, kerr.ErrorForCode(response.ErrorCode))
	for _, r := range response.Resources {
		for _, acl := range r.ACLs {
			all = append(all, fmt.Sprintln(r.ResourceType, r.ResourcePatternType, r.ResourceName, acl.Principal, acl.Host, acl.Operation, acl.PermissionType))
		}
	}
	slices.Sort(all)
	return all
}

// logRequests makes a Kafka write each request to its log.
func (s *secured) logRequests(t *testing.T, id int) {
	request := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: strconv.Itoa(id),
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "kafka.request.logger", Value: new("DEBUG")}},
	}}}
	check(t, kerr.ErrorForCode(must(request.RequestWith(t.Context(), s.source.client))(t).Resources[0].ErrorCode))
}
