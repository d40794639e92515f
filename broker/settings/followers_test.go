package settings

import (
	"testing"

	"blumfeld/broker/config"
)

func TestFetchesGrowUnlessLimited(t *testing.T) {
	for want, given := range map[bool]config.Properties{true: {}, false: {"replica.fetch.max.bytes": "1048576"}} {
		v, _, err := config.Parse(given)
		if got := ReplicaFetch(v).Grow; err != nil || got != want {
			t.Errorf("%v: fetches grow: %v, want %v; error: %v", given, got, want, err)
		}
	}
}
