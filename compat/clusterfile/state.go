package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fill gives a broker resources of every kind, including names and values that are easy to misread in YAML.
func fill(ctx context.Context, cl *kgo.Client) error {
	for _, step := range []func(context.Context, *kadm.Client) error{fillTopics, fillACLs, fillQuotas} {
		if err := step(ctx, kadm.NewClient(cl)); err != nil {
			return err
		}
	}
	user := kadm.UpsertSCRAM{User: "ci", Mechanism: kadm.ScramSha512, Iterations: 8192, Password: "ci-secret"}
	altered, err := kadm.NewClient(cl).AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{user})
	if err != nil {
		return err
	}
	return altered.Error()
}

func fillTopics(ctx context.Context, c *kadm.Client) error {
	for name, config := range map[string]map[string]*string{
		"orders": {"retention.ms": new("604800000"), "cleanup.policy": new("delete, compact"),
			"preallocate": new("TRUE")},
		"no":   {"min.cleanable.dirty.ratio": new("0.00001"), "max.compaction.lag.ms": new("9223372036854775807")},
		"2024": {"compression.type": new("zstd"), "message.timestamp.type": new("LogAppendTime")},
		"1e3":  {"cleanup.policy": new("")},
		"null": nil,
	} {
		if _, err := c.CreateTopic(ctx, int32(len(name)), 1, config, name); err != nil {
			return fmt.Errorf("topic %s: %w", name, err)
		}
	}
	return nil
}

func fillACLs(ctx context.Context, c *kadm.Client) error {
	literal, prefixed := kadm.ACLPatternLiteral, kadm.ACLPatternPrefixed
	allow := func(principal string, pattern kadm.ACLPattern, ops ...kadm.ACLOperation) *kadm.ACLBuilder {
		return kadm.NewACLs().Allow(principal).ResourcePatternType(pattern).Operations(ops...)
	}
	for _, b := range []*kadm.ACLBuilder{
		allow("User:ci", literal, kadm.OpAll).Clusters().Topics("*").Groups("*"),
		allow("User:CN=app,O=shop", prefixed, kadm.OpRead, kadm.OpDescribe).Topics("ord").Groups("billing-"),
		allow("User:*", literal, kadm.OpWrite).TransactionalIDs("tx: #1").AllowHosts("10.0.0.7"),
		allow("role:ops", literal, kadm.OpRead, kadm.OpClusterAction).Groups("odd*"),
		allow("User:ci", literal, kadm.OpDescribe).DelegationTokens("token"),
		kadm.NewACLs().Deny("User:bob").DenyHosts("example").
			ResourcePatternType(literal).Operations(kadm.OpAll).Topics("no"),
	} {
		results, err := c.CreateACLs(ctx, b)
		if err != nil {
			return err
		}
		for _, r := range results {
			if r.Err != nil {
				return fmt.Errorf("ACL %+v: %w", r, r.Err)
			}
		}
	}
	return nil
}

func fillQuotas(ctx context.Context, c *kadm.Client) error {
	type part = kadm.ClientQuotaEntityComponent
	entry := func(key string, value float64, entity ...part) kadm.AlterClientQuotaEntry {
		return kadm.AlterClientQuotaEntry{Entity: entity, Ops: []kadm.AlterClientQuotaOp{{Key: key, Value: value}}}
	}
	results, err := c.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{
		entry("producer_byte_rate", 1<<30, part{Type: "user"}),
		entry("request_percentage", 12.5, part{Type: "user", Name: new("CN=app,O=shop")}, part{Type: "client-id"}),
		entry("consumer_byte_rate", 1e15, part{Type: "client-id", Name: new("007")}),
		entry("connection_creation_rate", 5, part{Type: "ip", Name: new("10.0.0.7")}),
	})
	for _, r := range results {
		if r.Err != nil {
			return fmt.Errorf("quota %v: %w", r.Entity, r.Err)
		}
	}
	return err
}

// describe returns a sorted line for each topic, topic override, ACL and quota of a broker.
func describe(ctx context.Context, cl *kgo.Client) ([]string, error) {
	var lines []string
	c := kadm.NewClient(cl)
	topics, err := c.ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	delete(topics, "_schemas")
	for _, t := range topics {
		lines = append(lines, fmt.Sprint("topic ", t.Topic, " ", len(t.Partitions), " ", t.Partitions.NumReplicas()))
	}
	configs, err := c.DescribeTopicConfigs(ctx, topics.Names()...)
	if err != nil {
		return nil, err
	}
	for _, t := range configs {
		for _, config := range t.Configs {
			if config.Source == kmsg.ConfigSourceDynamicTopicConfig {
				lines = append(lines, fmt.Sprintf("config %s %s=%s", t.Name, config.Key, config.MaybeValue()))
			}
		}
	}

	all := kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().
		Allow().AllowHosts().Deny().DenyHosts()
	acls, err := c.DescribeACLs(ctx, all)
	if err != nil {
		return nil, err
	}
	for _, result := range acls {
		for _, a := range result.Described {
			lines = append(lines, fmt.Sprint("acl ", a))
		}
	}

	quotas, err := c.DescribeClientQuotas(ctx, false, nil)
	if err != nil {
		return nil, err
	}
	for _, q := range quotas {
		slices.SortFunc(q.Entity,
			func(a, b kadm.ClientQuotaEntityComponent) int { return strings.Compare(a.Type, b.Type) })
		for _, value := range q.Values {
			lines = append(lines, fmt.Sprint("quota ", q.Entity, " ", value))
		}
	}
	slices.Sort(lines)
	return lines, nil
}
