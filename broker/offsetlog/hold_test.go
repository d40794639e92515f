package offsetlog

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica"
	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
)

// The only replica can be elected without its lost log. A second replica then ends the hold, in the same leader epoch.
func TestHeldLogIsTriedAgain(t *testing.T) {
	b := newBroker(t, 1)
	topic, _ := b.controller.Image().Topic(metadata.ConsumerOffsetsTopic)
	b.holds = map[replica.Key]replica.Hold{{Topic: topic.ID}: {Reason: "the log is missing"}}
	b.open()
	log := attempts{b.offset, make(chan error)}
	b.groups = group.New(group.Options{Store: b.store, Offsets: log, Config: group.DefaultConfig(), Now: b.now})
	b.groups.Start()
	b.groups.Lead(b.epochs())
	for range 2 {
		if err := await(t, log.results); !errors.Is(err, kerr.CoordinatorNotAvailable) {
			t.Fatalf("the coordinator gives up after %v", err)
		}
	}
}
