package config

import (
	"slices"
	"testing"
)

func TestDurableOverridesFlushMessages(t *testing.T) {
	v, _, err := Parse(Properties{"blumfeld.durable": "true", "log.flush.interval.messages": "7"})
	if err != nil {
		t.Fatal(err)
	}
	v = v.With(nil, map[string]string{"log.flush.interval.messages": "8", "blumfeld.durable": "false"})
	for _, tc := range []struct {
		overrides map[string]string
		described string
		source    Source
	}{
		{nil, "1", SourceStatic},
		{map[string]string{"flush.messages": "9"}, "9", SourceTopic},
	} {
		if got := v.Topic(tc.overrides).FlushMessages; got != 1 {
			t.Errorf("%v: flush.messages is %d, want 1", tc.overrides, got)
		}
		for _, entries := range [][]Entry{v.DescribeTopic(tc.overrides, nil), v.CreatedTopic(tc.overrides)} {
			e := entries[slices.IndexFunc(entries, func(e Entry) bool { return e.Name == "flush.messages" })]
			namesCause := slices.ContainsFunc(e.Synonyms, func(s Synonym) bool { return s.Name == "blumfeld.durable" })
			if *e.Value != tc.described || e.Source != tc.source || !namesCause {
				t.Errorf("%v: described as %s from source %d with %v", tc.overrides, *e.Value, e.Source, e.Synonyms)
			}
		}
	}
}
