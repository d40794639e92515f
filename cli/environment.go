package cli

import (
	"slices"
	"strings"

	"blumfeld/internal/lib/system"
)

// The names of the environment variables, as other container images have them. Their comments are the text of
// docs/reference/commands.md.
const (
	// With `--container`: sets a broker property, as in the `apache/kafka` image. For example, `KAFKA_NUM_PARTITIONS`
	// sets `num.partitions`. Two underscores map to an underscore, and three to a dash. Unknown names are ignored, with
	// a warning if they look misspelled. Bitnami's `KAFKA_CFG_*` and the [variables of other
	// images](../start/container.md#variables) also work.
	propertyPrefix = "KAFKA_"
	// Topics to create at startup, like `--topic`. Also works without `--container`.
	topicsVariable = "KAFKA_CREATE_TOPICS"
	// With `--container`: the ID for a new cluster. Random by default.
	clusterIDVariable = "CLUSTER_ID"
	// With `--container`: Bitnami's name for `CLUSTER_ID`.
	bitnamiClusterIDVariable = "KAFKA_CLUSTER_ID"
	// With `--container`: Bitnami's older name for `CLUSTER_ID`.
	olderBitnamiClusterIDVariable = "KAFKA_KRAFT_CLUSTER_ID"
	// With `--container`: the console password, unless `--console` is set.
	passwordVariable = "CONSOLE_PASSWORD"
	// With `--container`: a file containing the console password, used if `CONSOLE_PASSWORD` is empty.
	passwordFileVariable = "CONSOLE_PASSWORD_FILE"
	// The default for `--log-format`. Also works without `--container`.
	logFormatVariable = "BLUMFELD_LOG_FORMAT"
	// With `--container`: the default for `--secure`, `true` or `false`.
	secureVariable = "BLUMFELD_SECURE"
	// With `--container`: the default for `--durable`, `true` or `false`.
	durableVariable = "BLUMFELD_DURABLE"
	// With `--container`: the default for `--init`.
	initVariable = "BLUMFELD_INIT"
	// With `--container`: the default for `--join`.
	joinVariable = "BLUMFELD_JOIN"
	// With `--container`: the default for `--token-file`.
	tokenFileVariable = "BLUMFELD_TOKEN_FILE"
	// With `--container`: the default for `--secret-file`.
	secretFileVariable = "BLUMFELD_SECRET_FILE"
	// With `--container`: the default for `--faults`, `true` or `false`.
	faultsVariable = "BLUMFELD_FAULTS"
	// With `--container`: the default for `--chaos`.
	chaosVariable = "BLUMFELD_CHAOS"
	// With `--container`: if `true`, a command that inherits the running broker's environment ignores its own.
	brokerEnvVariable = "BLUMFELD_USE_BROKER_ENV"
)

// environment has the variables of the process, in the form of os.Environ.
type environment []string

func (e environment) get(name string) string {
	value, _ := system.LookupEnv(e, name)
	return value
}

// with returns a copy in which these variables replace those of the same names.
func (e environment) with(overrides []string) environment {
	kept := slices.DeleteFunc(slices.Clone(e), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		_, overridden := system.LookupEnv(overrides, name)
		return overridden
	})
	return append(kept, overrides...)
}
