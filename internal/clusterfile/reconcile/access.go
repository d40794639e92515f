package reconcile

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"blumfeld/admin"
	"blumfeld/internal/clusterfile"
	"blumfeld/internal/clusterfile/plan"
	"blumfeld/security/acl"
)

// maxLogins is how many passwords are verified concurrently.
const maxLogins = 8

// readAccess returns the ACLs and, with forCaller, what the planner needs to protect the caller.
func (s *session) readAccess(ctx context.Context, forCaller bool) (plan.Access, error) {
	bindings, err := s.admin.ACLs(ctx, admin.AllACLs())
	if errors.Is(err, kerr.SecurityDisabled) {
		return plan.Access{}, nil
	}
	access := plan.Access{Enabled: true, ACLs: bindings}
	if err != nil || !forCaller {
		return access, err
	}
	if access.ClusterOperations, err = s.readClusterOperations(ctx); err != nil {
		return access, err
	}

	broker := admin.Resource{Type: kmsg.ConfigResourceTypeBroker, Name: fmt.Sprint(s.brokers[0].ID)}
	properties, err := s.admin.Properties(ctx, broker)
	if isDenied(err) {
		access.AllowIfNone = []bool{false, true}
		return access, nil
	}
	access.AllowIfNone = []bool{false}
	// A broker lists these properties only if they are set, and Apache Kafka omits their values.
	for _, p := range properties {
		switch {
		case p.Name == "super.users" && p.Value != nil:
			for user := range strings.SplitSeq(*p.Value, ";") {
				if user = strings.TrimSpace(user); user != "" {
					access.SuperUsers = append(access.SuperUsers, user)
				}
			}
		case p.Name == "allow.everyone.if.no.acl.found" && p.Value != nil:
			access.AllowIfNone = []bool{strings.EqualFold(strings.TrimSpace(*p.Value), "true")}
		case p.Name == "allow.everyone.if.no.acl.found":
			access.AllowIfNone = []bool{false, true}
		}
	}
	return access, err
}

func (s *session) readClusterOperations(ctx context.Context) ([]acl.Operation, error) {
	in := kmsg.NewPtrDescribeClusterRequest()
	in.IncludeClusterAuthorizedOperations = true
	out, err := in.RequestWith(ctx, s.Kafka)
	if err != nil {
		return nil, err
	}
	var operations []acl.Operation
	for _, op := range acl.Operations(acl.ClusterType) {
		if out.ClusterAuthorizedOperations&(1<<op) != 0 {
			operations = append(operations, op)
		}
	}
	return operations, responseError(out.ErrorCode, out.ErrorMessage)
}

// readUsers returns all users. With verify, it authenticates as each declared one, because no request returns anything
// that a password could be compared with.
func (s *session) readUsers(
	ctx context.Context, declared []clusterfile.User, verify bool,
) (map[string]plan.User, error) {
	existing, err := s.admin.Users(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot read the users: %w", err)
	}
	users := make(map[string]plan.User)
	for _, u := range existing {
		users[u.Name] = plan.User{Credentials: u.Credentials}
	}
	if !verify || s.Authenticate == nil {
		return users, nil
	}

	states := make([]plan.PasswordState, len(declared))
	logins, ctx := errgroup.WithContext(ctx)
	logins.SetLimit(maxLogins)
	for i, u := range declared {
		logins.Go(func() (err error) {
			states[i], err = s.verifyPassword(ctx, u, users[u.Name].Credentials)
			return err
		})
	}
	if err := logins.Wait(); err != nil {
		return nil, err
	}
	for i, u := range declared {
		if have, exists := users[u.Name]; exists {
			have.Password = states[i]
			users[u.Name] = have
		}
	}
	return users, nil
}

// verifyPassword tries every mechanism, because an interrupted run may have changed only one.
func (s *session) verifyPassword(
	ctx context.Context, u clusterfile.User, credentials []admin.Credential,
) (plan.PasswordState, error) {
	state := plan.Unverified
	if u.Password == "" {
		return state, nil
	}
	for _, c := range credentials {
		switch err := s.Authenticate(ctx, u.Name, c.Mechanism.String(), u.Password); {
		case err == nil:
			state = plan.Matches
		case errors.Is(err, kerr.SaslAuthenticationFailed):
			return plan.Differs, nil
		case !errors.Is(err, kerr.UnsupportedSaslMechanism) && !errors.Is(err, kerr.IllegalSaslState):
			return state, fmt.Errorf("cannot verify the password of %s: %w", u.Name, err)
		}
	}
	return state, nil
}
