// Package registryclient connects commands to a schema registry. It owns the transport, the --registry flag and the
// exit codes of registry errors, and does not depend on individual commands.
package registryclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/cli/call"
	"blumfeld/schema/registry"
)

// AddFlag adds --registry to a command.
func AddFlag(cmd *cobra.Command, urls *string) {
	cmd.Flags().StringVar(urls, "registry", "", "comma-separated schema registry `URL` list; defaults to the brokers' built-in registry")
}

// New returns a client for the registry at urls or, if that is empty, the brokers' own. It connects at the first request.
func New(c *call.Call, urls string) (*sr.Client, error) {
	config, err := c.Config()
	if err != nil {
		return nil, err
	}
	// This transport uses no proxy. It keeps no connection, because a consumer can outlive a SASL session.
	transport := &http.Transport{DisableKeepAlives: true, ResponseHeaderTimeout: cmp.Or(c.Timeout, call.DefaultTimeout)}
	web := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	options := []sr.ClientOpt{sr.HTTPClient(web), sr.UserAgent("blumfeld")}
	var addresses []string
	if urls == "" {
		if addresses, err = c.Seeds(); err != nil {
			return nil, err
		}
		transport.DialContext = func(ctx context.Context, _, address string) (net.Conn, error) {
			conn, err := c.Enter(ctx, address)
			if err != nil {
				return nil, notEntered{err}
			}
			return conn, nil
		}
		web.Transport = bounded{&guard{Transport: transport, call: c}}
	} else { // it gets no login that is meant for the brokers
		for address := range strings.SplitSeq(urls, ",") {
			u, err := url.Parse(strings.TrimSpace(address))
			if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
				return nil, call.Errorf(call.Usage, "--registry requires a URL").Try("Use a URL such as http://localhost:8081.")
			}
			if u.Scheme == "https" {
				if transport.TLSClientConfig, err = config.HTTPS(); err != nil {
					return nil, err
				}
			}
			addresses = append(addresses, u.String())
		}
		web.Transport, transport.TLSHandshakeTimeout = bounded{transport}, transport.ResponseHeaderTimeout
		transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, transport.ResponseHeaderTimeout)
			defer cancel()
			return c.Dial(ctx, network, address)
		}
		if user, password, ok := strings.Cut(config.Properties["basic.auth.user.info"], ":"); ok {
			options = append(options, sr.BasicAuth(user, password))
		}
	}
	return sr.NewClient(append(options, sr.URLs(addresses...))...)
}

// CodeOf returns the error code of a refusal, or 0.
func CodeOf(err error) registry.Code {
	if e, ok := errors.AsType[*sr.ResponseError](err); ok {
		return registry.Code(cmp.Or(e.ErrorCode, e.StatusCode))
	}
	return 0
}

// Explain gives the error of a request its exit code and its remedy. foreign is true if the client uses --registry.
func Explain(err error, foreign bool) error {
	if failed, ok := errors.AsType[*url.Error](err); ok {
		switch err = failed.Err; { // the user has not written the path
		case errors.Is(err, ErrAbsent):
			return call.Errorf(call.Failed, "%w", err).Try("Specify a registry with --registry URL.")
		case foreign && !call.IsDenied(err) && !errors.Is(err, context.Canceled):
			return call.Errorf(call.Unreachable, "the schema registry did not respond: %w", err).Try("Check the --registry URL.")
		}
		return err
	}
	refused, ok := errors.AsType[*sr.ResponseError](err)
	if !ok {
		return err
	}
	if refused.ErrorCode == 0 { // for example the page of a proxy
		refused.Message = fmt.Sprintf("the schema registry returned status %d: %.200s", refused.StatusCode, refused.Error())
	}
	switch code := CodeOf(err); {
	case code == registry.SubjectNotFound, code == registry.VersionNotFound, code == registry.SchemaNotFound:
		return call.Errorf(call.NotFound, "%w", err).Try("See blumfeld schema list.")
	case code.Status() == http.StatusUnauthorized && foreign:
		return call.Errorf(call.Denied, "%w", err).Try("Set basic.auth.user.info=USER:PASSWORD in the --command-config file.")
	case code.Status() == http.StatusUnauthorized:
		return call.Errorf(call.Denied, "%w", err).Try("Pass a file with credentials to --command-config.")
	case code.Status() == http.StatusForbidden:
		return call.Errorf(call.Denied, "%w", err).Try("Access to a subject requires permissions on its topic. An administrator can grant them with blumfeld acl add.")
	}
	return err
}
