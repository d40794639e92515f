package schemas

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/admin"
	"blumfeld/broker/config"
	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
)

func adoptCommand(c *call.Call) *cobra.Command {
	return c.Asks(&cobra.Command{
		Use: "adopt", Short: "Let this cluster's registry write to a topic _schemas that another registry has filled", Args: cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions, Example: `  blumfeld schema adopt`,
		RunE: c.RunAdmin(func(ctx context.Context, a *call.Admin, _ []string) error {
			t, err := a.Topic(ctx, schemasTopic)
			if errors.Is(err, kerr.UnknownTopicOrPartition) {
				return call.Errorf(call.NotFound, "there is no topic %s", schemasTopic).Try("The first registration creates it, and needs no adoption.")
			}
			if err != nil {
				return err
			}
			if len(t.Partitions) != 1 {
				return call.Errorf(call.Failed, "the topic %s has %d partitions, and a registry writes only to a topic with one", schemasTopic, len(t.Partitions)).
					Try("Copy its records into a topic with one partition.")
			}
			m, err := a.Metadata(ctx, []string{schemasTopic})
			if err != nil {
				return err
			}
			settings, err := a.Settings(ctx, schemasTopic)
			if err != nil {
				return err
			}
			owner := config.TopicSchemaRegistryOwner.Name()
			changed := settings.Value(owner) != m.ClusterID
			if changed {
				set := func(name, value string) admin.Change {
					return admin.Change{Old: admin.Setting{Name: name, Value: settings.Value(name)}, Value: &value}
				}
				err := adopt(ctx, c, a, set(owner, m.ClusterID), set(config.TopicCleanupPolicy.Name(), "compact"),
					set(config.TopicFlushMessages.Name(), "1"), set(config.TopicUncleanLeaderElectionEnable.Name(), "false"))
				if err != nil {
					return err
				}
			}
			return c.Print(map[string]any{"topic": schemasTopic, "owner": m.ClusterID, "changed": changed}, func() error {
				c.Printf("The topic %s belongs to the registry of this cluster.\n", schemasTopic)
				return nil
			})
		}),
	})
}

func adopt(ctx context.Context, c *call.Call, a *call.Admin, changes ...admin.Change) error {
	if err := a.CheckChanges(ctx, schemasTopic, changes...); err != nil {
		return fmt.Errorf("cannot adopt the topic %s: %w", schemasTopic, err)
	}
	err := c.Confirm(ctx, "Adopt the topic?", func(out *terminal.Terminal) {
		table := out.Table("key", "now", "then")
		for _, change := range changes {
			table.Row(change.Old.Name, change.Old.Value, *change.Value)
		}
		table.Flush()
		out.Printf("First stop each registry and mirror that writes to %s: two writers can give one id to two schemas.\n", schemasTopic)
	})
	if err != nil {
		return err
	}
	return a.AlterTopic(ctx, schemasTopic, changes...)
}
