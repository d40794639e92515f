package config

import (
	"slices"
	"strings"
	"testing"
)

func tables() map[string]*Defs {
	return map[string]*Defs{"broker": BrokerDefs(), "broker, dynamic only": dynamicOnlyDefs(), "topic": TopicDefs(),
		"group": GroupDefs(), "client metrics": ClientMetricsDefs()}
}

// TestTables checks each row. Its default must be valid and have the form that
// DescribeConfigs prints. It must have documentation with units.
func TestTables(t *testing.T) {
	for kind, table := range tables() {
		seen := map[string]bool{}
		for d := range table.All() {
			if seen[d.Name] {
				t.Errorf("%s key %s has two rows", kind, d.Name)
			}
			seen[d.Name] = true
			if d.Doc == "" || !strings.HasSuffix(d.Doc, ".") || len(d.Doc) > 200 {
				t.Errorf("%s key %s: the documentation is empty, too long or has no period at the end: %q", kind, d.Name, d.Doc)
			}
			if strings.HasSuffix(d.Name, ".ms") && !strings.Contains(strings.ToLower(d.Doc), "millisecond") {
				t.Errorf("%s key %s: the documentation has no unit: %q", kind, d.Name, d.Doc)
			}
			if strings.HasSuffix(d.Name, ".bytes") && d.Type != Double && !strings.Contains(strings.ToLower(d.Doc), "byte") {
				t.Errorf("%s key %s: the documentation has no unit: %q", kind, d.Name, d.Doc)
			}
			if d.Sensitive() && !d.Null {
				t.Errorf("%s key %s: a secret has a default", kind, d.Name)
			}
			if d.Null {
				continue
			}
			if normal, err := d.Parse(d.Default); err != nil || normal != d.Default {
				t.Errorf("%s key %s: the default %q parses to %q, error %v; want the same text", kind, d.Name, d.Default, normal, err)
			}
		}
	}
}

// TestTableSizes expects the numbers of keys of Apache Kafka 4.4.0, including
// internal keys. One dynamic key is our own, and so are 8 topic keys and 5 group keys.
// Kafka 3.9 adds 3 broker and 3 topic keys.
func TestTableSizes(t *testing.T) {
	for kind, want := range map[string]int{"broker": 379 + 3, "broker, dynamic only": 4, "topic": 38 + 8 + 3, "group": 27 + 5, "client metrics": 3} {
		if got := tables()[kind].Len(); got != want {
			t.Errorf("the table %q has %d keys, want %d", kind, got, want)
		}
	}
	hidden := map[string]int{}
	for kind, table := range tables() {
		for d := range table.All() {
			if d.Internal {
				hidden[kind]++
			}
		}
	}
	if hidden["broker"] != 29 || hidden["topic"] != 1 || hidden["group"] != 6 || len(hidden) != 3 {
		t.Errorf("hidden keys %v, want 29 of the broker, 1 of topics and 6 of groups", hidden)
	}
}

func TestQuickStartIsValidAndDiffers(t *testing.T) {
	for _, q := range slices.Concat(quickStart(), alone(), clustered()) {
		d, ok := BrokerDefs().Lookup(q.key)
		if !ok {
			t.Errorf("the quick start sets %s, which is not a broker key", q.key)
			continue
		}
		if normal, err := d.Parse(q.value); err != nil || normal != q.value {
			t.Errorf("the quick start's %s=%s parses to %q, error %v; want the same text", q.key, q.value, normal, err)
		}
		if !d.Null && d.Default == q.value {
			t.Errorf("the quick start's %s=%s is Kafka's default", q.key, q.value)
		}
		if q.why == "" {
			t.Errorf("the quick start gives no reason for %s", q.key)
		}
	}
}

// TestTopicSynonyms checks that a topic key and its broker keys have the same
// type and default.
func TestTopicSynonyms(t *testing.T) {
	without := 0
	for d := range TopicDefs().All() {
		synonyms := d.synonyms
		if len(synonyms) == 0 && !d.ofRegistry {
			without++
		}
		for i, s := range synonyms {
			b := s.key
			if i == 0 && b.Type != d.Type {
				t.Errorf("%s has the type %v, but its synonym %s has the type %v", d.Name, d.Type, b.Name, b.Type)
			}
			if i == len(synonyms)-1 && s.convert(b.Default) != d.Default {
				t.Errorf("the default of %s is %s, but the default of %s is %s", d.Name, d.Default, b.Name, b.Default)
			}
			if i < len(synonyms)-1 && !b.Null {
				t.Errorf("%s: the synonym %s has a default, so the synonyms after it have no effect", d.Name, b.Name)
			}
		}
	}
	if without != 7 {
		t.Errorf("%d topic keys have no broker key, want 7", without)
	}
}

func TestNearest(t *testing.T) {
	for _, tc := range []struct{ typed, want string }{
		{"num.partition", "num.partitions"},
		{"num_partitions", "num.partitions"},
		{"NUM.PARTITIONS", "num.partitions"},
		{"nmu.partitions", "num.partitions"},
		{"listener", "listeners"},
		{"advertised.listener", "advertised.listeners"},
		{"advertized.listeners", "advertised.listeners"},
		{"log.retention.hour", "log.retention.hours"},
		{"log.dirss", "log.dirs"},
		{"auto.create.topic.enable", "auto.create.topics.enable"},
		{"xyzzy", ""},
		{"", ""},
		{"completely.different.and.rather.long.name", ""},
	} {
		if got, _ := BrokerDefs().Nearest(tc.typed); got != tc.want {
			t.Errorf("Nearest(%q) = %q, want %q", tc.typed, got, tc.want)
		}
	}
	if got, _ := TopicDefs().Nearest("retention.msec"); got != "retention.ms" {
		t.Errorf("Nearest of the topic keys to retention.msec is %q, want retention.ms", got)
	}
}
