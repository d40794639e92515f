package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	saslplain "github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const (
	plain, scramSHA256 = "PLAIN", "SCRAM-SHA-256"
	user, password     = "alice", "alice-secret"
)

// saslProperties require authentication on the default listener.
var saslProperties = []string{
	"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
	"inter.broker.listener.name=PLAINTEXT",
	"sasl.mechanism.inter.broker.protocol=PLAIN",
	"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
	"listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required" +
		fmt.Sprintf(" username=%q password=%q user_%s=%q;", user, password, user, password),
	"listener.name.plaintext.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
	"group.initial.rebalance.delay.ms=0",
}

// saslCases use SaslHandshake v0, after which the tokens are sent without a Kafka request header.
func saslCases(c client) (cases []testCase) {
	for _, mechanism := range c.mechanisms {
		name := "sasl-" + strings.ToLower(mechanism)
		cases = append(cases, testCase{name, c, func(s *scenario) error { return authenticate(s, mechanism) }})
	}
	return cases
}

func (s *suite) runSASL(ctx context.Context, brokers *dedicated) (err error) {
	cases := s.selected(saslCases)
	if len(cases) == 0 {
		return nil
	}
	b, err := brokers.single(ctx, saslProperties...)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.Stop()) }()
	if err := b.Start(ctx); err != nil {
		return err
	}
	login := kgo.SASL(saslplain.Auth{User: user, Pass: password}.AsMechanism())
	return s.runCases(ctx, target{b.Addr(), []kgo.Opt{login}}, cases, atOnce)
}

func credentials(mechanism, password string) []string {
	return []string{"SASL_MECHANISM=" + mechanism, "SASL_USER=" + user, "SASL_PASSWORD=" + password}
}

// authenticate exchanges records with the right password, and then fails to write with a wrong one.
func authenticate(s *scenario, mechanism string) error {
	if mechanism == scramSHA256 {
		if err := createSCRAMUser(s); err != nil {
			return err
		}
	}
	if err := exchange(s, "none", credentials(mechanism, password)...); err != nil {
		return err
	}
	before, err := s.endOffset()
	if err != nil {
		return err
	}
	producer, err := s.startProducer("none", append(credentials(mechanism, "wrong"), "MAX_BLOCK_MS=5000")...)
	if err != nil {
		return err
	}
	// The broker only closes the connection, so the clients report a timeout or a network error.
	_, err = producer.produce(numbered("unauthenticated", 1))
	if !errors.Is(err, errRejected) && !errors.Is(err, errExited) {
		return fmt.Errorf("with a wrong password: got %v, want a failure", err)
	}
	after, err := s.endOffset()
	if err != nil {
		return err
	}
	if after != before {
		return fmt.Errorf("with a wrong password, the end offset went from %d to %d", before, after)
	}
	return nil
}

// createSCRAMUser waits until the broker accepts the new credential.
func createSCRAMUser(s *scenario) error {
	credential := kadm.UpsertSCRAM{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}
	altered, err := s.admin.AlterUserSCRAMs(s.ctx, nil, []kadm.UpsertSCRAM{credential})
	if err != nil {
		return err
	}
	if err := altered.Error(); err != nil {
		return err
	}
	login := kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism())
	probe, err := target{addrs: s.target.addrs}.connect(login)
	if err != nil {
		return err
	}
	defer probe.Close()
	return s.await(func() error { return probe.Ping(s.ctx) })
}
