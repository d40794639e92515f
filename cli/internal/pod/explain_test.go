package pod

import (
	"archive/tar"
	"io/fs"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"blumfeld/broker"
	"blumfeld/broker/config"
	"blumfeld/broker/join"
	"blumfeld/cli/container"
	"blumfeld/integration/memnet"
)

// explain matches the messages of other packages, so these tests get their errors from those packages.

func expectAdvice(t *testing.T, err error, want, unwanted string) {
	t.Helper()
	if err == nil {
		t.Fatal("there is no error to explain")
	}
	got := testSettings().explain(err).Error()
	if !strings.Contains(got, want) || strings.Contains(got, unwanted) {
		t.Errorf("got %q; want %q and not %q", got, want, unwanted)
	}
}

func TestExplainForeignFiles(t *testing.T) {
	for _, owner := range []int{0, 1000} {
		for _, mounts := range []string{"", "1 1 0:1 / /data rw - ext4 /dev/a rw\n"} {
			m := container.Machine{User: 2000, Writable: func(string) bool { return false }, Root: fstest.MapFS{
				"data/node.key":       {Sys: &tar.Header{Uid: owner}},
				"proc/self/mountinfo": {Data: []byte(mounts)},
			}}
			denied := &fs.PathError{Op: "open", Path: "/data/node.key", Err: syscall.EACCES}
			expectAdvice(t, m.Explain(denied, config.Properties{"log.dirs": "/data"}), "fsGroup", "--user")
		}
	}
}

func TestExplainMissingCluster(t *testing.T) {
	const service, pod0 = "kafka.shop.svc", "kafka-0.kafka-pods.shop.svc"
	enter := func(firstHost string) (err error) {
		values, _, err := config.Parse(config.Properties{
			"log.dirs": t.TempDir(), "listeners": "PLAINTEXT://10.0.0.4:9092",
			"initial.broker.registration.timeout.ms": "1000",
		})
		if err != nil {
			t.Fatal(err)
		}
		synctest.Test(t, func(t *testing.T) {
			network := memnet.New()
			network.Host("10.0.0.1")
			network.Name(firstHost, "10.0.0.1")
			err = broker.Enter(t.Context(), broker.Config{
				Values: values, Network: network.Host("10.0.0.4"), Now: time.Now, Logger: slog.New(slog.DiscardHandler),
				Join: broker.JoinOptions{
					Addresses: []string{firstHost + ":9092"},
					Shared:    true,
					Token:     func() (join.Token, error) { return join.ParseSecret([]byte(strings.Repeat("x", 32))) },
				},
			})
		})
		return err
	}
	expectAdvice(t, enter(service), "newCluster is false", "bootstraps")
	expectAdvice(t, enter(pod0), "the node that advertises "+pod0, "newCluster")
}
