package reconcile

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/internal/clusterfile"
	"blumfeld/internal/clusterfile/plan"
)

// maxDescribed is the number of resources in one DescribeConfigs request. Each adds some kilobytes to the response.
const maxDescribed = 1000

func resourceName(kind kmsg.ConfigResourceType, name string) string {
	if kind == kmsg.ConfigResourceTypeTopic {
		return "topic " + name
	}
	return "group " + name
}

// readSettings returns the configuration of topics or groups.
func (s *session) readSettings(
	ctx context.Context, from kmsg.Requestor, kind kmsg.ConfigResourceType, names []string,
) (map[string]admin.Settings, error) {
	all := make(map[string]admin.Settings)
	for chunk := range slices.Chunk(names, maxDescribed) {
		in := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range chunk {
			in.Resources = append(in.Resources,
				kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name})
		}
		out, err := in.RequestWith(ctx, from)
		if err != nil {
			return nil, err
		}
		for _, r := range out.Resources {
			if err := responseError(r.ErrorCode, r.ErrorMessage); err != nil {
				return nil, fmt.Errorf("cannot read the configuration of %s: %w",
					resourceName(kind, r.ResourceName), err)
			}
			all[r.ResourceName] = newSettings(r.Configs)
		}
	}
	for _, name := range names {
		if _, described := all[name]; !described {
			return nil, fmt.Errorf("the broker did not describe %s", resourceName(kind, name))
		}
	}
	return all, nil
}

func newSettings(properties []admin.Property) admin.Settings {
	var settings admin.Settings
	for _, p := range properties {
		if p.Value != nil {
			own := p.Source == kmsg.ConfigSourceDynamicTopicConfig || p.Source == kmsg.ConfigSourceGroupConfig
			settings = append(settings, admin.Setting{Name: p.Name, Value: *p.Value, Own: own})
		}
	}
	return settings
}

// readGroups returns the configuration of the declared groups and, with all, of every group that has one.
func (s *session) readGroups(
	ctx context.Context, declared []clusterfile.Group, all bool,
) (map[string]admin.Settings, error) {
	var names []string
	if all {
		var err error
		if names, err = s.listConfiguredGroups(ctx); err != nil {
			return nil, fmt.Errorf("cannot list the group configurations: %w", err)
		}
	}
	for _, g := range declared {
		names = append(names, g.Name)
	}
	slices.Sort(names)
	return s.readSettings(ctx, s.Kafka, kmsg.ConfigResourceTypeGroupConfig, slices.Compact(names))
}

func (s *session) listConfiguredGroups(ctx context.Context) ([]string, error) {
	unsupported := admin.Refusal(kerr.UnsupportedVersion, "that requires Kafka 4.1 or later")
	versions, err := s.apiVersions(ctx)
	if err != nil {
		return nil, err
	}
	in := kmsg.NewPtrListConfigResourcesRequest()
	if versions[in.Key()] < 1 { // version 0 lists only client metrics subscriptions
		return nil, unsupported
	}
	in.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeGroupConfig)}
	out, err := in.RequestWith(ctx, s.Kafka)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, r := range out.ConfigResources {
		names = append(names, r.Name)
	}
	return names, kerr.ErrorForCode(out.ErrorCode)
}

// apiVersions returns the highest version of each API.
func (s *session) apiVersions(ctx context.Context) (map[int16]int16, error) {
	in := kmsg.NewPtrApiVersionsRequest()
	in.ClientSoftwareName, in.ClientSoftwareVersion = "blumfeld", "command"
	out, err := in.RequestWith(ctx, s.Kafka)
	if err != nil {
		return nil, err
	}
	versions := make(map[int16]int16)
	for _, api := range out.ApiKeys {
		versions[api.ApiKey] = api.MaxVersion
	}
	return versions, kerr.ErrorForCode(out.ErrorCode)
}

func (s *session) alterConfigs(ctx context.Context, steps []plan.ConfigStep, validateOnly bool) error {
	var problems clusterfile.Problems
	for _, chunk := range split(steps, func(step plan.ConfigStep) int { return len(step.Changes) }) {
		in := kmsg.NewPtrIncrementalAlterConfigsRequest()
		in.ValidateOnly = validateOnly
		positions := make(map[admin.Resource]clusterfile.Position)
		for _, step := range chunk {
			positions[step.Resource] = step.Position
			in.Resources = append(in.Resources, alterRequest(step))
		}
		out, err := in.RequestWith(ctx, s.Kafka)
		if err != nil {
			return err
		}
		for _, r := range out.Resources {
			if err := responseError(r.ErrorCode, r.ErrorMessage); err != nil {
				at := positions[admin.Resource{Type: r.ResourceType, Name: r.ResourceName}]
				problems = append(problems,
					at.Errorf("cannot configure %s: %w", resourceName(r.ResourceType, r.ResourceName), err))
			}
		}
	}
	return problems.Err()
}

func alterRequest(step plan.ConfigStep) kmsg.IncrementalAlterConfigsRequestResource {
	r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: step.Resource.Type, ResourceName: step.Resource.Name}
	for _, c := range step.Changes {
		op := admin.Operation{Name: c.Old.Name, Op: kmsg.IncrementalAlterConfigOpSet, Value: c.Value}
		if c.Value == nil {
			op.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		r.Configs = append(r.Configs, op)
	}
	return r
}

// hasConfigs reports whether a broker has applied the steps.
func (s *session) hasConfigs(ctx context.Context, broker kmsg.Requestor, steps []plan.ConfigStep) (bool, error) {
	for _, kind := range []kmsg.ConfigResourceType{kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeGroupConfig} {
		changes := make(map[string][]admin.Change)
		var names []string
		for _, step := range steps {
			if step.Resource.Type == kind {
				names = append(names, step.Resource.Name)
				changes[step.Resource.Name] = step.Changes
			}
		}
		all, err := s.readSettings(ctx, broker, kind, names)
		if err != nil {
			return false, err
		}
		for name, settings := range all {
			isPending := func(c admin.Change) bool {
				now, err := settings.Find(c.Old.Name)
				return err == nil && now == c.Old
			}
			if slices.ContainsFunc(changes[name], isPending) {
				return false, nil
			}
		}
	}
	return true, nil
}
