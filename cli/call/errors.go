package call

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/kerberos"
)

// Code is an exit code. The comments are the text of docs/reference/commands.md.
type Code int

const (
	// The command failed, the user declined the prompt, or `schema check` found the schema incompatible.
	Failed Code = 1
	// The command line is invalid, or a destructive command was run without a terminal and without `--yes`.
	Usage Code = 2
	// A required broker did not respond.
	Unreachable Code = 3
	// The topic, partition, group, schema, user, ACL, quota, mirror or profile does not exist.
	NotFound Code = 4
	// `cluster status`, `doctor` or `mirror status` found a problem, or `cluster apply --dry-run` found drift.
	Unwell Code = 5
	// TLS, authentication or authorization failed, or `acl check` found that the operation is denied.
	Denied Code = 6
	// A mirror's source may have data that `mirror status` or `mirror promote` cannot account for. The promotion still
	// completes.
	Incomplete Code = 7
	// The command was interrupted by SIGINT or SIGTERM.
	Interrupted Code = 130
)

// Error is an error with its exit code.
type Error struct {
	Code   Code
	Err    error
	Remedy string // a sentence, or ""
}

// Errorf is like fmt.Errorf.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Err: fmt.Errorf(format, args...)}
}

// Try sets the remedy.
func (e *Error) Try(format string, args ...any) *Error {
	e.Remedy = fmt.Sprintf(format, args...)
	return e
}

func (e *Error) Error() string { return e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

// Explain finds the exit code and the remedy for an error. Those of an Error in its chain come first.
func (c *Call) Explain(err error) *Error {
	e := &Error{Code: Failed, Err: err}
	if given, ok := errors.AsType[*Error](err); ok {
		e.Code, e.Remedy = given.Code, given.Remedy
		return e
	}
	if errors.Is(err, context.Canceled) {
		return Errorf(Interrupted, "interrupted")
	}
	if dial, ok := errors.AsType[*dialError](err); ok {
		return c.explainDial(dial)
	}
	_, network := errors.AsType[*net.OpError](err)
	login, _ := errors.AsType[kerberos.Error](err)
	switch {
	case IsDenied(err):
		e.Code, e.Remedy = Denied, remedyForDenial(err)
	case login.Outage():
		e.Code, e.Remedy = Unreachable, "Try again, or check that the KDCs in krb5.conf are running and accept TCP connections."
	case errors.Is(err, kerr.SecurityDisabled):
		e.Remedy = "Authorization is disabled. To use ACLs, start the nodes with --secure or set authorizer.class.name."
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		e.Code, e.Remedy = NotFound, "See blumfeld topic list."
	case errors.Is(err, kerr.GroupIDNotFound):
		e.Code, e.Remedy = NotFound, "See blumfeld group list."
	case network, errors.Is(err, io.EOF), errors.Is(err, context.DeadlineExceeded):
		e.Code, e.Remedy = Unreachable, checkAddress
	case kerr.IsRetriable(err):
		e.Remedy = tryAgain
	}
	return e
}

func (c *Call) explainDial(dial *dialError) *Error {
	cause := dial.err
	if op, ok := errors.AsType[*net.OpError](cause); ok {
		cause = op.Err // without the address, which the name has resolved to
	}
	e := Errorf(Unreachable, "cannot connect to %s: %w", dial.address, cause)
	if seeds, _ := c.Seeds(); !slices.Contains(seeds, dial.address) {
		return e.Try("The cluster advertises this address. Check blumfeld cluster status and the broker's advertised.listeners.")
	}
	if c.profile() != "" {
		return e.Try("Check that the cluster is running, or select another one with blumfeld profile use.")
	}
	return e.Try("Start a broker with blumfeld, or specify a running one with -b HOST:PORT or %s.", BrokersVariable)
}

// Report prints an error on standard error, and returns its exit code.
func (c *Call) Report(e *Error) int {
	c.Notef("blumfeld: %s\n", strings.ReplaceAll(e.Error(), "\n", "; "))
	if e.Remedy != "" {
		c.Notef("%s\n", e.Remedy)
	}
	if c.profile() != "" && (e.Code == Unreachable || e.Code == Denied) {
		c.Notef("Profile %s is in use as the --command-config file: %s\n", c.profile(), c.config.file)
	}
	return int(e.Code)
}
