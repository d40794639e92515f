package cli

import (
	"slices"
	"strings"
	"testing"

	"blumfeld/broker/config"
)

func TestContainerFlags(t *testing.T) {
	variables := environment{"KAFKA_CREATE_TOPICS=orders:6", "KAFKA_NUM_PARTITIONS=3", "KAFKA_NUM_PARTITONS=4", "CLUSTER_ID=4L6g3nShT-eMCtK--X86sw"}
	o, err := parse([]string{"--container", "--num-partitions", "5"}, variables)
	if err != nil {
		t.Fatal(err)
	}
	if got := o.properties["num.partitions"]; got != "5" {
		t.Errorf("num.partitions is %s, want 5: a flag has priority over a variable", got)
	}
	if len(o.topics) != 1 || o.topics[0].Name != "orders" || o.clusterID != "4L6g3nShT-eMCtK--X86sw" {
		t.Errorf("the topics are %v and the cluster id is %q", o.topics, o.clusterID)
	}
	if !strings.Contains(warning(o, "KAFKA_NUM_PARTITONS"), "did you mean num.partitions?") {
		t.Errorf("the warnings are %v, want one about KAFKA_NUM_PARTITONS", o.warnings)
	}

	if o, err = parse(nil, variables); err != nil || o.properties["num.partitions"] != "" || o.clusterID != "" {
		t.Errorf("without --container, the environment sets the properties %v and the cluster id %q; error: %v", o.properties, o.clusterID, err)
	}
	if _, err = parse([]string{"--container"}, environment{"CLUSTER_ID=a\nnode.id=2"}); err == nil {
		t.Error("a cluster id with two lines causes no error")
	}
	if o, err = parse([]string{"--container", "--cluster-id", "mine"}, variables); err != nil || o.clusterID != "mine" {
		t.Errorf("with --cluster-id, the id is %q; error: %v", o.clusterID, err)
	}
	for _, id := range []string{"a b", "a/b", `a\b`} {
		if _, err = parse([]string{"--cluster-id", id}, nil); err == nil {
			t.Errorf("the cluster id %s causes no error", id)
		}
	}
}

// warning returns the text of the warning about a key, or "".
func warning(o options, key string) string {
	if i := slices.IndexFunc(o.warnings, func(w config.Warning) bool { return w.Key == key }); i >= 0 {
		return o.warnings[i].Text
	}
	return ""
}

func TestContainerOfOtherImages(t *testing.T) {
	o, err := parse([]string{"--container", "--num-partitions", "2", "--log-dirs", t.TempDir()}, environment{
		"KAFKA_CFG_NUM_PARTITIONS=7", "KAFKA_NODE_ID_COMMAND=echo $((5 + ORDINAL))", "ORDINAL=3", "KAFKA_KRAFT_CLUSTER_ID=abcdefghijklmnopqrstuv",
		"KAFKA_CREATE_TOPICS=a:1:1:compact,delete;b:2:1", "KAFKA_CREATE_TOPICS_SEPARATOR=;",
		"KAFKA_CFG_CONFIG_PROVIDERS=env", "KAFKA_CFG_CONFIG_PROVIDERS_ENV_CLASS=org.apache.kafka.common.config.provider.EnvVarConfigProvider",
		"KAFKA_CFG_ADVERTISED_LISTENERS=${env:ADDRESS}", "ADDRESS=PLAINTEXT://queue:7000",
	})
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]string{"num.partitions": "2", "node.id": "8", "listeners": "PLAINTEXT://:7000"} {
		if o.properties[key] != want {
			t.Errorf("%s is %q, want %q", key, o.properties[key], want)
		}
	}
	if o.clusterID != "abcdefghijklmnopqrstuv" || warning(o, "num.partitions") == "" {
		t.Errorf("the cluster id is %q and the warnings are %v", o.clusterID, o.warnings)
	}
	if len(o.topics) != 2 || o.topics[0].Configs["cleanup.policy"] != "compact,delete" || o.topics[1].Partitions != 2 {
		t.Errorf("the topics are %v", o.topics)
	}

	_, err = parse([]string{"--container"}, environment{"HOSTNAME_COMMAND=no-such-program | cat"})
	if err == nil || !strings.Contains(err.Error(), "HOSTNAME_COMMAND") || !strings.Contains(err.Error(), "no-such-program") {
		t.Errorf("the error for a missing program is %v", err)
	}
}
