package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A throttle (KIP-73) is a rate on each broker, and two lists on each topic with the replicas to which the rate applies.
const (
	leaderRate   = "leader.replication.throttled.rate"
	followerRate = "follower.replication.throttled.rate"
	dirRate      = "replica.alter.log.dirs.io.max.bytes.per.second"
	leaderList   = "leader.replication.throttled.replicas"
	followerList = "follower.replication.throttled.replicas"
	allReplicas  = "*" // a list that no move has written, so it stays
)

func brokerResource(id int32) Resource {
	return Resource{kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(id))}
}

// Throttle limits each broker of these moves to a number of bytes per second. Call Layout before.
func (c *Client) Throttle(ctx context.Context, moves []Move, rate int64) error {
	value := strconv.FormatInt(rate, 10)
	edits := make(map[Resource][]Operation)
	lists := make(map[string]map[string][]string) // by topic and key
	for _, m := range moves {
		if m.ToDir != "" {
			edits[brokerResource(m.Broker)] = []Operation{{Name: dirRate, Value: &value}}
		}
	}
	limited := make(map[int32]bool)
	for _, m := range moves {
		if len(m.adding()) == 0 {
			continue
		}
		if lists[m.Topic] == nil {
			lists[m.Topic] = make(map[string][]string)
		}
		for key, brokers := range map[string][]int32{leaderList: m.From, followerList: m.adding()} {
			for _, b := range brokers {
				lists[m.Topic][key] = append(lists[m.Topic][key], fmt.Sprintf("%d:%d", m.Partition, b))
				if r := brokerResource(b); c.reaches(b) && !limited[b] {
					edits[r], limited[b] = append(edits[r], Operation{Name: leaderRate, Value: &value}, Operation{Name: followerRate, Value: &value}), true
				}
			}
		}
	}
	current, err := c.topicValues(ctx, MovedTopics(moves), leaderList, followerList)
	if err != nil {
		return err
	}
	for topic, byKey := range lists {
		for key, list := range byKey {
			if r := (Resource{kmsg.ConfigResourceTypeTopic, topic}); current[topic][key] != allReplicas {
				edits[r] = append(edits[r], Operation{Name: key, Op: kmsg.IncrementalAlterConfigOpAppend, Value: new(strings.Join(list, ","))})
			}
		}
	}
	if err := c.Configure(ctx, edits); err != nil {
		return err
	}
	c.awaitThrottle(ctx, edits)
	return nil
}

// awaitThrottle waits until the brokers have their rates and the lists. Apache Kafka responds before that, and a move would begin at full speed.
func (c *Client) awaitThrottle(ctx context.Context, edits map[Resource][]Operation) {
	limited := slices.DeleteFunc(slices.Clone(c.brokers), func(b Broker) bool { return edits[brokerResource(b.ID)] == nil })
	awaitEach(ctx, c, limited, func(broker int32) kmsg.Request {
		resources := slices.DeleteFunc(slices.Collect(maps.Keys(edits)), func(r Resource) bool {
			return r.Type == kmsg.ConfigResourceTypeBroker && r != brokerResource(broker)
		})
		return describeRequest(resources, []string{leaderRate, followerRate, dirRate, leaderList, followerList})
	}, func(out *kmsg.DescribeConfigsResponse) bool {
		for _, r := range out.Resources {
			for _, op := range edits[Resource{r.ResourceType, r.ResourceName}] {
				if r.ErrorCode == 0 && !slices.ContainsFunc(r.Configs, func(p Property) bool { return shows(p, op) }) {
					return false
				}
			}
		}
		return true
	})
}

// shows reports whether a property has the rate or the replicas of an operation. Older versions of Kafka hide the value of a rate.
func shows(p Property, op Operation) bool {
	if p.Name != op.Name || p.IsSensitive {
		return p.Name == op.Name
	}
	have := strings.Split(text(p.Value), ",")
	slices.Sort(have)
	return !slices.ContainsFunc(strings.Split(*op.Value, ","), func(want string) bool {
		_, found := slices.BinarySearch(have, want)
		return !found
	})
}

// Unthrottle removes the throttles that finished moves of these topics have left; none means all topics. What the `running` moves or other
// topics need stays.
func (c *Client) Unthrottle(ctx context.Context, topics []string, running []Move) error {
	m, err := c.survey(ctx, nil)
	if err != nil {
		return err
	}
	var names []string
	for _, t := range m.Topics {
		names = append(names, t.Name)
	}
	current, err := c.topicValues(ctx, names, leaderList, followerList)
	if err != nil {
		return err
	}
	edits, busy, needed := make(map[Resource][]Operation), MovedTopics(running), false
	remove := func(r Resource, keys ...string) {
		for _, key := range keys {
			edits[r] = append(edits[r], Operation{Name: key, Op: kmsg.IncrementalAlterConfigOpDelete})
		}
	}
	for topic, lists := range current {
		for key, list := range lists {
			switch {
			case list == "":
			case list == allReplicas || slices.Contains(busy, topic) || len(topics) > 0 && !slices.Contains(topics, topic):
				needed = true
			default:
				remove(Resource{kmsg.ConfigResourceTypeTopic, topic}, key)
			}
		}
	}
	for _, b := range c.brokers {
		if !needed {
			remove(brokerResource(b.ID), leaderRate, followerRate)
		}
		if !slices.ContainsFunc(running, func(m Move) bool { return m.ToDir != "" && m.Broker == b.ID }) {
			remove(brokerResource(b.ID), dirRate)
		}
	}
	return c.Configure(ctx, edits)
}

// throttled returns the brokers that have a rate of their own.
func (c *Client) throttled(ctx context.Context) (brokers []int32) {
	requests := make(map[int32]kmsg.Request)
	for _, b := range c.brokers {
		requests[b.ID] = describeRequest([]Resource{brokerResource(b.ID)}, []string{leaderRate, followerRate, dirRate})
	}
	for broker, out := range askEach[*kmsg.DescribeConfigsResponse](ctx, c, requests) {
		for _, r := range out.Resources {
			if slices.ContainsFunc(r.Configs, func(p Property) bool { return p.Source == kmsg.ConfigSourceDynamicBrokerConfig }) {
				brokers = append(brokers, broker)
			}
		}
	}
	slices.Sort(brokers)
	return brokers
}
