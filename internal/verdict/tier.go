package verdict

import (
	"maps"
	"slices"
)

// tiers compares the addresses of the brokers' buckets. It is only a note, because two paths can lead to one folder.
func (j *judge) tiers() {
	ids := only(slices.Sorted(maps.Keys(j.Reports)), func(id int32) bool { return j.Reports[id].Tier != 0 })
	var usual []int32
	for _, id := range ids {
		if same := only(ids, func(other int32) bool { return j.Reports[other].Tier == j.Reports[id].Tier }); len(same) > len(usual) {
			usual = same
		}
	}
	j.Notes.Add("tier_differs", "another --tier than the rest of the cluster", named("broker ", only(ids, func(id int32) bool { return !slices.Contains(usual, id) })),
		"All brokers must see the same objects, or a new leader cannot read old records.")
}
