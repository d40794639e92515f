package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/broker/config"
	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
	"blumfeld/internal/lib/units"
)

type property struct {
	Name      string  `json:"name"`
	Value     *string `json:"value"` // null: none, or secret
	Source    string  `json:"source"`
	ReadOnly  bool    `json:"read_only"`
	Sensitive bool    `json:"sensitive"`
}

// owner has the flags that say whose configuration is meant.
type owner struct {
	broker, loggers, group, metrics string
}

func (o *owner) addFlags(c *call.Call, cmd *cobra.Command) *cobra.Command {
	flags := cmd.Flags()
	flags.Var(nonEmpty{&o.broker}, "broker", "select the broker with this `ID`")
	flags.Var(nonEmpty{&o.loggers}, "loggers", "select the log levels of broker `ID`; changes last until it restarts")
	flags.Var(nonEmpty{&o.group}, "group", "select the group with this `NAME`")
	flags.Var(nonEmpty{&o.metrics}, "client-metrics", "select the client metrics subscription with this `NAME`")
	cmd.MarkFlagsMutuallyExclusive("broker", "loggers", "group", "client-metrics")
	cmd.RegisterFlagCompletionFunc("broker", completeBrokers(c))
	cmd.RegisterFlagCompletionFunc("loggers", completeBrokers(c))
	cmd.RegisterFlagCompletionFunc("group", c.Groups)
	cmd.ValidArgsFunction = completion(c, func(ctx context.Context, a *admin.Client) (keys []string) {
		found, _ := o.read(ctx, a)
		for _, p := range found {
			keys = append(keys, p.Name)
		}
		return keys
	})
	return cmd
}

// nonEmpty is a flag that refuses "". Otherwise an unset variable in a script would turn a change of one broker into a change of all.
type nonEmpty struct{ value *string }

func (f nonEmpty) String() string { return *f.value }
func (f nonEmpty) Type() string   { return "string" }
func (f nonEmpty) Set(s string) error {
	if *f.value = s; s == "" {
		return errors.New("must not be empty")
	}
	return nil
}

// resource also returns a name for people, and the id of a broker that is alive.
func (o *owner) resource(ctx context.Context, a *admin.Client) (r admin.Resource, name, alive string, err error) {
	m, err := a.Metadata(ctx, []string{})
	if err != nil {
		return r, "", "", err
	}
	var ids []string
	for _, b := range m.Brokers {
		ids, alive = append(ids, fmt.Sprint(b.ID)), fmt.Sprint(m.Brokers[0].ID)
	}
	switch id := o.broker + o.loggers; {
	case o.group != "":
		return admin.Resource{Type: kmsg.ConfigResourceTypeGroupConfig, Name: o.group}, "group " + o.group, alive, nil
	case o.metrics != "":
		return admin.Resource{Type: kmsg.ConfigResourceTypeClientMetrics, Name: o.metrics}, "subscription " + o.metrics, alive, nil
	case id == "":
		return admin.Resource{Type: kmsg.ConfigResourceTypeBroker}, "all brokers", alive, nil
	case !slices.Contains(ids, id):
		return r, "", "", call.Errorf(call.NotFound, "broker %q is unknown or not running", id).Try("See blumfeld cluster status.")
	case o.loggers != "":
		return admin.Resource{Type: kmsg.ConfigResourceTypeBrokerLogger, Name: id}, "the loggers of broker " + id, alive, nil
	default:
		return admin.Resource{Type: kmsg.ConfigResourceTypeBroker, Name: id}, "broker " + id, alive, nil
	}
}

func (o *owner) read(ctx context.Context, a *admin.Client) ([]admin.Property, error) {
	r, _, alive, err := o.resource(ctx, a)
	if err != nil {
		return nil, err
	}
	if r.Name == "" { // the defaults alone would be only the few keys that somebody has set
		r.Name = alive
	}
	return a.Properties(ctx, r)
}

func configCommand(c *call.Call) *cobra.Command {
	var o owner
	var all bool
	cmd := o.addFlags(c, &cobra.Command{
		Use: "config [KEY...]", Short: "Show broker, group or logger configuration", Args: cobra.ArbitraryArgs,
		Long: "Show the given keys, or all keys with non-default values. By default, the broker with the lowest ID is shown.\n" +
			"The source is `cluster` for a cluster-wide value, `broker` for a per-broker value, and `start` for a value from the\nbroker's properties file or flags.",
		Example: "  blumfeld cluster config\n  blumfeld cluster config --broker 2 log.retention.ms\n  blumfeld cluster config --group packers --all",
		RunE: run(c, func(ctx context.Context, a *admin.Client, keys []string) error {
			found, err := o.read(ctx, a)
			if err != nil {
				return err
			}
			for _, key := range keys {
				if !slices.ContainsFunc(found, func(p admin.Property) bool { return p.Name == key }) {
					return o.notDescribed(key)
				}
			}
			var rows []property
			for _, p := range found {
				if slices.Contains(keys, p.Name) || len(keys) == 0 && (all || p.Source != kmsg.ConfigSourceDefaultConfig) {
					rows = append(rows, property{p.Name, p.Value, sourceName(p.Source), p.ReadOnly, p.IsSensitive})
				}
			}
			return printList(c, rows, "All keys have their default values. Use --all to show them.", propertyTable)
		}),
	})
	cmd.Flags().BoolVarP(&all, "all", "a", false, "include keys with default values")
	cmd.AddCommand(o.addFlags(c, c.Asks(&cobra.Command{
		Use: "set KEY=VALUE...", Short: "Set dynamic configuration (cluster-wide by default)", Args: cobra.MinimumNArgs(1),
		Example: "  blumfeld cluster config set message.max.bytes=4MiB\n  blumfeld cluster config set --loggers 1 root=DEBUG\n" +
			"  blumfeld cluster config set --group packers share.auto.offset.reset=earliest",
		RunE: run(c, func(ctx context.Context, a *admin.Client, args []string) error {
			return o.change(ctx, c, a, kmsg.IncrementalAlterConfigOpSet, args)
		}),
	})), o.addFlags(c, c.Asks(&cobra.Command{
		Use: "unset KEY...", Short: "Remove dynamic configuration overrides", Args: cobra.MinimumNArgs(1),
		Example: "  blumfeld cluster config unset message.max.bytes\n  blumfeld cluster config unset --broker 2 log.cleaner.threads",
		RunE: run(c, func(ctx context.Context, a *admin.Client, args []string) error {
			return o.change(ctx, c, a, kmsg.IncrementalAlterConfigOpDelete, args)
		}),
	})))
	return cmd
}

// notDescribed explains a key that DescribeConfigs lacks. It lists some group keys, such as the queue settings, only if
// they are set.
func (o *owner) notDescribed(key string) error {
	if def, known := config.GroupDefs().Lookup(key); known && o.group != "" {
		return call.Errorf(call.NotFound, "%s is not set for this group; its default is %q", key, def.Default)
	}
	return call.Errorf(call.NotFound, "%w", o.suggest(fmt.Errorf("unknown key %q", key), key)).
		Try("Use --all to list the keys, and blumfeld cluster config set KEY=VALUE to change one.")
}

func (o *owner) change(ctx context.Context, c *call.Call, a *admin.Client, op kmsg.IncrementalAlterConfigOp, args []string) error {
	var operations []admin.Operation
	var keys []string
	set, verb, form := op == kmsg.IncrementalAlterConfigOpSet, "Unset", "KEY"
	if set {
		verb, form = "Set", "KEY=VALUE"
	}
	for _, arg := range args {
		key, value, hasValue := strings.Cut(arg, "=")
		if key == "" || hasValue != set {
			return call.Errorf(call.Usage, "invalid argument for %q: expected %s", key, form) // the value can be a password
		}
		operation := admin.Operation{Name: key, Op: op}
		if set {
			var err error
			if value, err = units.Resolve(key, value); err != nil {
				return call.Errorf(call.Failed, "%w", err).Try("Nothing was changed.")
			}
			operation.Value = &value
		}
		operations, keys = append(operations, operation), append(keys, key)
	}
	r, name, _, err := o.resource(ctx, a)
	if err != nil {
		return err
	}
	if set && r.Type == kmsg.ConfigResourceTypeBroker {
		if err := o.checkKeys(ctx, a, keys); err != nil {
			return err
		}
	}
	if err := confirmRetention(ctx, c, r, verb, name, args); err != nil {
		return err
	}
	switch err := a.Configure(ctx, map[admin.Resource][]admin.Operation{r: operations}); {
	case errors.Is(err, kerr.InvalidConfig), errors.Is(err, kerr.InvalidRequest):
		return call.Errorf(call.Failed, "%w", o.suggest(err, keys...)).Try("Nothing was changed. Run blumfeld cluster config --all to list the keys and see which require a restart.")
	case err != nil:
		return err
	}
	return c.Print(struct {
		Keys []string `json:"keys"`
	}{keys}, func() error { c.Printf("%s %s for %s.\n", verb, strings.Join(keys, ", "), name); return nil })
}

// confirmRetention asks before a change that can make the brokers delete records, as `topic alter` does for one topic.
func confirmRetention(ctx context.Context, c *call.Call, r admin.Resource, verb, name string, args []string) error {
	keys := []string{config.LogRetentionMs.Name(), config.LogRetentionBytes.Name(), config.LogCleanupPolicy.Name(),
		config.LogCleanerDeleteRetentionMs.Name(), config.LogCleanerMinCompactionLagMs.Name()}
	risky := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { // the others can have a password
		key, _, _ := strings.Cut(arg, "=")
		return !slices.Contains(keys, key)
	})
	if r.Type != kmsg.ConfigResourceTypeBroker || len(risky) == 0 {
		return nil
	}
	return c.Confirm(ctx, "Change the configuration of "+name+"?", func(t *terminal.Terminal) {
		t.Printf("%s %s for %s.\n", verb, strings.Join(risky, ", "), name)
		t.Printf("This may delete currently retained records in every topic that does not override the setting.\n")
	})
}

// checkKeys refuses a misspelled key. A broker would store it for a plugin, without a word.
func (o *owner) checkKeys(ctx context.Context, a *admin.Client, keys []string) error {
	known, err := o.read(ctx, a)
	for _, key := range keys {
		if err == nil && !admin.IsUnlisted(key) && !slices.ContainsFunc(known, func(p admin.Property) bool { return p.Name == key }) {
			return call.Errorf(call.NotFound, "%w", o.suggest(fmt.Errorf("unknown broker configuration key %q", key), key)).
				Try("See blumfeld cluster config --all. For a topic, see blumfeld topic alter.")
		}
	}
	return err
}

// suggest adds the right spelling of a key to an error.
func (o *owner) suggest(err error, keys ...string) error {
	switch {
	case o.loggers != "":
		return err
	case o.group != "":
		return config.GroupDefs().Suggest(err, keys...)
	case o.metrics != "":
		return config.ClientMetricsDefs().Suggest(err, keys...)
	}
	return config.BrokerDefs().Suggest(err, slices.DeleteFunc(slices.Clone(keys), admin.IsUnlisted)...)
}

func sourceName(s kmsg.ConfigSource) string {
	switch s {
	case kmsg.ConfigSourceDynamicDefaultBrokerConfig:
		return "cluster"
	case kmsg.ConfigSourceDynamicBrokerConfig, kmsg.ConfigSourceDynamicBrokerLoggerConfig:
		return "broker"
	case kmsg.ConfigSourceStaticBrokerConfig:
		return "start"
	}
	return strings.ToLower(strings.TrimSuffix(s.String(), "_CONFIG")) // default, group, client_metrics
}

func propertyTable(t *terminal.Terminal, rows []property) error {
	table := t.Table("key", "source", "change", "value") // a value can be long
	for _, p := range rows {
		change, value := "live", ""
		if p.ReadOnly {
			change = "restart"
		}
		if p.Value != nil {
			value = *p.Value
		} else if p.Sensitive {
			value = "(secret)"
		}
		table.Row(p.Name, p.Source, change, value)
	}
	return table.Flush()
}
