package retention

import (
	"strings"
	"testing"

	"blumfeld/admin"
)

func TestShortening(t *testing.T) {
	for _, tc := range []struct{ policy, changes, want string }{ // a key without a value is unset
		{"delete", "retention.ms=999", "retention.ms"},
		{"delete", "retention.ms=1000", ""},
		{"delete", "retention.ms=-1", ""},
		{"delete", "retention.ms", "retention.ms"},
		{"delete", "retention.bytes=1000000000000", "retention.bytes"},
		{"delete", "retention.bytes", ""},
		{"delete", "cleanup.policy=compact retention.ms=1", "cleanup.policy"},
		{"delete", "cleanup.policy= retention.ms=1", ""},
		{"delete", "min.compaction.lag.ms=0", ""},
		{"compact", "min.compaction.lag.ms=0 retention.ms=1", "min.compaction.lag.ms"},
		{"compact", "retention.ms=1 cleanup.policy=compact,delete", "retention.ms cleanup.policy"},
		{"compact", "cleanup.policy", "cleanup.policy"},
		{"compact,delete", "cleanup.policy=compact", ""},
	} {
		before := admin.Settings{
			{Name: "cleanup.policy", Value: tc.policy, Own: true}, {Name: "min.compaction.lag.ms", Value: "1000", Own: true},
			{Name: "retention.bytes", Value: "-1"}, {Name: "retention.ms", Value: "1000", Own: true},
		}
		var changes []admin.Change
		for entry := range strings.FieldsSeq(tc.changes) {
			key, value, set := strings.Cut(entry, "=")
			var change admin.Change
			if change.Old, _ = before.Find(key); set {
				change.Value = &value
			}
			changes = append(changes, change)
		}
		if got := strings.Join(Shortening(before, changes), " "); got != tc.want {
			t.Errorf("%s with the policy %s: got %q, want %q", tc.changes, tc.policy, got, tc.want)
		}
	}
}
