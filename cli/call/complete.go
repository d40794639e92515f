package call

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"blumfeld/cli/terminal"
)

// completionTimeout is how long the tab key may block a shell.
const completionTimeout = 2 * time.Second

// Topics completes the name of a topic.
func (c *Call) Topics(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return c.Complete(cmd, args, prefix, func(ctx context.Context, admin *kadm.Client) []string {
		topics, _ := admin.ListTopicsWithInternal(ctx)
		if !strings.HasPrefix(prefix, "_") {
			topics.FilterInternal()
		}
		return topics.Names()
	})
}

// Groups completes the name of a group.
func (c *Call) Groups(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return c.Complete(cmd, args, prefix, func(ctx context.Context, admin *kadm.Client) []string {
		groups, _ := admin.ListGroups(ctx)
		return groups.Groups()
	})
}

// First completes only the first operand.
func First(complete cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return complete(cmd, args, prefix)
	}
}

// Complete completes one of the names that `list` finds in the cluster.
func (c *Call) Complete(cmd *cobra.Command, args []string, prefix string, list func(context.Context, *kadm.Client) []string) ([]string, cobra.ShellCompDirective) {
	defer c.Close()
	c.command = cmd
	client, err := c.Client()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	defer cancel()
	return slices.DeleteFunc(list(ctx, kadm.NewClient(client)), func(name string) bool {
		// Any client can name a group, and cobra's script for bash expands what it gets.
		unsafe := terminal.Escape(name) != name || strings.ContainsAny(name, " !\"#$&'()*;<>?[\\]`{|}~")
		return unsafe || !strings.HasPrefix(name, prefix) || slices.Contains(args, name)
	}), cobra.ShellCompDirectiveNoFileComp
}
