package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// This file leads from the habits of Kafka's tools, rpk and kcat to our words. They are hints and no aliases: each accepted word is a promise.

// foreignWords returns, for each of our commands, what others call it. "" runs a broker.
func foreignWords() map[string]string {
	return map[string]string{
		"":                     "start, run, serve, server, redpanda, container",
		"acl":                  "acls, security",
		"acl delete":           "acl remove",
		"acl list":             "acl describe",
		"cluster balance":      "cluster rebalance",
		"cluster config":       "config, configs",
		"cluster controllers":  "metadata-quorum, cluster quorum",
		"cluster dirs":         "log-dirs, cluster logdirs",
		"cluster drain":        "decommission, cluster decommission",
		"cluster elect":        "leader-election",
		"cluster features":     "features",
		"cluster move":         "reassign-partitions, cluster partitions, cluster reassign",
		"cluster status":       "status, info, brokers, cluster health, cluster info, cluster metadata, cluster describe, cluster brokers",
		"cluster transactions": "transactions, cluster txn",
		"consume":              "console-consumer, topic consume",
		"group":                "consumer-groups",
		"group delete-offsets": "group offset-delete",
		"schema compatibility": "schema compatibility-level",
		"group describe":       "lag, group lag",
		"group reset":          "group seek, group reset-offsets",
		"produce":              "console-producer, topic produce",
		"profile add":          "login, auth, context, profile set, profile edit",
		"profile list":         "profile current, profile print",
		"profile use":          "profile clear, profile switch",
		"quota":                "cluster quotas",
		"quota list":           "quota describe",
		"quota set":            "quota alter",
		"schema":               "registry",
		"schema check":         "schema check-compatibility",
		"schema register":      "schema create",
		"topic alter":          "topic alter-config, topic config",
		"topic describe":       "get-offsets, topic info",
		"topic trim":           "delete-records, topic trim-prefix",
		"user":                 "acl user",
		"user create":          "user add",
		"user set":             "user update",
	}
}

// hintForWord returns our command for a word that is no subcommand of `parent`, or "".
func hintForWord(parent *cobra.Command, word string) string {
	typed := strings.TrimPrefix(parent.CommandPath()+" "+strings.TrimPrefix(word, "kafka-"), "blumfeld ")
	for ours, theirs := range foreignWords() {
		if !slices.Contains(strings.Split(theirs, ", "), typed) {
			continue
		}
		if ours == "" {
			return "blumfeld without a command, which runs a broker"
		}
		return "blumfeld " + ours
	}
	return ""
}

// foreignFlag is advice for some flags of other programs. It applies to the commands that have our flag or operand `needs`.
type foreignFlag struct{ theirs, needs, advice string }

// foreignFlags returns the more specific advice first.
func foreignFlags() []foreignFlag {
	const brokers = "bootstrap-server bootstrap-servers broker-list broker brokers b zookeeper"
	return []foreignFlag{
		{brokers + " host port", "brokers", "write -b HOST:PORT"},
		{brokers + " profile command-config", "listeners", "it is for the commands that talk to a cluster; a node has --listeners, and health takes an address"},
		{"port p host listen kafka-addr", "listeners", "write --listeners PLAINTEXT://localhost:PORT"},
		{"advertise-kafka-addr advertised-host", "advertised-listeners", "write --advertised-listeners PLAINTEXT://HOST:PORT"},
		{"data-dir datadir data dir log-dir", "log-dirs", "write --log-dirs DIR"},
		{"broker-id id", "node-id", "write --node-id ID"},
		{"token", "token-file", "write --token-file FILE, because others can see a command line"},
		{"seeds", "join", "write --join HOST:PORT"},
		{"set property X", "override", "write --override KEY=VALUE"},
		{"password pass p new-password", "mechanism", "a terminal asks for the password, and a script gives it on standard input"},
		{"tls-truststore cacert ca-file", "ca", "write --ca FILE"},
		{"username sasl-mechanism tls-enabled set X", "ca", "a profile has -b, --user, --mechanism, --tls and --ca"},
		{"allow-principal deny-principal principal user operation topic group", "USER", "write words, as in blumfeld acl add alice read topic:orders"},
		{"user username password sasl-mechanism tls tls-enabled tls-truststore ca X", "profile", "TLS and the login belong to a profile: see blumfeld profile add --help"},
		{"add-config set config", "unset", "write KEY=VALUE without a flag"},
		{"delete-config delete", "unset", "write --unset KEY"},
		{"topic-config", "if-not-exists", "write --config KEY=VALUE"},
		{"consumer.config producer.config config F", "command-config", "write --command-config FILE"},
		{"from-beginning", "from", "write --from earliest"},
		{"offset o", "from", "write --from with earliest, latest, an offset or a time"},
		{"max-messages num c", "count", "write --count N"},
		{"timeout-ms", "exit", "--exit ends at the present end of the topic"},
		{"isolation-level read-committed", "uncommitted", "only committed records are read, unless you write --uncommitted"},
		{"property formatter-property reader-property", "key-separator", "for keys write --key-separator TEXT, and for all fields --json"},
		{"compression-codec", "compression", "write --compression CODEC"},
		{"replication-factor", "replicas", "write --replicas N"},
		{"partitions", "unset", "use blumfeld topic add-partitions"},
		{"partitions", "partition", "write --partition"},
		{"partition", "partitions", "write --partitions"},
		{"offset o", "before", "write --before OFFSET"},
		{"to-earliest to-latest to-offset to-datetime", "shift", "write --to with earliest, latest, an offset or a time"},
		{"shift-by", "shift", "write --shift N"},
		{"regex r", "match", "write --match with a pattern"},
		{"all-topics topics", "shift", "all topics of the group are reset, unless you write --topic TOPIC"},
		{"execute force no-confirm", "yes", "the command shows its plan and asks, unless you write --yes"},
		{"format output o", "json", "write --json"},
		{"topic t", "TOPIC", "write the topic without a flag"},
		{"group g", "GROUP", "write the group without a flag"},
	}
}

func (f foreignFlag) appliesTo(cmd *cobra.Command) bool {
	return cmd.Flag(f.needs) != nil || f.needs == strings.ToUpper(f.needs) && strings.Contains(cmd.Use, f.needs)
}

// hintForFlag returns advice for a flag that a command lacks, or "".
func hintForFlag(cmd *cobra.Command, name string) string {
	for _, f := range foreignFlags() {
		if slices.Contains(strings.Fields(f.theirs), name) && f.appliesTo(cmd) {
			return f.advice
		}
	}
	if !cmd.HasParent() {
		return ""
	}
	// The actions of Kafka's tools are flags.
	if sub, _, _ := cmd.Find([]string{name}); sub != cmd {
		return "write " + sub.CommandPath()
	}
	if ours := hintForWord(cmd, name); ours != "" {
		return "write " + ours
	}
	return ""
}
