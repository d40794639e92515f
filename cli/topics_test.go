package cli

import "testing"

func TestTopicFlagTakesUnits(t *testing.T) {
	if topics, err := parseTopics([]string{"orders:1,retention.ms=1h"}, ""); err != nil || topics[0].Configs["retention.ms"] != "3600000" {
		t.Errorf("got %v and %v", topics, err)
	}
}
