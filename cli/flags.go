package cli

import (
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"blumfeld/broker"
	"blumfeld/broker/config"
	"blumfeld/broker/config/provider"
	"blumfeld/cli/container"
	"blumfeld/cli/secure"
	"blumfeld/internal/clusterfile"
	"blumfeld/internal/mirror/mirrorcmd"
)

// options is the parsed command line.
type options struct {
	properties config.Properties
	topics     []config.NewTopic // the broker creates them at its start
	init       *clusterfile.File // nil without --init
	temporary  bool              // run a broker for tests, and delete its data at the end
	secure     bool
	join       broker.JoinOptions
	faults     faultOptions
	trace      string
	debug      string // address that serves Go's profiles, or ""
	logLevel   slog.Level
	container  bool                   // the process runs in a container
	image      *container.Setup       // nil outside of a container
	clusterID  string                 // id of a new cluster; "": a random id
	password   func() (string, error) // see broker.Config.ConsolePassword
	warnings   []config.Warning       // about what the properties leave out
}

// propertyFlags returns the properties that have a flag of their own. The flag has
// the name of the property, with dashes instead of dots.
func propertyFlags() []string {
	return []string{
		config.ListenersKey.Name(), config.AdvertisedListeners.Name(), config.LogDirs.Name(), config.MetadataLogDir.Name(), config.NodeID.Name(),
		config.NumPartitions.Name(), config.AutoCreateTopicsEnable.Name(), config.MessageMaxBytes.Name(),
		config.LogRetentionMs.Name(), config.LogRetentionBytes.Name(), config.LogSegmentBytes.Name(),
	}
}

// flags holds the flags and their values.
type flags struct {
	*pflag.FlagSet
	overrides  []string
	topics     []string
	init       string
	temporary  bool
	secure     bool
	durable    bool
	join       joinFlags
	sample     mirrorcmd.Sample
	file       string
	container  bool
	clusterID  string
	tier       string
	console    string
	trace      string
	debug      string
	level      string
	logFormat  string
	byProperty map[string]*string // values of propertyFlags
}

func newFlags(getenv func(string) string) *flags {
	f := &flags{FlagSet: pflag.NewFlagSet("blumfeld", pflag.ContinueOnError), byProperty: make(map[string]*string)}
	f.SortFlags = false
	defaults, _, _ := config.Parse(config.Properties{config.LogDirs.Name(): broker.DefaultLogDir(getenv)})
	for _, key := range propertyFlags() {
		d, ok := config.BrokerDefs().Lookup(key)
		if !ok {
			panic("no property " + key)
		}
		value, _ := defaults.Lookup(key)
		f.byProperty[key] = f.String(strings.ReplaceAll(key, ".", "-"), value, d.Doc)
	}
	f.StringArrayVar(&f.overrides, "override", nil, "set a broker property as key=value; repeatable")
	f.StringArrayVar(&f.topics, "topic", nil, "create this topic at startup if it does not exist: name:partitions:replicas,key=value, where only the name is required; "+
		"repeatable; the environment variable "+topicsVariable+" is equivalent")
	f.StringVar(&f.init, "init", "", "before reporting ready and after each reset, create the missing topics, seed records, "+
		"schemas, users, ACLs, quotas and group settings of this cluster file")
	f.BoolVar(&f.temporary, "temporary", false, "for tests: listen on a free port and store data in a temporary directory that is deleted on exit; "+
		"if standard input is a pipe, exit when it closes")
	f.BoolVar(&f.secure, "secure", false, "enable TLS, SCRAM and ACLs on a single node or with --join: create a certificate and the admin user, and write client "+
		"configuration files to client/ in the data directory")
	f.BoolVar(&f.durable, "durable", false, "flush every write to disk before acknowledging it, so that acks=all writes "+
		"and transactions survive a power loss on all nodes; set it on every broker")
	f.StringVar(&f.tier, "tier", "", "enable tiered storage: topics with remote.storage.enable store older records in s3://BUCKET/PREFIX or file:///DIRECTORY")
	f.StringVar(&f.clusterID, "cluster-id", "", "ID for a new cluster, as in kafka-storage format; random by default")
	f.sample.AddFlags(f.FlagSet)
	f.addJoinFlags()
	f.addFaultFlags()
	f.StringVar(&f.file, "config", "", "read broker properties from this file; flags override its values; the file can also be passed as an argument, as with kafka-server-start")
	f.BoolVar(&f.container, "container", false, "run in a container: also read broker properties from "+mountedProperties+
		" and from the environment, like the Apache, Confluent, Bitnami and wurstmeister images")
	f.StringVar(&f.console, "console", "", "allow remote access to the console and /metrics, protected by the password in this file")
	f.StringVar(&f.trace, "trace", "", `print each request and response as a line of JSON: "all", or API names such as "Produce,Fetch"`)
	f.StringVar(&f.debug, "debug-address", "", "serve Go pprof profiles (CPU, heap, mutex, block) on this host:port, without authentication")
	f.StringVar(&f.level, "log-level", "warn", "minimum log level: debug, info, warn or error")
	f.StringVar(&f.logFormat, "log-format", "text", "log format on standard error: text, or json for one object per line")
	return f
}

// options returns what the parsed flags mean. `serves` is false for a subcommand.
func (f *flags) options(serves bool, env environment) (o options, err error) {
	o = options{trace: f.trace, debug: f.debug, container: f.container, temporary: serves && f.temporary, secure: f.secure, clusterID: f.clusterID}
	if err := checkClusterID("--cluster-id", f.clusterID); err != nil {
		return options{}, err
	} else if strings.ContainsAny(f.clusterID, `/\`) {
		return options{}, fmt.Errorf("--cluster-id=%q must not contain a slash, because tiered storage uses the ID as a key prefix", f.clusterID)
	}
	if value := env.get(secureVariable); f.container && value != "" && !f.Changed("secure") {
		if o.secure, err = strconv.ParseBool(value); err != nil {
			return options{}, fmt.Errorf("%s=%.40q: must be true or false", secureVariable, value)
		}
	}
	if err := o.logLevel.UnmarshalText([]byte(f.level)); err != nil {
		return options{}, fmt.Errorf("--log-level: %w", err)
	}
	if serves {
		if o.faults, err = f.faultOptions(env); err != nil {
			return options{}, err
		}
		if o.topics, err = parseTopics(f.topics, container.Topics(env, env.get(topicsVariable))); err != nil {
			return options{}, err
		}
		if o.init, err = f.loadInit(env); err != nil {
			return options{}, err
		}
		if o.password, err = findPassword(f.console, f.container, env); err != nil {
			return options{}, fmt.Errorf("cannot read the console password: %w", err)
		}
	}
	if f.container && f.file == "" {
		f.file = mounted()
	}
	file := config.File{Literal: config.Properties{}}
	if f.file != "" {
		if file, err = readProperties(f.file); err != nil {
			return options{}, err
		}
	}
	earlier := o
	if err := f.gather(&o, file.Properties, env); err != nil {
		return options{}, err
	}
	if err := o.readOtherImages(env, f.file != "", serves); err != nil {
		return options{}, err
	}
	resolved, warnings, err := provider.Resolve(o.properties, env)
	if err != nil {
		return options{}, err
	}
	o.properties, o.warnings = resolved, slices.Concat(file.Warnings, o.warnings, warnings)
	if f.container {
		f.join.readEnvironment(env)
	}
	if o.join, err = f.join.options(o.properties); err != nil {
		return options{}, err
	}
	if o.secure {
		if err := secure.Check(o.properties); err != nil {
			return options{}, err
		}
	}
	if err := o.complete(env); err != nil {
		return options{}, err
	}
	if !o.temporary && file.Literal != nil && f.gather(&earlier, file.Literal, env) == nil && earlier.complete(env) == nil {
		err = checkEarlierData(earlier.properties, o.properties)
	}
	if err == nil && serves {
		err = o.checkZooKeeper()
	}
	return o, err
}

// gather sets the properties that the user has given. Their sources are, in this order: the file, the environment of a container, the
// flags of propertyFlags, and --override. Each source overrides the sources before it.
func (f *flags) gather(o *options, file config.Properties, env environment) error {
	o.properties = config.Properties{}
	maps.Copy(o.properties, file)
	if f.container {
		if err := o.readEnvironment(env); err != nil {
			return err
		}
		if value := env.get(durableVariable); value != "" {
			o.properties[config.Durable.Name()] = value
		}
	}
	for key, value := range f.byProperty {
		if f.Changed(strings.ReplaceAll(key, ".", "-")) {
			o.properties[key] = *value
		}
	}
	if f.Changed("durable") {
		o.properties[config.Durable.Name()] = strconv.FormatBool(f.durable)
	}
	if f.Changed("tier") {
		o.properties[config.Tier.Name()] = f.tier
	}
	for _, arg := range f.overrides {
		key, value, err := config.ParseOverride(arg)
		if err != nil {
			return err
		}
		o.properties[key] = value
	}
	return nil
}

// complete adds the defaults that depend on where the process runs.
func (o *options) complete(env environment) error {
	if o.container {
		return o.completeContainer()
	}
	if o.properties[config.LogDirs.Name()] == "" && o.properties[config.LogDir.Name()] == "" && !o.temporary {
		o.properties[config.LogDirs.Name()] = broker.DefaultLogDir(env.get)
	}
	return nil
}

func readProperties(path string) (config.File, error) {
	in, err := os.Open(path)
	if err != nil {
		return config.File{}, fmt.Errorf("cannot read properties file: %w", err)
	}
	defer in.Close()
	file, err := config.ReadFile(in)
	if err != nil {
		return config.File{}, fmt.Errorf("invalid properties file %s: %w", path, err)
	}
	return file, nil
}
