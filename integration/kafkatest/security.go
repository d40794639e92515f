package kafkatest

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"blumfeld/admin"
	"blumfeld/cli/secure"
	"blumfeld/security/sasl"
)

// Secure starts the broker as `blumfeld --secure` does. Clients must use TLS, authenticate with SCRAM-SHA-256 or
// SCRAM-SHA-512, and be authorized by an ACL. The admin user is a super user; see [Broker.Client].
func Secure() Option {
	return func(s *settings) error {
		s.secure = true
		return nil
	}
}

// User creates a SCRAM user. It implies [Secure].
func User(name, password string) Option {
	return func(s *settings) error {
		if name == "" || password == "" {
			return errors.New("user name and password must not be empty")
		}
		s.secure, s.passwords[name] = true, password
		return nil
	}
}

// Allow creates ACLs and implies [Secure]. It takes the same arguments as `blumfeld acl add`, for example
// Allow("alice", "consumer", "topic:orders", "group:billing") or Allow("bob", "read,write", "topic:bob-*").
func Allow(user, operations string, resources ...string) Option {
	return grant(admin.Grant{User: user, Operations: operations, Resources: resources})
}

// Deny is like [Allow], but creates deny ACLs.
func Deny(user, operations string, resources ...string) Option {
	return grant(admin.Grant{User: user, Operations: operations, Resources: resources, Deny: true})
}

func grant(g admin.Grant) Option {
	return func(s *settings) error {
		bindings, err := g.ACLs()
		s.secure, s.acls = true, append(s.acls, bindings...)
		return err
	}
}

// TLS returns a client TLS configuration that trusts the broker. It requires the [Secure] option.
func (b *Broker) TLS() *tls.Config { return b.secure().TLS() }

// CAFile returns the path of the PEM-encoded CA certificate that clients must trust. It requires the [Secure] option.
func (b *Broker) CAFile() string { return b.secure().CAFile() }

// Client returns franz-go options for connecting as user, which must be "admin", a name passed to [User], or a user
// of the [Init] file. It requires the [Secure] option.
func (b *Broker) Client(user string) []kgo.Opt {
	b.t.Helper()
	settings := b.TLS()
	password, ok := b.passwords[user]
	if !ok {
		b.t.Fatalf("kafkatest: unknown user %q", user)
	}
	return []kgo.Opt{kgo.SeedBrokers(b.Addr()), kgo.DialTLSConfig(settings), kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism())}
}

func (b *Broker) secure() *secure.Site {
	if b.site == nil {
		b.t.Fatal("kafkatest: TLS and users require the Secure option")
	}
	return b.site
}

// admit creates the users and the ACLs of the options, and records all passwords for Client.
func (b *Broker) admit(ctx context.Context, s settings) error {
	b.passwords = make(map[string]string)
	if s.init != nil {
		for _, u := range s.init.Users {
			b.passwords[u.Name] = string(u.Password)
		}
	}
	name, password := b.site.Admin()
	b.passwords[name] = password
	if _, ok := s.passwords[name]; ok {
		return fmt.Errorf("user %s already exists", name)
	}
	kafka, err := kgo.NewClient(b.Client(name)...)
	if err != nil {
		return err
	}
	defer kafka.Close()
	client := admin.New(kafka)
	for name, password := range s.passwords {
		b.passwords[name] = password
		if err := client.SetUser(ctx, admin.User{Name: name, Credentials: []admin.Credential{
			{Mechanism: kadm.ScramSha256, Iterations: sasl.DefaultIterations}, {Mechanism: kadm.ScramSha512, Iterations: sasl.DefaultIterations},
		}}, password, nil); err != nil {
			return fmt.Errorf("cannot create user %s: %w", name, err)
		}
	}
	if len(s.acls) == 0 {
		return nil
	}
	return client.AddACLs(ctx, s.acls)
}
