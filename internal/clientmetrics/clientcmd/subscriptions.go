package clientcmd

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/broker/config"
	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
	"blumfeld/internal/clientmetrics"
)

type subscription struct {
	Name       string   `json:"name"`
	IntervalMs int      `json:"interval_ms"`
	Match      []string `json:"match"`
	Metrics    []string `json:"metrics"`
}

func resource(name string) admin.Resource {
	return admin.Resource{Type: kmsg.ConfigResourceTypeClientMetrics, Name: name}
}

func nameIn(args []string) string {
	if len(args) == 0 {
		return "default"
	}
	return args[0]
}

func standard() (names []string) {
	for _, m := range clientmetrics.Standard() {
		names = append(names, m.Name)
	}
	return names
}

func subscribeCommand(c *call.Call) *cobra.Command {
	var interval time.Duration
	var metrics, match []string
	cmd := &cobra.Command{
		Use: "subscribe [NAME]", Short: "Ask clients to push their metrics", Args: cobra.MaximumNArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		Long: "Create or replace a subscription; without a name, the one called default. Clients that were started while the cluster had no\n" +
			"subscription need a restart. With --metrics none they push nothing, but ask for a subscription in each interval.",
		Example: "  blumfeld client subscribe\n  blumfeld client subscribe checkout --match 'client_id=checkout.*' --metrics all --interval 5s\n" +
			"  blumfeld client subscribe standby --metrics none",
		RunE: c.RunAdmin(func(ctx context.Context, a *call.Admin, args []string) error {
			if interval < 100*time.Millisecond || interval > time.Hour {
				return call.Errorf(call.Usage, "--interval must be between 100ms and 1h")
			}
			if slices.ContainsFunc(match, func(m string) bool { return strings.Contains(m, ",") }) {
				return call.Errorf(call.Usage, "Kafka's subscriptions cannot have a comma in an expression").Try("Repeat --match for each property.")
			}
			s := subscription{nameIn(args), int(interval.Milliseconds()), append([]string{}, match...), expand(metrics)}
			before, err := a.Subscriptions(ctx)
			first := err == nil && len(before) == 0 // the right to list is not needed
			switch err := a.Configure(ctx, map[admin.Resource][]admin.Operation{resource(s.Name): {
				{Name: config.ClientMetrics.Name(), Value: new(strings.Join(s.Metrics, ","))},
				{Name: config.ClientMetricsMatch.Name(), Value: new(strings.Join(s.Match, ","))},
				{Name: config.ClientMetricsIntervalMs.Name(), Value: new(strconv.Itoa(s.IntervalMs))},
			}}); {
			case errors.Is(err, kerr.InvalidConfig), errors.Is(err, kerr.InvalidRequest):
				return call.Errorf(call.Failed, "%w", err).Try("Nothing has changed. See blumfeld client subscribe --help.")
			case err != nil:
				return err
			}
			return c.Print(s, func() error {
				c.Printf("Stored the subscription %s. To see the metrics, run: blumfeld client list\n", s.Name)
				if first {
					c.Printf("Clients that are already running need a restart.\n")
				} else {
					c.Printf("Running clients learn of it with their next push, or within 5 minutes.\n")
				}
				return nil
			})
		}),
	}
	cmd.Flags().DurationVar(&interval, "interval", 30*time.Second, "the time between two pushes")
	cmd.Flags().StringSliceVar(&metrics, "metrics", []string{"standard"}, "the `PREFIXES` of names, such as org.apache.kafka.producer., or standard, all or none")
	cmd.Flags().StringArrayVar(&match, "match", nil, "only clients with `PROPERTY=REGEX`: client_id, client_instance_id, client_software_name, "+
		"client_software_version, client_source_address or client_source_port; can be repeated")
	return cmd
}

// expand replaces the words of --metrics. Kafka refuses a list with duplicates.
func expand(words []string) []string {
	prefixes := []string{}
	for _, word := range words {
		switch word = strings.TrimSpace(word); word {
		case "all", "*":
			return []string{"*"}
		case "standard":
			prefixes = append(prefixes, standard()...)
		case "none", "":
		default:
			prefixes = append(prefixes, word)
		}
	}
	slices.Sort(prefixes)
	return slices.Compact(prefixes)
}

// abridge is the reverse of expand.
func abridge(prefixes []string) []string {
	others := slices.DeleteFunc(slices.Clone(prefixes), func(p string) bool { return slices.Contains(standard(), p) })
	switch {
	case len(prefixes) == 0:
		return []string{"none"}
	case slices.Contains(prefixes, "*"):
		return []string{"all"}
	case len(prefixes)-len(others) == len(standard()):
		return append([]string{"standard"}, others...)
	}
	return prefixes
}

func subscriptionsCommand(c *call.Call) *cobra.Command {
	return &cobra.Command{
		Use: "subscriptions", Short: "List the subscriptions", Args: cobra.NoArgs, ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  blumfeld client subscriptions",
		RunE: c.RunAdmin(func(ctx context.Context, a *call.Admin, _ []string) error {
			names, err := a.Subscriptions(ctx)
			if err != nil {
				return err
			}
			all := []subscription{}
			for _, name := range names {
				properties, err := a.Properties(ctx, resource(name))
				if err != nil {
					return err
				}
				settings := make(map[string]string)
				for _, p := range properties {
					if p.Value != nil {
						settings[p.Name] = *p.Value
					}
				}
				all = append(all, subscription{name, config.ClientMetricsIntervalMs.Of(settings),
					append([]string{}, config.ClientMetricsMatch.Of(settings)...), append([]string{}, config.ClientMetrics.Of(settings)...)})
			}
			return c.Print(all, func() error {
				if len(all) == 0 {
					c.Notef("There is no subscription. To make one, run: blumfeld client subscribe\n")
					return nil
				}
				table := c.Table("name", "interval", "match", "metrics")
				for _, s := range all {
					table.Row(s.Name, config.Millis(s.IntervalMs), terminal.List(s.Match), terminal.List(abridge(s.Metrics)))
				}
				return table.Flush()
			})
		}),
	}
}

func unsubscribeCommand(c *call.Call) *cobra.Command {
	return &cobra.Command{
		Use: "unsubscribe [NAME]", Short: "Delete a subscription; without a name, the one called default", Args: cobra.MaximumNArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  blumfeld client unsubscribe\n  blumfeld client unsubscribe checkout",
		RunE: c.RunAdmin(func(ctx context.Context, a *call.Admin, args []string) error {
			name := nameIn(args)
			if names, err := a.Subscriptions(ctx); err == nil && !slices.Contains(names, name) {
				return call.Errorf(call.NotFound, "there is no subscription %q", name).Try("blumfeld client subscriptions lists them.")
			}
			var deletions []admin.Operation
			for d := range config.ClientMetricsDefs().All() {
				deletions = append(deletions, admin.Operation{Name: d.Name, Op: kmsg.IncrementalAlterConfigOpDelete})
			}
			if err := a.Configure(ctx, map[admin.Resource][]admin.Operation{resource(name): deletions}); err != nil {
				return err
			}
			return c.Print(map[string]string{"name": name}, func() error { c.Printf("Deleted the subscription %s.\n", name); return nil })
		}),
	}
}
