package collector

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
)

// subscriptions never change.
type subscriptions struct {
	stored []stored
	rules  []rule
}

type stored struct {
	name     string
	revision int64
}

type rule struct {
	metrics  []string
	interval time.Duration
	match    map[string]*regexp.Regexp // nil for an expression that only Java knows, which an import can bring
}

// in returns the subscriptions of an image. That is s itself unless they have changed.
func (s *subscriptions) in(image *metadata.Image) *subscriptions {
	var now []stored
	for _, name := range image.ConfigResources(metadata.ResourceClientMetrics) {
		if settings, revision := image.Configs(metadata.ConfigResource{Type: metadata.ResourceClientMetrics, Name: name}); len(settings) > 0 {
			now = append(now, stored{name, revision})
		}
	}
	if s != nil && slices.Equal(now, s.stored) {
		return s
	}
	next := &subscriptions{stored: now}
	for _, one := range now {
		next.rules = append(next.rules, newRule(image.ClientMetricsConfigs(one.name)))
	}
	return next
}

func newRule(settings map[string]string) rule {
	r := rule{config.ClientMetrics.Of(settings), config.Millis(config.ClientMetricsIntervalMs.Of(settings)), make(map[string]*regexp.Regexp)}
	for _, pattern := range config.ClientMetricsMatch.Of(settings) {
		property, expression, _ := strings.Cut(pattern, "=")
		compiled, err := regexp.Compile(strings.TrimSpace(expression))
		if err == nil {
			compiled.Longest()
		}
		r.match[strings.TrimSpace(property)] = compiled
	}
	return r
}

func (r rule) matches(id ID, from Sender) bool {
	for property, expression := range r.match {
		whole := func(text string) bool { return slices.Equal(expression.FindStringIndex(text), []int{0, len(text)}) }
		if expression == nil || !slices.ContainsFunc(from.spellings(id, property), whole) {
			return false
		}
	}
	return true
}

// spellings returns the texts of a property that a subscription can match.
func (s Sender) spellings(id ID, property string) []string {
	switch property {
	case "client_instance_id":
		return []string{id.String()}
	case "client_id":
		return []string{s.ClientID}
	case "client_software_name":
		return []string{s.Software}
	case "client_software_version":
		return []string{s.Version}
	case "client_source_port":
		return []string{strconv.Itoa(int(s.Port))}
	case "client_source_address":
		ip, _ := netip.ParseAddr(s.Host)
		if !ip.Is6() {
			return []string{s.Host}
		}
		var groups []string // Java leaves out no zeros
		for pair := range slices.Chunk(ip.AsSlice(), 2) {
			groups = append(groups, fmt.Sprintf("%x", binary.BigEndian.Uint16(pair)))
		}
		return []string{s.Host, strings.Join(groups, ":")}
	}
	return nil
}

// Order is what the subscriptions that match a client want from it.
type Order struct {
	ID       int32 // the same on each broker, because a client can ask one and push to another
	Metrics  []string
	Interval time.Duration
}

const allMetrics = "*"

func (s *subscriptions) orderFor(id ID, from Sender) Order {
	o := Order{Interval: config.Millis(config.ClientMetricsIntervalMs.Of(nil))}
	for _, r := range s.rules {
		if r.matches(id, from) {
			o.Metrics, o.Interval = append(o.Metrics, r.metrics...), min(o.Interval, r.interval)
		}
	}
	slices.Sort(o.Metrics)
	if o.Metrics = slices.Compact(o.Metrics); slices.Contains(o.Metrics, allMetrics) {
		o.Metrics = []string{allMetrics}
	}
	o.ID = int32(crc32.Checksum(fmt.Appendf(nil, "[%s]%d", strings.Join(o.Metrics, ", "), o.Interval.Milliseconds()), crc32.MakeTable(crc32.Castagnoli)))
	for word := range slices.Chunk(id[:], 4) {
		o.ID ^= int32(binary.BigEndian.Uint32(word))
	}
	return o
}

func (o Order) wants(name string) bool {
	return slices.ContainsFunc(o.Metrics, func(prefix string) bool { return prefix == allMetrics || strings.HasPrefix(name, prefix) })
}
