//go:build synctests && long

package bubble

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
)

func TestOldConsumersReadTieredRecords(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		o := withOldRecords(newSingleNode(t), 5, 1)
		o.age(3)
		o.write(2)
		o.delay(2 * time.Second)
		for _, release := range []*kversion.Versions{kversion.V0_10_0(), kversion.V0_10_2()} {
			o.wantAll(o.Client(kgo.MaxVersions(release), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(100*time.Millisecond)), nil)
		}
	})
}
