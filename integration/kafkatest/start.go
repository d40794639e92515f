package kafkatest

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker"
	"blumfeld/broker/config"
	"blumfeld/cli/secure"
	"blumfeld/controller/store"
	"blumfeld/logstore/vfs"
)

// Broker is a running broker.
type Broker struct {
	t      testing.TB
	node   kmsg.MetadataResponseBroker // the broker, as clients see it
	faults faults
	rules  sync.Map // has each *Rule that has not ended

	site      *secure.Site      // nil unless the broker is Secure
	passwords map[string]string // by user
}

// Addr returns the bootstrap address as host:port.
func (b *Broker) Addr() string { return net.JoinHostPort(b.node.Host, strconv.Itoa(int(b.node.Port))) }

// RegistryURL returns the URL to use as schema.registry.url. With the [Secure] option it is an HTTPS URL, and clients
// need [Broker.TLS] and a user name and password.
func (b *Broker) RegistryURL() string {
	if b.site != nil {
		return "https://" + b.Addr()
	}
	return "http://" + b.Addr()
}

// Start starts a broker and waits until it is serving clients and all requested topics exist. It calls t.Fatal if
// startup fails. The broker shuts down when the test and its subtests complete. Cleanup functions registered after
// Start returns run before the shutdown.
func Start(t testing.TB, options ...Option) *Broker {
	t.Helper()
	s, err := newSettings(t, options)
	if err != nil {
		t.Fatalf("kafkatest: %v", err)
	}
	values, warnings, err := config.Parse(s.properties)
	if err != nil {
		t.Fatalf("kafkatest: %v", err)
	}
	if values.Voters() != nil || values.UnnamedControllers() != nil {
		t.Fatal("kafkatest: cluster properties are not supported: the broker always runs as a single node")
	}

	log, level := new(logBuffer), new(slog.LevelVar)
	logger := slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: level}))
	for _, w := range warnings {
		logger.Warn(w.Text, "key", w.Key)
	}
	b := &Broker{t: t}
	ready, ended := make(chan broker.Started, 1), make(chan error, 1)
	c := broker.Config{
		Values: values,
		Topics: s.topics,
		Init:   s.init,
		OpenStore: func(context.Context, string, int32, *slog.Logger) (store.Store, error) {
			return store.NewMem(), nil
		},
		Ready:    func(started broker.Started) { ready <- started },
		Logger:   logger,
		LogLevel: level,
		Now:      time.Now,
		FS:       vfs.NoSync{},
		APIs:     b.wrap,

		FaultsOnLoopback: true,
	}
	if s.secure {
		if b.site, err = secure.Open(s.properties, c.FS, logger); err != nil {
			t.Fatalf("kafkatest: %v", err)
		}
		t.Cleanup(b.site.Close)
		c = b.site.Configure(c)
	}
	ctx, stop := context.WithCancel(context.Background())
	go func() { ended <- broker.Run(ctx, c) }()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Errorf("kafkatest: the broker failed: %v", err)
		}
		if t.Failed() && !s.silent {
			t.Logf("broker log:\n%s", log)
		}
	})
	select {
	case started := <-ready:
		host, port, _ := net.SplitHostPort(started.Address)
		number, _ := strconv.Atoi(port)
		b.node = kmsg.MetadataResponseBroker{NodeID: started.NodeID, Host: host, Port: int32(number)}
		if s.secure {
			if err := b.admit(ctx, s); err != nil {
				t.Fatalf("kafkatest: %v", err)
			}
			if err := b.keepUsers(); err != nil {
				t.Fatalf("kafkatest: %v", err)
			}
		}
		return b
	case err := <-ended:
		ended <- nil // the cleanup function also receives a value
		t.Fatalf("kafkatest: the broker did not start: %v", err)
		return nil
	}
}

func newSettings(t testing.TB, options []Option) (s settings, err error) {
	s = settings{properties: config.Properties{}, passwords: make(map[string]string)}
	for _, option := range options {
		if err := option(&s); err != nil {
			return s, err
		}
	}
	given := s.properties
	s.properties = config.ForTests()
	// Without fetch sessions, each Fetch request lists all its partitions. So a fault can see them, and return an error
	// for them.
	s.properties["max.incremental.fetch.session.cache.slots"] = "0"
	maps.Copy(s.properties, given)
	if _, ok := s.properties["log.dirs"]; !ok {
		s.properties["log.dirs"] = t.TempDir()
	}
	if s.secure {
		s.properties, err = secure.Complete(s.properties), secure.Check(given)
	}
	return s, err
}
