package clientmetrics

import (
	"slices"
	"strings"
	"time"
)

// Question asks a broker for its Report. An empty field matches all clients.
type Question struct {
	Client    string // a client id, or the id of an instance
	Group     string
	AllPoints bool // not only those of the Standard metrics
}

// Report has the clients that push to one broker, as far as the caller may see them.
type Report struct {
	Subscribed bool // the cluster has a subscription
	OnlyOwn    bool // the clients of other users are left out
	Clients    []Client
}

// Client is a running producer, consumer or admin client with its last values. Nobody has checked its texts and numbers.
type Client struct {
	Instance string  `json:"instance_id"`
	ID       string  `json:"client_id"`
	User     string  `json:"user"`
	Host     string  `json:"host"`
	Software string  `json:"software"`
	Version  string  `json:"version"`
	Group    string  `json:"group"`
	Member   string  `json:"member_id"`
	Broker   int32   `json:"broker"` // which has got the push
	AgeMs    int64   `json:"age_ms"` // of the push
	Closed   bool    `json:"closed"` // it has said that this push is its last
	Dropped  int     `json:"dropped"`
	Points   []Point `json:"metrics"`
}

// Age returns the time since the last push.
func (c Client) Age() time.Duration { return time.Duration(c.AgeMs) * time.Millisecond }

// LastPush returns the age for people.
func (c Client) LastPush() string {
	text := c.Age().Round(time.Second).String() + " ago"
	if c.Closed {
		text += ", closed"
	}
	return text
}

// Library returns the name and the version of the client's software.
func (c Client) Library() string { return strings.TrimSpace(c.Software + " " + c.Version) }

// Series identifies a value of a client.
type Series struct {
	Name      string `json:"name"`
	Topic     string `json:"topic,omitempty"`
	Partition string `json:"partition,omitempty"`
	Node      string `json:"node_id,omitempty"`
	Other     string `json:"other,omitempty"` // the further attributes, as key=value,key=value
}

// Point is the last value of a series. It is finite.
type Point struct {
	Series
	Value float64 `json:"value"`
	Sum   bool    `json:"sum,omitempty"` // counted since the start of the client
}

// Rounded returns the value for people.
func (p Point) Rounded() string { return Rounded(p.Value) }

// Of returns what the series is about, or "" if it is about the whole client.
func (s Series) Of() string {
	var words []string
	for _, attribute := range [][2]string{{"topic=", s.Topic}, {"partition=", s.Partition}, {"node_id=", s.Node}, {"", s.Other}} {
		if attribute[1] != "" {
			words = append(words, attribute[0]+attribute[1])
		}
	}
	return strings.Join(words, ",")
}

// Value returns the largest value of a metric, such as the latency of the slowest broker.
func (c Client) Value(name string) (value float64, ok bool) {
	for _, p := range c.Points {
		if p.Name == name && (!ok || p.Value > value) {
			value, ok = p.Value, true
		}
	}
	return value, ok
}

// Member returns the client that is this member of a group. A client names its member only from the next push on, and some never do.
func Member(clients []Client, group, memberID, clientID string) (found Client, ok bool) {
	if i := slices.IndexFunc(clients, func(c Client) bool { return c.Group == group && c.Member == memberID && memberID != "" }); i >= 0 {
		return clients[i], true
	}
	for _, c := range clients {
		if c.Group == group && c.ID == clientID && c.Member == "" && !c.Closed {
			if ok {
				return Client{}, false
			}
			found, ok = c, true
		}
	}
	return found, ok
}
