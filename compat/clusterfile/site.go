package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"blumfeld/compat/broker"
	"blumfeld/compat/kafka"
	"blumfeld/integration/process"
)

const (
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule"
	scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule"
)

// site has the two brokers.
type site struct {
	dir, binary     string
	kafka, blumfeld server
	stops           []func() error
}

// server is a broker, as its super user sees it.
type server struct {
	addr   string
	config string // for --command-config
	client *kgo.Client
}

// start returns when both brokers are ready. Call stop even after an error.
func (s *site) start(ctx context.Context) (err error) {
	if s.binary, err = process.Build(ctx, s.dir, "-ldflags=-w"); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err := s.startKafka(ctx); err != nil {
		return err
	}
	return s.startBlumfeld(ctx)
}

func (s *site) startKafka(ctx context.Context) error {
	port, err := broker.KafkaPort()
	if err != nil {
		return err
	}
	s.kafka.addr = fmt.Sprint("127.0.0.1:", port)
	node := kafka.Node{Port: port, State: s.dir}
	s.stops = append(s.stops, func() error { return node.Kill(context.WithoutCancel(ctx)) })
	const admin = plainModule + ` required username="admin" password="admin-secret" user_admin="admin-secret";`
	err = node.Start(ctx,
		fmt.Sprintf("listeners=CLIENTS://%s,CONTROLLER://127.0.0.1:%d", s.kafka.addr, port+1000),
		"advertised.listeners=CLIENTS://"+s.kafka.addr,
		"listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
		"inter.broker.listener.name=CLIENTS",
		"sasl.mechanism.inter.broker.protocol=PLAIN",
		"sasl.mechanism.controller.protocol=PLAIN",
		"sasl.enabled.mechanisms=PLAIN",
		"listener.name.controller.plain.sasl.jaas.config="+admin,
		"listener.name.clients.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
		"listener.name.clients.plain.sasl.jaas.config="+admin,
		"listener.name.clients.scram-sha-512.sasl.jaas.config="+scramModule+" required;",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:admin")
	if err != nil {
		return err
	}
	if s.kafka.config, err = s.kafkaLogin("PLAIN", plainModule, "admin"); err != nil {
		return err
	}
	return s.connect(&s.kafka, kgo.SASL(plain.Auth{User: "admin", Pass: "admin-secret"}.AsMechanism()))
}

// kafkaLogin writes the client properties of a user, whose password is USER-secret.
func (s *site) kafkaLogin(mechanism, module, user string) (string, error) {
	path := filepath.Join(s.dir, user+".properties")
	text := fmt.Sprintf("bootstrap.servers=%s\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=%s\n"+
		"sasl.jaas.config=%s required username=%q password=%q;\n",
		s.kafka.addr, mechanism, module, user, user+"-secret")
	return path, os.WriteFile(path, []byte(text), 0o600)
}

func (s *site) startBlumfeld(ctx context.Context) error {
	port, err := process.FreePort()
	if err != nil {
		return err
	}
	options := process.Options{Binary: s.binary, Dir: filepath.Join(s.dir, "data"), Port: port,
		Args: []string{"--secure"}}
	nodes := process.NewNodes(options)
	if nodes.Processes[0], err = process.Launch(options); err != nil {
		return err
	}
	s.stops = append(s.stops, func() error { return nodes.Stop(0) })
	if err := nodes.AwaitReady(ctx, 0); err != nil {
		return err
	}
	login, err := options.AdminLogin()
	if err != nil {
		return err
	}
	s.blumfeld = server{addr: options.Addr(), config: filepath.Join(options.Dir, "client", "client.properties")}
	return s.connect(&s.blumfeld, login...)
}

func (s *site) connect(to *server, login ...kgo.Opt) (err error) {
	if to.client, err = kgo.NewClient(append(login, kgo.SeedBrokers(to.addr))...); err != nil {
		return err
	}
	s.stops = append(s.stops, func() error {
		to.client.Close()
		return nil
	})
	return nil
}

func (s *site) stop() error {
	var errs []error
	for _, stop := range s.stops {
		errs = append(errs, stop())
	}
	return errors.Join(errs...)
}

// command is a run of the CLI, with its expected result.
type command struct {
	config string
	args   string
	input  string
	env    []string
	code   int
	want   string // a regular expression for the standard output, followed by the standard error
}

// apply returns the command that applies a file and succeeds.
func apply(config, file, flags, want string) command {
	return command{config: config, args: "cluster apply - " + flags, input: file, want: want}
}

func (c command) exits(code int) command {
	c.code = code
	return c
}

func (c command) with(variable string) command {
	c.env = append(c.env, variable)
	return c
}

// run runs commands in order, and returns the standard output of the last.
func (s *site) run(ctx context.Context, commands ...command) (string, error) {
	var stdout, stderr bytes.Buffer
	for _, c := range commands {
		stdout.Reset()
		stderr.Reset()
		cmd := exec.CommandContext(ctx, s.binary, append(strings.Fields(c.args), "--command-config", c.config)...)
		cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(c.input), &stdout, &stderr
		cmd.Env = append(os.Environ(), c.env...)
		err := cmd.Run()
		if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
			return "", err
		}
		output := stdout.String() + stderr.String()
		if code := cmd.ProcessState.ExitCode(); code != c.code || !regexp.MustCompile(c.want).MatchString(output) {
			return "", fmt.Errorf("%s: want exit code %d and %s, got %d and\n%s", c.args, c.code, c.want, code, output)
		}
	}
	return stdout.String(), nil
}
