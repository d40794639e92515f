package reconcile

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/admin"
	"blumfeld/internal/clusterfile"
	"blumfeld/internal/clusterfile/plan"
	"blumfeld/internal/clusterfile/seed"
	"blumfeld/security/acl"
)

// validate sends each change with validate_only, or checks it locally where the protocol has no such flag.
func (r *Run) validate(ctx context.Context) error {
	s, steps := r.session, r.Steps
	checks := []func() error{
		func() error { return r.registry.validate(ctx, steps.Schemas) },
		func() (err error) {
			r.validated, err = s.createTopics(ctx, steps.CreateTopics, nil, true)
			return err
		},
		func() error { return s.growTopics(ctx, steps.GrowTopics, true) },
		func() error { return s.alterConfigs(ctx, steps.Configs, true) },
		func() error { return s.alterQuotas(ctx, steps.Quotas, true) },
		r.validateSeeds,
		r.validateAccess,
	}

	var all clusterfile.Problems
	for _, check := range checks {
		err := check()
		if problems, ok := errors.AsType[clusterfile.Problems](err); ok {
			all = append(all, problems...)
		} else if err != nil {
			return err
		}
	}
	return all.Err()
}

func (r *Run) validateSeeds() error {
	var problems clusterfile.Problems
	for _, t := range r.Steps.Seeds {
		target, partitions := r.seedTarget(t)
		if partitions == 0 { // seed.Write checks the partitions once they are known
			r.seeds = append(r.seeds, target)
			continue
		}
		warning, err := target.Check(partitions, time.Now())
		if warning != "" {
			r.Warnf("%s", warning)
		}
		problem, invalid := errors.AsType[*clusterfile.Problem](err)
		_, exists := r.state.Topics[t.Name]
		switch {
		case !invalid:
			r.seeds = append(r.seeds, target)
		case exists && r.options.CreateOnly: // the topic differs from the file, which this mode tolerates
			r.Warnf("%v; the topic is not seeded", problem)
			r.Changes = slices.DeleteFunc(r.Changes, func(c plan.Change) bool {
				return c.Action == plan.Seed && c.Name == t.Name
			})
		default:
			problems = append(problems, problem)
		}
	}
	return problems.Err()
}

// seedTarget returns a topic as it will be when its records are written, and its partition count or 0.
func (r *Run) seedTarget(t clusterfile.Topic) (seed.Target, int) {
	target := seed.Target{Topic: t, Effective: make(clusterfile.Config), SchemaIDs: r.registry.ids}
	have, exists := r.state.Topics[t.Name]
	if !exists {
		created := r.validated[t.Name]
		maps.Copy(target.Effective, t.Config)
		maps.Copy(target.Effective, created.config)
		return target, int(created.partitions)
	}

	for _, setting := range have.Settings {
		target.Effective[setting.Name] = setting.Value
	}
	if r.options.CreateOnly {
		return target, len(have.Partitions)
	}
	maps.Copy(target.Effective, t.Config)
	return target, max(len(have.Partitions), int(t.Partitions))
}

// validateAccess checks the permission for changing users and ACLs.
func (r *Run) validateAccess() error {
	access := r.state.Access
	changes := len(r.Steps.Users) + len(r.Steps.AddACLs) + len(r.Steps.DeleteACLs)
	if changes == 0 || !access.Enabled || r.options.CreateOnly || slices.Contains(access.ClusterOperations, acl.Alter) {
		return nil
	}
	return admin.Refusal(kerr.ClusterAuthorizationFailed,
		"changing users or ACLs requires the Alter permission on the cluster")
}
