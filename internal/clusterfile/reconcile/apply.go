package reconcile

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/clusterfile/plan"
	"blumfeld/internal/clusterfile/seed"
	"blumfeld/internal/lib/backoff"
)

// maxRecords is the number of metadata records that one request may create. Kafka's limit is 10,000.
const maxRecords = 5000

// timePerPartition extends a timeout while brokers create or delete logs. Apache Kafka serves none of the partitions
// of a request until it has created them all.
const timePerPartition = 100 * time.Millisecond

// split divides items into requests of at most maxRecords. A larger item gets a request of its own.
func split[T any](items []T, records func(T) int) [][]T {
	var chunks [][]T
	total := 0
	for _, item := range items {
		total += records(item)
		if len(chunks) == 0 || total > maxRecords {
			chunks, total = append(chunks, nil), records(item)
		}
		chunks[len(chunks)-1] = append(chunks[len(chunks)-1], item)
	}
	return chunks
}

// Apply makes the changes, and stops at the first step that fails. A new run then continues from there. Apply may add
// warnings to the plan.
func (r *Run) Apply(ctx context.Context) error {
	steps := []func(context.Context) error{
		r.applySchemas, r.applyTopics, r.applyConfigs, r.applySeeds, r.applyDeletions, r.applyUsers, r.applyACLs,
		r.applyQuotas,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (r *Run) applySchemas(ctx context.Context) error { return r.registry.apply(ctx, r.Steps.Schemas) }

func (r *Run) applyTopics(ctx context.Context) error {
	steps := plan.Steps{CreateTopics: r.Steps.CreateTopics, GrowTopics: r.Steps.GrowTopics}
	if len(steps.CreateTopics)+len(steps.GrowTopics) == 0 {
		return nil
	}
	created, err := r.session.createTopics(ctx, steps.CreateTopics, r.validated, false)
	if err != nil {
		return err
	}
	for _, t := range steps.CreateTopics {
		if created[t.Name].existed && !r.options.CreateOnly {
			r.Warnf("another client created topic %s first; apply the file again to compare its settings", t.Name)
		}
	}
	if err := r.session.growTopics(ctx, steps.GrowTopics, false); err != nil {
		return err
	}
	r.session.await(ctx, func(ctx context.Context, b kmsg.Requestor) (bool, error) { return hasTopics(ctx, b, steps) })
	return nil
}

func (r *Run) applyConfigs(ctx context.Context) error {
	if len(r.Steps.Configs) == 0 {
		return nil
	}
	if err := r.session.alterConfigs(ctx, r.Steps.Configs, false); err != nil {
		return err
	}
	r.session.await(ctx, func(ctx context.Context, b kmsg.Requestor) (bool, error) {
		return r.session.hasConfigs(ctx, b, r.Steps.Configs)
	})
	return nil
}

func (r *Run) applySeeds(ctx context.Context) error {
	if len(r.seeds) == 0 {
		return nil
	}
	timeout := r.session.Timeout
	for _, t := range r.validated {
		timeout += time.Duration(t.partitions) * timePerPartition
	}
	skipped, err := seed.Write(ctx, r.session.admin, r.seeds, timeout)
	for _, name := range skipped {
		r.Warnf("topic %s has received other records in the meantime, so this run stopped seeding it", name)
	}
	return err
}

func (r *Run) applyDeletions(ctx context.Context) error {
	steps := plan.Steps{DeleteTopics: r.Steps.DeleteTopics}
	if len(steps.DeleteTopics) == 0 {
		return nil
	}
	if err := r.session.deleteTopics(ctx, steps.DeleteTopics); err != nil {
		return err
	}
	r.session.await(ctx, func(ctx context.Context, b kmsg.Requestor) (bool, error) { return hasTopics(ctx, b, steps) })
	return nil
}

func (r *Run) applyUsers(ctx context.Context) error {
	for _, step := range r.Steps.Users {
		if err := r.session.admin.SetUser(ctx, step.User, string(step.Password), step.Obsolete); err != nil {
			return fmt.Errorf("cannot change user %s: %w", step.User.Name, err)
		}
	}
	return nil
}

// applyACLs adds before it deletes, so that replacing an ACL leaves no moment without either.
func (r *Run) applyACLs(ctx context.Context) error {
	for chunk := range slices.Chunk(r.Steps.AddACLs, maxRecords) {
		if err := r.session.admin.AddACLs(ctx, chunk); err != nil {
			return fmt.Errorf("cannot create ACLs: %w", err)
		}
	}
	for chunk := range slices.Chunk(r.Steps.DeleteACLs, maxRecords) {
		if err := r.session.admin.DeleteACLs(ctx, chunk); err != nil {
			return fmt.Errorf("cannot delete ACLs: %w", err)
		}
	}
	return nil
}

func (r *Run) applyQuotas(ctx context.Context) error {
	if len(r.Steps.Quotas) == 0 {
		return nil
	}
	if err := r.session.alterQuotas(ctx, r.Steps.Quotas, false); err != nil {
		return err
	}
	r.session.await(ctx, func(ctx context.Context, b kmsg.Requestor) (bool, error) {
		return hasQuotas(ctx, b, r.Steps.Quotas)
	})
	return nil
}

// await waits until each responding broker has applied a change, so that the next step and the next run see it. The
// change is already committed, so a timeout is not an error.
func (s *session) await(ctx context.Context, applied func(context.Context, kmsg.Requestor) (bool, error)) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	for _, b := range s.brokers {
		pauses := backoff.Backoff{Min: 5 * time.Millisecond, Max: 500 * time.Millisecond}
		for {
			done, err := applied(ctx, s.Kafka.Broker(int(b.ID)))
			if done || err != nil || !backoff.Sleep(ctx, pauses.Next()) {
				break
			}
		}
	}
}
