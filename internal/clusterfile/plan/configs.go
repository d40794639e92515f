package plan

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/broker/config"
	"blumfeld/internal/clusterfile"
)

// ConfigStep changes the configuration of a topic or a group.
type ConfigStep struct {
	clusterfile.Position
	Resource admin.Resource
	Changes  []admin.Change
}

// Overrides returns the part of a configuration that a file manages: the keys that are set on the resource itself,
// except for the throttles of a running reassignment.
func Overrides(settings admin.Settings) clusterfile.Config {
	values := make(clusterfile.Config)
	for _, s := range settings {
		if s.Own && !strings.HasSuffix(s.Name, ".replication.throttled.replicas") {
			values[s.Name] = s.Value
		}
	}
	return values
}

// diffConfig also sets a key whose inherited value is the declared one, because the broker's default can change.
func diffConfig(defs *config.Defs, want clusterfile.Config, have admin.Settings, prune bool) []admin.Change {
	var changes []admin.Change
	for _, key := range slices.Sorted(maps.Keys(want)) {
		old, _ := have.Find(key)
		if !old.Own || !isSameValue(defs, key, old.Value, want[key]) {
			old.Name = key
			changes = append(changes, admin.Change{Old: old, Value: new(want[key])})
		}
	}
	if !prune {
		return changes
	}
	for _, key := range slices.Sorted(maps.Keys(Overrides(have))) {
		// A joined cluster sets this override itself when it grows, and removing it would reduce durability.
		isSafeguard := key == config.TopicMinInSyncReplicas.Name()
		if _, declared := want[key]; !declared && !isSafeguard {
			old, _ := have.Find(key)
			changes = append(changes, admin.Change{Old: old})
		}
	}
	return changes
}

func isSameValue(defs *config.Defs, key, have, want string) bool {
	if def, known := defs.Lookup(key); known {
		normalized, err := def.Parse(have)
		return err == nil && normalized == want
	}
	return strings.TrimSpace(have) == strings.TrimSpace(want)
}

// configure adds a step for the changes, if there are any, and returns their description.
func (p *planner) configure(
	at clusterfile.Position, kind kmsg.ConfigResourceType, name string, changes []admin.Change,
) []Field {
	if len(changes) == 0 {
		return nil
	}
	p.plan.Steps.Configs = append(p.plan.Steps.Configs, ConfigStep{at, admin.Resource{Type: kind, Name: name}, changes})

	fields := make([]Field, len(changes))
	for i, c := range changes {
		fields[i] = Field{Key: c.Old.Name, New: c.Value}
		pinsDefault := c.Value != nil && *c.Value == c.Old.Value
		if c.Old.Own || (c.Old.Value != "" && !pinsDefault) {
			fields[i].Old = &c.Old.Value
		}
	}
	return fields
}

func (p *planner) planGroups() {
	declared := make(map[string]bool)
	for _, want := range p.file.Groups {
		declared[want.Name] = true
		action := Create
		if len(Overrides(p.state.Groups[want.Name])) > 0 {
			action = Update
		}
		if action == Create || !p.CreateOnly {
			p.configureGroup(action, want)
		}
	}

	if !p.Prune || len(declared) == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(p.state.Groups)) {
		if !declared[name] {
			p.configureGroup(Delete, clusterfile.Group{Name: name})
		}
	}
}

func (p *planner) configureGroup(action Action, want clusterfile.Group) {
	changes := diffConfig(config.GroupDefs(), want.Config, p.state.Groups[want.Name], p.Prune)
	if fields := p.configure(want.Position, kmsg.ConfigResourceTypeGroupConfig, want.Name, changes); len(fields) > 0 {
		p.add(Change{Action: action, Kind: "group-config", Name: want.Name, Fields: fields})
	}
}
