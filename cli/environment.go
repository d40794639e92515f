package cli

import (
	"slices"
	"strings"

	"blumfeld/internal/lib/system"
)

// The names of the environment variables, as other container images have them. Their comments are the text of docs/reference/commands.md.
const (
	// With `--container`: a broker property, as in the image `apache/kafka`. `KAFKA_NUM_PARTITIONS` is `num.partitions`. Two underscores
	// stand for an underscore, three for a dash. A name that is no property is ignored, with a warning if it looks misspelled.
	// Bitnami's `KAFKA_CFG_*` and the [variables of other images](../start/container.md#variables) also work.
	propertyPrefix = "KAFKA_"
	// Topics to create at the start, like `--topic`. It also works without `--container`.
	topicsVariable = "KAFKA_CREATE_TOPICS"
	// With `--container`: the id of a new cluster. The default is a random id.
	clusterIDVariable = "CLUSTER_ID"
	// With `--container`: Bitnami's name for `CLUSTER_ID`.
	bitnamiClusterIDVariable = "KAFKA_CLUSTER_ID"
	// With `--container`: Bitnami's older name for `CLUSTER_ID`.
	olderBitnamiClusterIDVariable = "KAFKA_KRAFT_CLUSTER_ID"
	// With `--container`: the password of the console, unless `--console` names a file.
	passwordVariable = "CONSOLE_PASSWORD"
	// With `--container`: a file with that password, if `CONSOLE_PASSWORD` is empty.
	passwordFileVariable = "CONSOLE_PASSWORD_FILE"
	// The default of `--log-format`. It also works without `--container`.
	logFormatVariable = "BLUMFELD_LOG_FORMAT"
	// With `--container`: the default of `--secure`, `true` or `false`.
	secureVariable = "BLUMFELD_SECURE"
	// With `--container`: the default of `--join`.
	joinVariable = "BLUMFELD_JOIN"
	// With `--container`: the default of `--token-file`.
	tokenFileVariable = "BLUMFELD_TOKEN_FILE"
	// With `--container`: the default of `--secret-file`.
	secretFileVariable = "BLUMFELD_SECRET_FILE"
	// With `--container`: the default of `--faults`, `true` or `false`.
	faultsVariable = "BLUMFELD_FAULTS"
	// With `--container`: the default of `--chaos`.
	chaosVariable = "BLUMFELD_CHAOS"
	// With `--container`: if `true`, a command that takes the running broker's variables ignores its own.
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
