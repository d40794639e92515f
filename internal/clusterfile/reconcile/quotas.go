package reconcile

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/clusterfile"
	"blumfeld/internal/clusterfile/plan"
	"blumfeld/security/quota"
)

func (s *session) alterQuotas(ctx context.Context, steps []plan.QuotaStep, validateOnly bool) error {
	var problems clusterfile.Problems
	for _, chunk := range split(steps, func(step plan.QuotaStep) int { return len(step.Values) + len(step.Remove) }) {
		in := kmsg.NewPtrAlterClientQuotasRequest()
		in.ValidateOnly = validateOnly
		byEntity := make(map[quota.Entity]plan.QuotaStep)
		for _, step := range chunk {
			byEntity[clusterfile.EntityKey(step.Entity)] = step
			in.Entries = append(in.Entries, quotaRequest(step))
		}
		out, err := in.RequestWith(ctx, s.Kafka)
		if err != nil {
			return err
		}
		for _, r := range out.Entries {
			if err := responseError(r.ErrorCode, r.ErrorMessage); err != nil {
				var entity quota.Entity
				for _, part := range r.Entity {
					entity.Set(part.Type, part.Name) // an invalid entity matches no step, which only loses the line
				}
				step := byEntity[entity]
				problems = append(problems, step.Errorf("cannot change the quota of %s: %w", step.Entity, err))
			}
		}
	}
	return problems.Err()
}

func quotaRequest(step plan.QuotaStep) kmsg.AlterClientQuotasRequestEntry {
	var entry kmsg.AlterClientQuotasRequestEntry
	for kind, name := range clusterfile.EntityKey(step.Entity).Parts() {
		entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: name})
	}
	for key, value := range step.Values {
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Value: value})
	}
	for _, key := range step.Remove {
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Remove: true})
	}
	return entry
}

// hasQuotas reports whether a broker has applied the steps.
func hasQuotas(ctx context.Context, broker kmsg.Requestor, steps []plan.QuotaStep) (bool, error) {
	out, err := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(ctx, broker)
	if err != nil {
		return false, err
	}
	type limit struct {
		entity quota.Entity
		key    string
	}
	values := make(map[limit]float64)
	for _, entry := range out.Entries {
		var entity quota.Entity
		for _, part := range entry.Entity {
			if err := entity.Set(part.Type, part.Name); err != nil {
				return false, err
			}
		}
		for _, v := range entry.Values {
			values[limit{entity, v.Key}] = v.Value
		}
	}
	for _, step := range steps {
		for _, op := range quotaRequest(step).Ops { // the value of a removal is 0
			if values[limit{clusterfile.EntityKey(step.Entity), op.Key}] != op.Value {
				return false, responseError(out.ErrorCode, out.ErrorMessage)
			}
		}
	}
	return true, nil
}
