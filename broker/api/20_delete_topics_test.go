package api

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/security/acl"
)

// deleteTopicsRequest returns a request for topics. Each topic is a name (string), an id
// ([16]byte) or a whole entry of the request.
func deleteTopicsRequest(version int16, topics ...any) *kmsg.DeleteTopicsRequest {
	r := kmsg.NewPtrDeleteTopicsRequest()
	r.Version, r.TimeoutMillis = version, 30000
	for _, topic := range topics {
		t := kmsg.NewDeleteTopicsRequestTopic()
		switch ref := topic.(type) {
		case string:
			r.TopicNames = append(r.TopicNames, ref)
			t.Topic = &ref
		case [16]byte:
			t.TopicID = ref
		case kmsg.DeleteTopicsRequestTopic:
			t = ref
		}
		r.Topics = append(r.Topics, t)
	}
	return r
}

// deleted prints a response in short form. For example, "a e42 MESSAGE" means that topic
// a got the error code 42. It sorts the lines, because the order of a response does not
// matter: Kafka's order is random.
func deleted(r *kmsg.DeleteTopicsResponse) (out []string) {
	for _, t := range r.Topics {
		out = append(out, fmt.Sprintf("%s e%d %s", text(t.Topic), t.ErrorCode, text(t.ErrorMessage)))
	}
	slices.Sort(out)
	return out
}

const (
	unknownTopic   = "This server does not host this topic-partition."
	unknownTopicID = "This server does not host this topic ID."
)

func TestDeleteTopics(t *testing.T) {
	f := newFixture(t)
	f.versions(kmsg.NewPtrDeleteTopicsRequest(), func(v int16) {
		a, b := fmt.Sprint("a", v), fmt.Sprint("b", v)
		f.topic(a, 1)
		f.topic(b, 1)
		why := func(message string) string { // messages exist from version 5 on
			if v < 5 {
				return "null"
			}
			return message
		}
		for _, c := range []struct {
			topics []any
			want   []string
		}{
			{[]any{a, a, a, "none"}, []string{a + " e42 " + why("Duplicate topic name."), "none e3 " + why(unknownTopic)}},
			{[]any{a, "", "a b"}, []string{" e3 " + why(unknownTopic), "a b e3 " + why(unknownTopic), a + " e0 null"}},
			{[]any{a}, []string{a + " e3 " + why(unknownTopic)}},
			{nil, nil},
		} {
			equal(t, fmt.Sprint("version ", v, " ", c.topics), deleted(ask[*kmsg.DeleteTopicsResponse](f, deleteTopicsRequest(v, c.topics...))), c.want)
		}
		if _, err := f.Partitions.Get(a, 0); err == nil {
			t.Errorf("version %d: a deleted topic is still served", v)
		}
		f.partition(b, 0)
	})
}

func TestDeleteTopicsByID(t *testing.T) {
	f := newFixture(t)
	id := f.topic("a", 1).ID
	both := kmsg.DeleteTopicsRequestTopic{Topic: kmsg.StringPtr("a"), TopicID: id}
	nameless := kmsg.DeleteTopicsRequestTopic{Topic: kmsg.StringPtr(""), TopicID: id}
	const overspecified = "You may not specify both topic name and topic id."
	for _, c := range []struct {
		what   string
		topics []any
		want   []string
	}{
		{"name and id", []any{both}, []string{"a e42 " + overspecified}},
		{"empty name and id", []any{nameless}, []string{" e42 " + overspecified}},
		{"neither name nor id", []any{[16]byte{}}, []string{"null e42 Neither topic name nor id were specified."}},
		{"twice by id", []any{id, id}, []string{"null e42 Duplicate topic id."}},
		{"by name and by id", []any{id, "a"}, []string{"a e42 The provided topic name maps to an ID that was already supplied."}},
		{"twice by id, and by name", []any{id, id, "a"}, []string{
			"a e42 The provided topic name maps to an ID that was already supplied.", "null e42 Duplicate topic id.",
		}},
		{"the empty name twice", []any{"", ""}, []string{" e42 Duplicate topic name."}},
		{"unknown", []any{[16]byte{1}}, []string{"null e100 " + unknownTopicID}},
		{"known", []any{id}, []string{"a e0 null"}},
		{"deleted before", []any{id}, []string{"null e100 " + unknownTopicID}},
	} {
		equal(t, c.what, deleted(ask[*kmsg.DeleteTopicsResponse](f, deleteTopicsRequest(6, c.topics...))), c.want)
	}
}

func TestDeleteTopicsWithRights(t *testing.T) {
	f := newFixture(t)
	hidden, seen, own := f.topic("hidden", 1).ID, f.topic("seen", 1).ID, f.topic("own", 1).ID
	f.Policy, f.sender = new(acl.Policy), Identity{Principal: "User:a"}
	f.allow(acl.Describe, acl.Topic("seen"))
	f.allow(acl.Describe, acl.Topic("missing"))
	f.allow(acl.Delete, acl.Topic("own"))
	const denied = " e29 Topic authorization failed."
	for _, c := range []struct {
		topics []any
		want   []string
	}{
		{[]any{"hidden", "none", "seen", ""}, []string{denied, "hidden" + denied, "none" + denied, "seen" + denied}},
		{[]any{hidden, seen}, []string{"null" + denied, "seen" + denied}},
		{[]any{"missing", [16]byte{1}}, []string{"missing e3 " + unknownTopic, "null e100 " + unknownTopicID}},
		{[]any{"hidden", "hidden", "hidden"}, []string{"hidden e42 Duplicate topic name."}},
		{[]any{hidden, hidden, "hidden"}, []string{"hidden" + denied, "null e42 Duplicate topic id."}},
		{[]any{[16]byte{}}, []string{"null e42 Neither topic name nor id were specified."}},
		{[]any{own}, []string{"own e0 null"}},
	} {
		equal(t, fmt.Sprint(c.topics), deleted(ask[*kmsg.DeleteTopicsResponse](f, deleteTopicsRequest(6, c.topics...))), c.want)
	}
	f.partition("hidden", 0)
	f.partition("seen", 0)
}

func TestDeleteTopicsDisabled(t *testing.T) {
	f := newFixture(t, "delete.topic.enable", "false")
	f.topic("a", 1)
	f.versions(kmsg.NewPtrDeleteTopicsRequest(), func(v int16) {
		want := "e73 null"
		if v < 3 {
			want = "e42 null"
		}
		got := deleted(ask[*kmsg.DeleteTopicsResponse](f, deleteTopicsRequest(v, "a", "a", "none")))
		equal(t, fmt.Sprint("version ", v), got, []string{"a " + want, "a " + want, "none " + want})
	})
	f.partition("a", 0)
}
