package join

import "blumfeld/controller/metadata"

// A member that a version of format 5 has admitted has no milestone. Then the only voter can just guess from the revision of its roster,
// and does so only at its start.

// laterMember returns the owner of an unknown key if it has a newer roster that lists it. Otherwise the result is zero. A removed node
// could claim the same, so that roster is never taken.
func (k *Keyring) laterMember(r *Roster, key Key) (m Member) {
	if r != nil && r.Revision > k.Roster().Revision {
		m, _ = r.byKey(key)
	}
	return m
}

// CheckAdmitted refuses metadata that is older than the admission of a running member. That member would be locked out, and go on leading
// its partitions. The roster on the disk cannot decide this, because a crash can leave it behind the metadata.
func (k *Keyring) CheckAdmitted(image *metadata.Image, later []Member) error {
	for _, m := range later {
		if !rosterOf(image).has(m.Key) {
			k.change(func(next *standing) bool { next.later = m; return true })
		}
	}
	return k.CheckHistory()
}
