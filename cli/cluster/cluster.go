// Package cluster implements `blumfeld cluster`. It owns the flags and the text and JSON output, and does not contain
// Kafka requests (see package admin) or broker internals.
package cluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/admin"
	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
)

// Command returns `blumfeld cluster`.
func Command(c *call.Call) *cobra.Command {
	return call.Family("cluster", "Inspect and manage brokers and controllers",
		statusCommand(c), configCommand(c), balanceCommand(c), drainCommand(c), moveCommand(c), dirsCommand(c), electCommand(c), featuresCommand(c),
		transactionsCommand(c), controllersCommand(c), unregisterCommand(c), straysCommand(c), auditCommand(c),
		applyCommand(c), exportCommand(c))
}

// run returns the RunE of a command that needs the cluster.
func run(c *call.Call, work func(ctx context.Context, a *admin.Client, args []string) error) func(*cobra.Command, []string) error {
	return c.RunAdmin(func(ctx context.Context, a *call.Admin, args []string) error { return work(ctx, a.Client, args) })
}

// parent gives subcommands to a command that also does something itself, without operands.
func parent(cmd *cobra.Command, members ...*cobra.Command) *cobra.Command {
	cmd.SuggestionsMinimumDistance, cmd.ValidArgsFunction = 2, cobra.NoFileCompletions
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			return call.UnknownCommand(cmd, args[0])
		}
		return nil
	}
	cmd.AddCommand(members...)
	return cmd
}

// checkGaps returns an error if the results that a command has printed lack something.
func checkGaps(a *admin.Client) error {
	if len(a.Gaps()) > 0 {
		return &admin.Error{Text: "the result is incomplete"} // RunAdmin shows the gaps, and chooses the exit code
	}
	return nil
}

// completion completes one of the names that `list` finds.
func completion(c *call.Call, list func(context.Context, *admin.Client) []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		return c.Complete(cmd, args, prefix, func(ctx context.Context, _ *kadm.Client) []string {
			client, err := c.Client()
			if err != nil {
				return nil
			}
			return list(ctx, admin.New(client))
		})
	}
}

// completeBrokers completes the id of a broker.
func completeBrokers(c *call.Call) cobra.CompletionFunc {
	return completion(c, func(ctx context.Context, a *admin.Client) (ids []string) {
		if m, err := a.Metadata(ctx, []string{}); err == nil {
			for _, b := range m.Brokers {
				ids = append(ids, fmt.Sprint(b.ID))
			}
		}
		return ids
	})
}

func nodeID(word string) (int32, error) {
	id, err := strconv.ParseInt(word, 10, 32)
	if err != nil || id < 0 {
		return 0, call.Errorf(call.Usage, "invalid node ID %q", word).Try("See blumfeld cluster status.")
	}
	return int32(id), nil
}

func findNode(l *admin.Layout, id int32) (*admin.Node, error) {
	n, err := l.Node(id)
	if err != nil {
		return nil, call.Errorf(call.NotFound, "%w", err).Try("See blumfeld cluster status.")
	}
	return n, nil
}

// selection names partitions: those of some topics, or of all.
type selection struct {
	topics     []string
	partitions []int32
}

func (s *selection) addFlag(cmd *cobra.Command) {
	cmd.Flags().Int32SliceVarP(&s.partitions, "partitions", "p", nil, "restrict to these partition `NUMBERS`")
	cmd.Flag("partitions").DefValue = "" // the help would say "default []"
}

func (s selection) has(p admin.Place) bool {
	return (len(s.topics) == 0 || slices.Contains(s.topics, p.Topic)) && (len(s.partitions) == 0 || slices.Contains(s.partitions, p.Partition))
}

// in returns the selected partitions. All that the user has named must exist.
func (s selection) in(l *admin.Layout) (found []*admin.Partition, err error) {
	if len(s.topics) == 0 && len(s.partitions) > 0 {
		return nil, call.Errorf(call.Usage, "--partitions requires a topic")
	}
	for _, name := range s.topics {
		i := slices.IndexFunc(l.Topics, func(t *admin.Topic) bool { return t.Name == name })
		if i < 0 {
			return nil, &admin.Error{Code: kerr.UnknownTopicOrPartition, Text: fmt.Sprintf("topic %q does not exist", name)}
		}
		for _, n := range s.partitions {
			if _, err := l.Topics[i].Partition(n); err != nil {
				return nil, err
			}
		}
	}
	for _, t := range l.Topics {
		for _, p := range t.Partitions {
			if s.has(p.Place()) {
				found = append(found, p)
			}
		}
	}
	return found, nil
}

// topicPartition is a partition in JSON.
type topicPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

func (p topicPartition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

// list makes JSON print [] instead of null.
func list[T any](values []T) []T { return append([]T{}, values...) }

// size returns "" for an unknown size.
func size(bytes int64) string {
	if bytes < 0 {
		return ""
	}
	return terminal.Bytes(bytes)
}

// printList prints rows as JSON or as a table. Without rows, people get the sentence `none`.
func printList[Row any](c *call.Call, rows []Row, none string, table func(*terminal.Terminal, []Row) error) error {
	return c.Print(list(rows), func() error {
		if len(rows) == 0 {
			c.Notef("%s\n", none)
			return nil
		}
		return table(c.Terminal, rows)
	})
}
