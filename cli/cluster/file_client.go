package cluster

import (
	"cmp"
	"context"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl/scram"

	"blumfeld/broker/peer"
	"blumfeld/cli/call"
	"blumfeld/cli/internal/registryclient"
	"blumfeld/internal/clusterfile"
	"blumfeld/internal/clusterfile/plan"
	"blumfeld/internal/clusterfile/reconcile"
	"blumfeld/security/acl"
	"blumfeld/security/sasl"
)

// connectForFile returns the clients of apply and export. They connect at their first request.
func connectForFile(c *call.Call, registryURLs string) (cluster reconcile.Cluster, err error) {
	cluster.Timeout = c.Timeout
	if cluster.Kafka, err = c.Client(); err != nil {
		return cluster, err
	}
	if cluster.Registry, err = registryclient.New(c, registryURLs); err != nil {
		return cluster, err
	}
	config, err := c.Config()
	if err != nil || config.Login == nil { // a listener without SASL cannot verify passwords
		return cluster, err
	}
	cluster.Authenticate = func(ctx context.Context, user, mechanism string, password clusterfile.Secret) error {
		return authenticate(ctx, c, mechanism, scram.Auth{User: user, Pass: string(password)})
	}
	return cluster, nil
}

// authenticate performs a SCRAM login on a connection of its own, and closes it. SCRAM does not send the password.
func authenticate(ctx context.Context, c *call.Call, mechanismName string, auth scram.Auth) error {
	mechanism := auth.AsSha256Mechanism()
	if mechanismName != mechanism.Name() {
		mechanism = auth.AsSha512Mechanism()
	}
	seeds, err := c.Seeds()
	if err != nil {
		return err
	}
	for _, address := range seeds {
		var conn net.Conn
		if conn, err = c.Open(ctx, address); err != nil {
			continue
		}
		defer conn.Close()
		login, cancel := context.WithTimeout(ctx, cmp.Or(c.Timeout, call.DefaultTimeout))
		defer cancel()
		_, err = peer.LogIn(login, conn, address, mechanism)
		return err
	}
	return err
}

// callerOf returns a principal only if it does not depend on the broker's mapping rules.
func callerOf(c *call.Call) (plan.Caller, error) {
	config, err := c.Config()
	if err != nil {
		return plan.Caller{}, err
	}
	caller := plan.Caller{ClientID: cmp.Or(strings.TrimSpace(config.Properties["client.id"]), "blumfeld")}
	if config.Login == nil {
		if config.TLS == nil {
			caller.Principal = acl.Anonymous
		}
		return caller, nil
	}

	caller.Mechanism = config.Login.Mechanism
	options := config.Login.Module.Options
	usesToken := strings.EqualFold(options["tokenauth"], "true")
	usesPassword := caller.Mechanism != sasl.GSSAPI && caller.Mechanism != sasl.OAuthBearer
	if usesPassword && !usesToken {
		caller.Principal = "User:" + options["username"]
	}
	return caller, nil
}
