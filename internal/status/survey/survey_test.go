package survey

import (
	"slices"
	"testing"
	"testing/synctest"

	"blumfeld/internal/status"
)

func TestDiffering(t *testing.T) {
	for name, tt := range map[string]struct {
		digests func(round uint64) (broker, controller uint64)
		want    []int32
	}{
		"equal":                   {func(uint64) (uint64, uint64) { return 7, 7 }, nil},
		"late":                    {func(n uint64) (uint64, uint64) { return min(n, 3), 3 }, nil},
		"both change":             {func(n uint64) (uint64, uint64) { return 2 * n, 2*n + 1 }, nil},
		"stuck":                   {func(uint64) (uint64, uint64) { return 7, 8 }, []int32{1}},
		"stuck in a busy cluster": {func(n uint64) (uint64, uint64) { return 0, n }, []int32{1}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var round uint64
			ask := func() map[int32]status.Report {
				round++
				broker, controller := tt.digests(round)
				return map[int32]status.Report{1: {Digest: broker, Controller: 2}, 2: {Digest: controller, Controller: 2}}
			}
			if got := differing(t.Context(), ask(), ask); !slices.Equal(got, tt.want) {
				t.Errorf("%s: %v differ, want %v", name, got, tt.want)
			}
		})
	}
}
