// Package reconcile reads the state of a cluster and applies plans to it. It owns the requests, their batching and
// their validation by the brokers. It uses only the Kafka protocol and the caller's permissions, and does not depend on
// broker internals or on how a plan is displayed.
package reconcile

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/admin"
	"blumfeld/internal/clusterfile"
	"blumfeld/internal/clusterfile/plan"
	"blumfeld/internal/clusterfile/seed"
)

const defaultTimeout = 15 * time.Second

// Cluster is the connection to a cluster.
type Cluster struct {
	Kafka    *kgo.Client
	Registry *sr.Client    // may be nil if the file has no schemas
	Timeout  time.Duration // for each request; 0 selects a default
	// StrictReplicas must be set while a cluster is forming; see plan.Options.
	StrictReplicas bool
	// Authenticate logs in to a broker as another user, to compare a password. It may be nil.
	Authenticate func(ctx context.Context, user, mechanism string, password clusterfile.Secret) error
}

// session is a Cluster with the admin client of one run.
type session struct {
	Cluster
	admin   *admin.Client
	brokers []admin.Broker
}

func newSession(cluster Cluster) *session {
	cluster.Timeout = cmp.Or(cluster.Timeout, defaultTimeout)
	s := &session{Cluster: cluster, admin: admin.New(cluster.Kafka)}
	s.admin.SetTimeout(cluster.Timeout)
	return s
}

// Run is a plan that the cluster has validated.
type Run struct {
	*plan.Plan
	session  *session
	options  plan.Options
	state    *plan.State
	registry *registry

	// The results of validation.
	validated map[string]createdTopic
	seeds     []seed.Target
}

// Prepare reads the cluster's state, plans the changes and has the cluster validate them. It changes nothing.
func Prepare(ctx context.Context, cluster Cluster, file *clusterfile.File, options plan.Options) (*Run, error) {
	options.StrictReplicas = cluster.StrictReplicas
	r := &Run{session: newSession(cluster), options: options, registry: newRegistry(cluster.Registry, file)}
	var err error
	if r.state, err = r.readState(ctx, file); err != nil {
		return nil, err
	}
	if r.Plan, err = plan.Make(file, r.state, options); err != nil {
		return nil, err
	}
	if err := r.validate(ctx); err != nil {
		return nil, err
	}
	return r, nil
}

// CreateMissing creates what a file declares and the cluster lacks. It can be repeated, and can run on several brokers
// at once.
func CreateMissing(ctx context.Context, cluster Cluster, file *clusterfile.File) (*plan.Plan, error) {
	r, err := Prepare(ctx, cluster, file, plan.Options{CreateOnly: true})
	if err != nil {
		return nil, err
	}
	if err := r.Apply(ctx); err != nil {
		return nil, err
	}
	return r.Plan, nil
}

// IsPermanent reports whether repeating a run would fail in the same way. Too few brokers is not permanent, because
// more may be starting.
func IsPermanent(err error) bool {
	if problems, ok := errors.AsType[clusterfile.Problems](err); ok {
		return slices.ContainsFunc(problems, func(p *clusterfile.Problem) bool { return IsPermanent(p) })
	}
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		transient := []*kerr.Error{
			kerr.InvalidReplicationFactor, kerr.BrokerNotAvailable, kerr.OutOfOrderSequenceNumber,
			kerr.UnknownServerError,
		}
		return !code.Retriable && !slices.Contains(transient, code)
	}
	if response, ok := errors.AsType[*sr.ResponseError](err); ok {
		transient := []int{http.StatusRequestTimeout, http.StatusTooManyRequests}
		return response.StatusCode < http.StatusInternalServerError && !slices.Contains(transient, response.StatusCode)
	}
	_, invalid := errors.AsType[*clusterfile.Problem](err)
	return invalid
}

// responseError returns the error in a part of a response, or nil.
func responseError(code int16, message *string) error {
	if message == nil {
		return kerr.ErrorForCode(code)
	}
	return admin.Refusal(kerr.ErrorForCode(code), *message)
}
