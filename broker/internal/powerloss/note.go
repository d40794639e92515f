package powerloss

import (
	"fmt"
	"time"

	"blumfeld/internal/status"
)

// noteLifetime is how long the status shows the note, unless the broker restarts earlier.
const noteLifetime = 24 * time.Hour

// AddFindings notes the partitions whose unflushed records no other replica could restore.
func (s *Start) AddFindings(v *status.Verdict, sees func(topic string) bool) {
	if len(s.losses) == 0 || s.o.Now().Sub(s.at) >= noteLifetime {
		return
	}
	var user, internal []string // a long list is shortened, so the user's topics come first
	for t := range s.o.Image().Topics() {
		if !sees(t.Name) {
			continue
		}
		list := &user
		if t.Internal {
			list = &internal
		}
		for i := range int32(len(t.Partitions)) {
			if s.mayHaveLost(t, i) {
				*list = append(*list, fmt.Sprintf("%s-%d on broker %d", t.Name, i, s.o.NodeID))
			}
		}
	}
	advice := fmt.Sprintf("Check the last writes before %s. "+
		"This note clears %.0f hours after that time, or when the broker restarts.",
		s.at.UTC().Format(time.RFC3339), noteLifetime.Hours())
	if !s.o.Durable {
		advice += " Running with --durable prevents this kind of loss."
	}
	if !s.rewound.Load() {
		advice = "Consumer groups may skip new records in these partitions: stop the groups and rewind them with " +
			"`blumfeld group reset` to a time before the power loss. " + advice
	}
	v.Notes.Add("unclean_machine_restart", "an unclean host restart may have lost unflushed records",
		append(user, internal...), advice)
}
