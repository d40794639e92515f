//go:build helm && linux

package kubernetes

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// dial connects as a pod would, through the cluster's DNS server. The timeout is franz-go's default.
func dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	if net.ParseIP(host) == nil { // like a pod's search list
		host = strings.TrimSuffix(strings.TrimSuffix(host, ".cluster.local"), ".svc") + ".svc.cluster.local."
	}
	resolver := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, nodeIP+":53")
	}}
	dialer := net.Dialer{Timeout: 10 * time.Second, Resolver: resolver}
	return dialer.DialContext(ctx, network, net.JoinHostPort(host, port))
}

// dialTLS returns a dial function that verifies the host name.
func dialTLS(config *tls.Config) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		config := config.Clone()
		config.ServerName, _, _ = net.SplitHostPort(address) // dial has checked it
		return tls.Client(conn, config), nil
	}
}

// newClient returns a Kafka client with franz-go's default timeouts and backoffs.
func (r *release) newClient(options ...kgo.Opt) *kgo.Client {
	r.t.Helper()
	base := []kgo.Opt{kgo.SeedBrokers(r.service() + ":9092"), kgo.Dialer(dial)}
	client, err := kgo.NewClient(slices.Concat(base, r.login, options)...)
	check(r.t, err)
	r.t.Cleanup(client.Close)
	return client
}

// awaitReplicas waits until each partition of a topic has three replicas, all in sync.
func (r *release) awaitReplicas(topic string, partitions int) {
	r.t.Helper()
	admin := kadm.NewClient(r.newClient())
	defer admin.Close()
	eventually(r.t, func() error {
		topics, err := admin.ListTopics(r.t.Context(), topic)
		if err != nil {
			return err
		}
		if n := len(topics[topic].Partitions); n != partitions {
			return fmt.Errorf("%s has %d partitions, want %d", topic, n, partitions)
		}
		for _, p := range topics[topic].Partitions {
			if len(p.Replicas) != 3 || len(p.ISR) != 3 {
				return fmt.Errorf("a partition is %+v", p)
			}
		}
		return nil
	})
}

// fetch returns the body of a page, or an error with its status.
func fetch(config *tls.Config, url string) (string, error) {
	transport := &http.Transport{DialContext: dial, TLSClientConfig: config, DisableKeepAlives: true}
	response, err := (&http.Client{Transport: transport, Timeout: time.Minute}).Get(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", response.Status, body)
	}
	return string(body), err
}

// checkMetrics checks that a host serves the metrics, and only to a client that authenticates.
func (r *release) checkMetrics(config *tls.Config, host, user, password string) {
	r.t.Helper()
	page := url.URL{Scheme: "http", Host: host + ":9092", Path: "/metrics"}
	if config != nil {
		page.Scheme = "https"
	}
	if _, err := fetch(config, page.String()); err == nil || !strings.HasPrefix(err.Error(), "401") {
		r.t.Errorf("the metrics of %s without authentication: %v", host, err)
	}
	page.User = url.UserPassword(user, password)
	if body, err := fetch(config, page.String()); err != nil || !strings.Contains(body, "blumfeld_") {
		r.t.Errorf("the metrics of %s: %v\n%s", host, err, body)
	}
}
