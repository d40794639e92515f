package clusterfile

import (
	"math"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
	"blumfeld/internal/lib/units"
)

func (p *parser) parseTopics(section *yaml.Node) {
	// Kafka's metric names do not distinguish . from _, so it rejects a topic that differs from another only in these.
	byMetricName := make(map[string]Topic)
	for _, e := range p.entries(section, "topics") {
		t := p.parseTopic(e)
		metricName := strings.ReplaceAll(t.Name, ".", "_")
		if other, collides := byMetricName[metricName]; collides {
			p.failf(e.key, "topic %s collides with topic %s on line %d: Kafka treats . and _ as equal",
				t.Name, other.Name, other.Line)
		}
		byMetricName[metricName] = t
		p.file.Topics = append(p.file.Topics, t)
	}
}

func (p *parser) parseTopic(e entry) Topic {
	t := Topic{Position: p.at(e.key), Name: e.name}
	if reason := metadata.ValidateTopicName(t.Name); reason != "" {
		p.failf(e.key, "%.400s", reason)
		return t
	}
	if IsInternalTopic(t.Name) {
		p.failf(e.key, "topic %s is internal; the cluster manages it", t.Name)
		return t
	}

	what := "topic " + t.Name
	fields := p.fields(e.value, what, "partitions", "replicas", "config", "records")
	t.Partitions = int32(p.integer(fields["partitions"], "partitions", 1, math.MaxInt32))
	t.Replicas = int16(p.integer(fields["replicas"], "replicas", 1, math.MaxInt16))
	t.Config = p.parseConfig(fields["config"], "the config of "+what, config.TopicDefs())
	if n := fields["records"]; n != nil {
		t.Records = p.parseRecords(n)
	}
	return t
}

// IsInternalTopic reports whether the brokers or the schema registry own a topic. A file cannot declare it.
func IsInternalTopic(name string) bool {
	others := []string{metadata.ClusterMetadataTopic, metadata.SchemasTopic, "__remote_log_metadata"}
	return metadata.IsInternalTopic(name) || slices.Contains(others, name)
}

func (p *parser) parseGroups(section *yaml.Node) {
	for _, e := range p.entries(section, "groups") {
		if _, ok := p.name(e.key, "the name of a group"); !ok {
			continue
		}
		what := "group " + e.name
		fields := p.fields(e.value, what, "config")
		values := p.parseConfig(fields["config"], "the config of "+what, config.GroupDefs())
		p.file.Groups = append(p.file.Groups, Group{p.at(e.key), e.name, values})
	}
}

// parseConfig leaves keys that resemble no known key to the broker, which may be another Kafka implementation.
func (p *parser) parseConfig(n *yaml.Node, what string, defs *config.Defs) Config {
	values := make(Config)
	for _, e := range p.entries(n, what) {
		def, known := defs.Lookup(e.name)
		if meant, similar := nearestProperty(defs, e.name); !known && similar {
			p.failf(e.key, "unknown key %.100q in %s; did you mean %s?", e.name, what, meant)
			continue
		}
		value, ok := p.configValue(e)
		if !ok {
			continue
		}
		if known {
			var err error
			if value, err = normalize(def, value); err != nil {
				p.failf(e.value, "%.400v", err)
			}
		}
		values[e.name] = value
	}
	return values
}

func nearestProperty(defs *config.Defs, name string) (string, bool) {
	if _, known := defs.Lookup(name); known {
		return "", false
	}
	return defs.Nearest(name)
}

func (p *parser) configValue(e entry) (string, bool) {
	if isNull(e.value) {
		p.failf(e.key, "%.100s has no value; remove the key, or put a value with commas in quotes", e.name)
		return "", false
	}
	var words []string
	for _, item := range oneOrMany(e.value) {
		word, ok := p.text(item, e.name)
		if !ok {
			return "", false
		}
		words = append(words, word)
	}
	return strings.Join(words, ","), true
}

// normalize validates a value, and returns it as DescribeConfigs does.
func normalize(def *config.Def, value string) (string, error) {
	if def.Type == config.Short || def.Type == config.Int || def.Type == config.Long {
		value = plainInteger(value)
	}
	value, err := units.Resolve(def.Name, value)
	if err != nil {
		return "", err
	}
	return def.Parse(value)
}
