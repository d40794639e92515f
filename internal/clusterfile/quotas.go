package clusterfile

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"blumfeld/admin"
	"blumfeld/internal/lib/units"
	"blumfeld/security/quota"
)

// DefaultEntity is how Kafka's tools and the file write admin.Default.
const DefaultEntity = "<default>"

func (p *parser) parseQuotas(section *yaml.Node) {
	lines := make(map[quota.Entity]int)
	for _, item := range p.items(section, "quotas") {
		q, ok := p.parseQuota(item)
		if !ok {
			continue
		}
		key := EntityKey(q.Entity)
		if first, repeated := lines[key]; repeated {
			p.failf(item, "duplicate quota for %s; it first appears on line %d", q.Entity, first)
			continue
		}
		lines[key] = item.Line
		p.file.Quotas = append(p.file.Quotas, q)
	}
}

func (p *parser) parseQuota(item *yaml.Node) (Quota, bool) {
	known := len(p.problems)
	q := Quota{p.at(item), admin.Quota{Values: make(map[string]float64)}}
	parts := map[string]**string{
		quota.UserType: &q.Entity.User, quota.ClientIDType: &q.Entity.ClientID, quota.IPType: &q.Entity.IP,
	}
	keys := []string{quota.UserType, quota.ClientIDType, quota.IPType}
	for kind := quota.Produce; kind <= quota.Connections; kind++ {
		keys = append(keys, kind.String())
	}

	var ops []quota.Op
	for _, e := range p.entries(item, "a quota") {
		if part, ok := parts[e.name]; ok {
			*part = new(p.entityName(e))
		} else if slices.Contains(keys, e.name) {
			q.Values[e.name] = p.limit(e)
			ops = append(ops, quota.Op{Key: e.name, Value: q.Values[e.name]})
		} else {
			p.unknownKey(e, "a quota", keys)
		}
	}
	if len(p.problems) > known {
		return q, false
	}
	if q.Entity == (admin.Entity{}) || len(ops) == 0 {
		p.failf(item, "a quota requires user, client-id or ip, and a limit such as producer_byte_rate")
		return q, false
	}
	if _, err := (quota.Change{Entity: EntityKey(q.Entity), Ops: ops}).Apply(quota.Limits{}); err != nil {
		p.failf(item, "invalid quota for %s: %w", q.Entity, err)
		return q, false
	}
	return q, true
}

func (p *parser) entityName(e entry) string {
	name, _ := p.name(e.value, e.name)
	if name == DefaultEntity {
		return admin.Default
	}
	if e.name == quota.UserType && strings.HasPrefix(name, "User:") {
		p.warnf(p.at(e.value), "a quota takes a user name, not a principal; you probably want to remove User:")
	}
	if _, err := netip.ParseAddr(name); e.name == quota.IPType && err != nil && name != "" {
		p.failf(e.value, "ip must be an IP address or %s, not %.100q", DefaultEntity, name)
	}
	return name
}

func (p *parser) limit(e entry) float64 {
	text, ok := p.name(e.value, e.name)
	if !ok {
		return 0
	}
	text, err := units.Resolve(e.name, plainInteger(text))
	if err != nil {
		p.failf(e.value, "%w", err)
		return 0
	}
	value, err := strconv.ParseFloat(text, 64)
	if err != nil {
		p.failf(e.value, "%s must be a number, not %.100q", e.name, text)
	}
	return value
}

// EntityKey returns an entity in a form that can be compared and used as a map key.
func EntityKey(e admin.Entity) quota.Entity {
	name := func(s *string) quota.Name {
		if s == nil {
			return quota.Name{}
		}
		return quota.Name{Present: true, Text: *s}
	}
	return quota.Entity{User: name(e.User), ClientID: name(e.ClientID), IP: name(e.IP)}
}
