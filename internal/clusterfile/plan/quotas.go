package plan

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"blumfeld/admin"
	"blumfeld/internal/clusterfile"
	"blumfeld/security/acl"
	"blumfeld/security/quota"
)

// QuotaStep sets the values of Quota, and removes other limits of its entity.
type QuotaStep struct {
	clusterfile.Quota
	Remove []string
}

// limits maps entities to their quotas.
type limits map[quota.Entity]map[string]float64

func (p *planner) planQuotas() {
	before := make(limits)
	for _, q := range p.state.Quotas {
		before[clusterfile.EntityKey(q.Entity)] = q.Values
	}

	declared := make(map[quota.Entity]bool)
	for _, want := range p.file.Quotas {
		key := clusterfile.EntityKey(want.Entity)
		declared[key] = true
		if have := before[key]; len(have) == 0 {
			p.changeQuota(Create, want, nil)
		} else if !p.CreateOnly {
			p.changeQuota(Update, want, have)
		}
	}
	for _, q := range p.state.Quotas {
		if p.Prune && len(declared) > 0 && !declared[clusterfile.EntityKey(q.Entity)] {
			p.changeQuota(Delete, clusterfile.Quota{Quota: admin.Quota{Entity: q.Entity}}, q.Values)
		}
	}
	if !p.CreateOnly && len(p.plan.Steps.Quotas) > 0 {
		p.checkThrottling(before)
	}
}

func (p *planner) changeQuota(action Action, want clusterfile.Quota, have map[string]float64) {
	step := QuotaStep{Quota: want}
	var fields []Field
	for _, key := range slices.Sorted(maps.Keys(want.Values)) {
		if old, set := have[key]; !set {
			fields = append(fields, newField(key, formatLimit(want.Values[key])))
		} else if old != want.Values[key] {
			fields = append(fields, changedField(key, formatLimit(old), formatLimit(want.Values[key])))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(have)) {
		if _, declared := want.Values[key]; p.Prune && !declared {
			fields = append(fields, removedField(key, formatLimit(have[key])))
			step.Remove = append(step.Remove, key)
		}
	}
	if len(fields) > 0 {
		p.add(Change{Action: action, Kind: "quota", Name: want.Entity.String(), Fields: fields})
		p.plan.Steps.Quotas = append(p.plan.Steps.Quotas, step)
	}
}

func formatLimit(value float64) string { return strconv.FormatFloat(value, 'f', -1, 64) }

// minCallerLimit is the lowest request_percentage and controller_mutation_rate that a plan may impose on the caller.
// Below it, a broker delays administrative requests until they time out. Quotas also apply to super users.
const minCallerLimit = 1

func (p *planner) checkThrottling(before limits) {
	after := maps.Clone(before)
	positions := make(map[quota.Entity]clusterfile.Position)
	for _, step := range p.plan.Steps.Quotas {
		key := clusterfile.EntityKey(step.Entity)
		values := make(map[string]float64)
		maps.Copy(values, before[key])
		maps.Copy(values, step.Values)
		maps.DeleteFunc(values, func(name string, _ float64) bool { return slices.Contains(step.Remove, name) })
		after[key], positions[key] = values, step.Position
	}

	for _, user := range p.possibleQuotaUsers(after) {
		for _, kind := range []quota.Kind{quota.RequestTime, quota.Mutations} {
			_, old := before.effective(user, p.Caller.ClientID, kind)
			entity, limit := after.effective(user, p.Caller.ClientID, kind)
			isLowered := limit != 0 && (old == 0 || limit < old)
			if isLowered && limit < minCallerLimit {
				p.rejectf(positions[entity],
					"%s=%s could lock out the caller; declare a quota of at least %d for its user",
					kind, formatLimit(limit), minCallerLimit)
				return
			}
		}
	}
}

// possibleQuotaUsers returns the caller's user name or, if that is unknown, one name for each case of the quotas.
func (p *planner) possibleQuotaUsers(all limits) []string {
	if p.Caller.Principal != "" {
		return []string{strings.TrimPrefix(p.Caller.Principal, "User:")}
	}
	users := []string{acl.Everyone} // no user has this name, so it gets the defaults
	for entity := range all {
		if entity.User.Text != "" {
			users = append(users, entity.User.Text)
		}
	}
	slices.Sort(users)
	return users
}

// effective returns the limit that applies to a client, or 0, and the entity that sets it. The precedence is Kafka's.
func (l limits) effective(user, clientID string, kind quota.Kind) (quota.Entity, float64) {
	for _, u := range []quota.Name{quota.Named(user), quota.Default(), {}} {
		for _, c := range []quota.Name{quota.Named(clientID), quota.Default(), {}} {
			entity := quota.Entity{User: u, ClientID: c}
			if limit, set := l[entity][kind.String()]; set {
				return entity, limit
			}
		}
	}
	return quota.Entity{}, 0
}
