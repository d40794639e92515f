package manager

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
	"blumfeld/internal/mirror"
	"blumfeld/internal/mirror/source"
)

type sourceConfig = kmsg.DescribeConfigsResponseResourceConfig

const maxValue = 100 // bytes; all copied values are numbers or words

// keepsRecords reports whether a key decides which records stay. A copy has these keys even if our defaults are the same today.
func keepsRecords(key string) bool {
	return slices.Contains([]string{
		config.TopicCleanupPolicy.Name(), config.TopicDeleteRetentionMs.Name(), config.TopicRetentionMs.Name(), config.TopicRetentionBytes.Name(),
		config.TopicMinCompactionLagMs.Name(),
	}, key)
}

// travels is false for the keys about a cluster's replicas, its storage or its vendor.
func travels(key string) bool {
	_, known := config.TopicDefs().Lookup(key)
	return known && !hasPrefix(key, "min.insync.", "unclean.", "leader.", "follower.", "remote.", "local.", "internal.", "confluent.", "blumfeld.")
}

// removesMore reports whether a change can remove a record that would have stayed.
func removesMore(key, from, to string) bool {
	if key == config.TopicCleanupPolicy.Name() {
		return commonPolicy(from, to) != commonPolicy(to, to)
	}
	return keepsRecords(key) && limit(to) < limit(from)
}

// commonPolicy returns the cleanup.policy that removes only what both do. It can be empty.
func commonPolicy(a, b string) string {
	lacks := func(way string) bool { return !strings.Contains(a, way) || !strings.Contains(b, way) }
	return strings.Join(slices.DeleteFunc([]string{"compact", "delete"}, lacks), ",")
}

func limit(value string) int64 {
	if n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64); err == nil && n >= 0 {
		return n
	}
	return math.MaxInt64
}

// configurer decides the configurations of a mirror's topics.
type configurer struct {
	spec     mirror.Spec
	values   config.Values
	defaults map[string]string
	format   int16 // of the cluster
}

func newConfigurer(spec mirror.Spec, values config.Values, format int16) configurer {
	return configurer{spec, values, values.TopicDefaults(), format}
}

// accepts reports whether a topic of this cluster can have a setting.
func (c configurer) accepts(key, value string) bool {
	if len(value) > maxValue || config.ValidateTopic(key, value) != nil {
		return false
	}
	return c.format >= metadata.Format7 || !config.TopicDefs().OnlyInKafka3(key, value)
}

// hasEffect is false for a key that this broker only stores. The source's default for it is not worth copying.
func hasEffect(key string) bool {
	d, ok := config.TopicDefs().Lookup(key)
	return ok && d.Applied
}

// wish returns what makes a topic behave like the source's, and the keys of that topic that are left out.
func (c configurer) wish(topic string, theirs []sourceConfig) (wish map[string]string, omitted []string) {
	wish = map[string]string{config.TopicRetentionMs.Name(): "-1", config.TopicRetentionBytes.Name(): "-1"} // unless the source tells a valid limit
	splitLimits := slices.ContainsFunc(theirs, func(e sourceConfig) bool { return e.Name == config.TopicMessageTimestampAfterMaxMs.Name() })
	for _, e := range theirs {
		keys, own := []string{e.Name}, e.Source == kmsg.ConfigSourceDynamicTopicConfig
		if e.Name == config.TopicMessageTimestampDifferenceMaxMs.Name() && !splitLimits { // before Kafka 3.6
			keys = []string{config.TopicMessageTimestampBeforeMaxMs.Name(), config.TopicMessageTimestampAfterMaxMs.Name()}
		}
		for _, key := range keys {
			_, overridden := c.spec.Configs[key]
			switch {
			case e.Value == nil || (!own && !hasEffect(key)):
			case travels(key) && c.accepts(key, *e.Value):
				if own || keepsRecords(key) || *e.Value != c.defaults[key] {
					wish[key] = *e.Value
				}
			case (own || travels(key)) && !overridden && *e.Value != c.defaults[key] && len(omitted) < maxNotes:
				omitted = append(omitted, source.Text(key+"="+*e.Value))
			}
		}
	}
	if topic == metadata.SchemasTopic { // the registry decides
		return wish, nil
	}
	maps.Copy(wish, c.spec.Configs)
	slices.Sort(omitted)
	return wish, omitted
}

// follow returns the next configuration of a topic, and what must be remembered. `current` is nil for a new topic.
func (c configurer) follow(topic string, theirs []sourceConfig, current map[string]string, last taken) (next map[string]string, now taken) {
	wish, omitted := c.wish(topic, theirs)
	if len(omitted) > 0 {
		now.Warnings.add("config_omitted", topic, "", "these source settings are not copied: %s", strings.Join(omitted, ", "))
	}
	if len(theirs) == 0 {
		now.Warnings.add("config_unknown", topic, "Grant the mirror's user DescribeConfigs on the topic.", "cannot read the source topic's configuration")
		if !last.Anew {
			wish = last.Configs
		}
	}
	next, now.Configs = make(map[string]string), make(map[string]string)
	maps.Copy(next, current)
	maps.Copy(now.Configs, last.Configs)
	var due []string
	for _, key := range keysOf(wish, last.Configs) {
		// A poll can have ended after it has narrowed the policy, and before it has remembered that.
		narrowed := key == config.TopicCleanupPolicy.Name() &&
			c.effective(current, key) == commonPolicy(c.effective(last.Configs, key), c.effective(wish, key))
		switch from, to := c.effective(current, key), c.effective(wish, key); {
		case same(current, wish, key):
			assign(now.Configs, wish, key)
		case !same(current, last.Configs, key) && !narrowed: // a user has chosen it
		case !last.Anew && removesMore(key, from, to) && !c.spec.FollowStart.Match(topic):
			if _, told := wish[key]; told && key == config.TopicCleanupPolicy.Name() { // the old policy would remove what the source now keeps
				from = commonPolicy(from, to)
				wish[key], due = from, append(due, key)
			}
			now.Warnings.add("config_held", topic, "If the change is intended, apply it to the topic on this cluster.",
				"the source changed %s to %s, which would remove more records; the mirrored topic keeps %s", key, source.Text(to), cmp.Or(source.Text(from), "all records"))
		default:
			due = append(due, key)
		}
	}
	try := func(keys ...string) error {
		tried := maps.Clone(next)
		assign(tried, wish, keys...)
		err := c.values.ValidateTopic(tried)
		if err == nil {
			next = tried
			assign(now.Configs, wish, keys...)
		}
		return err
	}
	if len(due) == 0 || try(due...) == nil {
		due = nil
	}
	// Some values exclude each other, such as compaction and tiered storage. Those about the records win.
	due = slices.DeleteFunc(due, func(key string) bool { return keepsRecords(key) && try(key) == nil })
	for _, key := range due {
		if err := try(key); err != nil {
			now.Warnings.add("config_omitted", topic, "", "%s was not applied: %s", source.Text(key+"="+wish[key]), source.Text(err.Error()))
		}
	}
	now.OwnRetention, now.OwnCompaction = c.chosen(topic, theirs, next, now.Configs)
	return next, now
}

// chosen reports whether a user has given a topic a retention or a compaction that removes more than the source's. `set` is what the mirror has set.
func (c configurer) chosen(topic string, theirs []sourceConfig, configs, set map[string]string) (retention, compaction bool) {
	wish, _ := configurer{defaults: c.defaults, format: c.format}.wish(topic, theirs)
	more := func(key string) bool {
		_, overridden := c.spec.Configs[key]
		return (overridden || !same(configs, set, key)) && removesMore(key, c.effective(wish, key), c.effective(configs, key))
	}
	policy := config.TopicCleanupPolicy.Name()
	adds := func(way string) bool {
		return more(policy) && strings.Contains(c.effective(configs, policy), way) && !strings.Contains(c.effective(wish, policy), way)
	}
	return adds("delete") || more(config.TopicRetentionMs.Name()) || more(config.TopicRetentionBytes.Name()),
		adds("compact") || more(config.TopicDeleteRetentionMs.Name()) || more(config.TopicMinCompactionLagMs.Name())
}

func (c configurer) effective(configs map[string]string, key string) string {
	if value, ok := configs[key]; ok {
		return value
	}
	return c.defaults[key]
}

func keysOf(a, b map[string]string) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.Compact(keys)
}

func same(a, b map[string]string, key string) bool {
	x, inA := a[key]
	y, inB := b[key]
	return x == y && inA == inB
}

func assign(to, from map[string]string, keys ...string) {
	for _, key := range keys {
		if value, ok := from[key]; ok {
			to[key] = value
		} else {
			delete(to, key)
		}
	}
}
