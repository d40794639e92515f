package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"blumfeld/internal/lib/backoff"
)

// Exit codes of the CLI.
const (
	failed = 1
	drift  = 5
	denied = 6
)

const noChanges = `\ANo changes`

// filled is the number of lines that describe returns after fill.
const filled = 5 + 8 + 12 + 4

func (s *site) kafkaToBlumfeld(ctx context.Context) error {
	want, err := describe(ctx, s.kafka.client)
	for err == nil && len(want) < filled && backoff.Sleep(ctx, 100*time.Millisecond) { // Kafka applies changes later
		want, err = describe(ctx, s.kafka.client)
	}
	if err != nil {
		return err
	}
	exported, err := s.run(ctx, command{config: s.kafka.config, args: "cluster export"})
	if err != nil {
		return err
	}
	_, err = s.run(ctx,
		apply(s.blumfeld.config, exported, "--dry-run", `create topic orders`).exits(drift),
		apply(s.blumfeld.config, exported, "", `(?s)Applied.*not created: ci`),
		apply(s.blumfeld.config, exported, "--dry-run --prune", noChanges))
	if err != nil {
		return err
	}

	got, err := describe(ctx, s.blumfeld.client)
	if err != nil {
		return err
	}
	if !slices.Equal(got, want) || len(want) != filled {
		return fmt.Errorf("in Kafka:\n%s\nin Blumfeld:\n%s", strings.Join(want, "\n"), strings.Join(got, "\n"))
	}
	return s.compareExports(ctx)
}

func (s *site) compareExports(ctx context.Context) error {
	var sections [2]map[string]json.RawMessage
	for i, from := range []server{s.kafka, s.blumfeld} {
		text, err := s.run(ctx, command{config: from.config, args: "cluster export --json"})
		if err != nil {
			return err
		}
		if err := json.Unmarshal([]byte(text), &sections[i]); err != nil {
			return err
		}
	}
	for _, name := range []string{"topics", "acls", "quotas"} {
		if a, b := sections[0][name], sections[1][name]; len(a) == 0 || !slices.Equal(a, b) {
			return fmt.Errorf("%s differ:\n%s\n%s", name, a, b)
		}
	}
	return nil
}

func (s *site) exportHasNoDrift(ctx context.Context) error {
	exported, err := s.run(ctx, command{config: s.blumfeld.config, args: "cluster export"})
	if err != nil {
		return err
	}
	_, err = s.run(ctx, apply(s.kafka.config, exported, "--dry-run", noChanges))
	return err
}

const application = `
topics:
  payments:
    partitions: 3
    replicas: 3
    config: {retention.ms: 30d, min.cleanable.dirty.ratio: .50}
    records: [{key: a, value: first}, {key: b, value: second}]
users:
  app: {password: {env: PASSWORD}}
acls:
  - {principal: app, allow: consumer, resources: ['topic:payments', 'group:app-*']}
quotas:
  - {user: app, consumer_byte_rate: 10MiB}
groups:
  app-share: {config: {share.auto.offset.reset: earliest}}
`

func (s *site) applyToKafka(ctx context.Context) error {
	asApp, err := s.kafkaLogin("SCRAM-SHA-512", scramModule, "app")
	if err != nil {
		return err
	}
	_, err = s.run(ctx,
		apply(s.kafka.config, application, "", `Applied 8 changes`).with("PASSWORD=app-secret"),
		apply(s.kafka.config, application, "", noChanges+`\.\n\z`).with("PASSWORD=app-secret"),
		command{config: asApp, args: "consume payments --exit", want: `\A(first\nsecond|second\nfirst)\n\z`},
		command{config: s.kafka.config, args: "cluster export",
			want: `app-share:\s+config:\s+share.auto.offset.reset: earliest`},
		apply(s.kafka.config, `schemas: {a: {format: avro, schema: '"int"'}}`, "", `no schema registry`).exits(failed))
	return err
}

func (s *site) passwordOnKafka(ctx context.Context) error {
	_, err := s.run(ctx,
		apply(s.kafka.config, application, "--dry-run", `update user app`).with("PASSWORD=new").exits(drift),
		apply(s.kafka.config, application, "", `Applied 1 change`).with("PASSWORD=new"),
		apply(s.kafka.config, application, "", noChanges).with("PASSWORD=new"))
	return err
}

// lockoutOnKafka checks that a super user is recognized, although Kafka does not disclose super.users.
func (s *site) lockoutOnKafka(ctx context.Context) error {
	asCI, err := s.kafkaLogin("SCRAM-SHA-512", scramModule, "ci")
	if err != nil {
		return err
	}
	const denyAll = "acls: [{principal: '*', deny: alter, resources: cluster}]"
	_, err = s.run(ctx,
		apply(asCI, denyAll, "", `could lock out User:ci`).exits(failed),
		apply(s.kafka.config, denyAll, "--dry-run", `create acl deny`).exits(drift))
	return err
}

func (s *site) partialViewOnKafka(ctx context.Context) error {
	asCI, err := s.kafkaLogin("SCRAM-SHA-512", scramModule, "ci")
	if err != nil {
		return err
	}
	const file = "topics: {orders: }"
	_, err = s.run(ctx,
		apply(asCI, file, "--prune --dry-run", `delete topic 2024`).exits(drift),
		apply(s.kafka.config, "acls: [{principal: ci, deny: describe, resources: 'topic:20*'}]", "", `Applied`),
		apply(asCI, file, "--prune --yes", `cannot prune topics`).exits(denied),
		apply(asCI, "topics: {2024: }", "--dry-run", `cannot describe topic 2024`).exits(denied),
		command{config: asCI, args: "cluster export", want: `\A# INCOMPLETE: topics`, code: denied})
	return err
}

func (s *site) mirroredTopicIsKept(ctx context.Context) error {
	mirror := "mirror create old payments --from " + s.kafka.addr + " --from-config " + s.kafka.config
	const file = "topics: {orders: }"
	_, err := s.run(ctx, command{config: s.blumfeld.config, args: mirror})
	if err != nil {
		return err
	}
	_, err = s.run(ctx,
		command{config: s.blumfeld.config, args: "mirror status old --wait"},
		apply(s.blumfeld.config, file, "--prune --yes", `(?s)delete topic null.*payments .* it is mirrored`),
		command{config: s.blumfeld.config, args: "cluster export", want: `topic payments is omitted`},
		command{config: s.blumfeld.config, args: "mirror promote old --yes"},
		apply(s.blumfeld.config, file, "--prune --dry-run", `delete topic payments`).exits(drift))
	return err
}

func (s *site) pruneKafka(ctx context.Context) error {
	file := strings.ReplaceAll(application, "app-share", "other-share")
	_, err := s.run(ctx,
		apply(s.kafka.config, file, "--prune --yes",
			`(?s)delete group-config app-share.*delete user ci`).with("PASSWORD=new"),
		apply(s.kafka.config, file, "--prune", noChanges).with("PASSWORD=new"),
		command{config: s.kafka.config, args: "topic list", want: `\A.*\npayments .*\n\z`})
	return err
}
