package settings

import (
	"sync/atomic"

	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/broker/inventory"
	"blumfeld/broker/replica"
	"blumfeld/controller/metadata"
	"blumfeld/logstore"
)

// Live is the configuration of a running broker: the static properties, and above them the dynamic settings in the metadata.
type Live struct {
	static  config.Values
	nodeID  int32
	newest  func() *metadata.Image
	current atomic.Pointer[config.Values]
}

// NewLive returns a configuration without dynamic settings. `newest` returns the newest metadata.
func NewLive(static config.Values, newest func() *metadata.Image) *Live {
	l := &Live{static: static, nodeID: NodeID(static), newest: newest}
	l.current.Store(&static)
	return l
}

// NodeID returns node.id.
func NodeID(v config.Values) int32 { return int32(config.NodeID.Of(v)) }

// At returns the configuration with the dynamic settings of an image.
func (l *Live) At(image *metadata.Image) config.Values {
	return api.EffectiveConfig(l.static, l.nodeID, image)
}

// Apply makes the configuration of an image the current one, and returns it.
func (l *Live) Apply(image *metadata.Image) config.Values {
	v := l.At(image)
	l.current.Store(&v)
	return v
}

// Current returns the result of the last call of Apply.
func (l *Live) Current() config.Values { return *l.current.Load() }

// Topic returns the settings of a topic. The topic's own configuration comes first, then the broker's dynamic configuration, its static
// configuration, and Kafka's defaults.
func (l *Live) Topic(image *metadata.Image, t *metadata.Topic) replica.Settings {
	c := l.At(image).Topic(t.Configs)
	if c.RemoteStorage && config.Tier.Of(l.static) == "" { // an older version can have imported the property from Kafka
		c.RemoteStorage = false
		for n := range t.Partitions {
			c.RemoteStorage = c.RemoteStorage || image.Tier(t.ID, int32(n)).Live()
		}
	}
	return replica.Settings{Log: Log(c), MinInsyncReplicas: int32(c.MinInSyncReplicas)}
}

// RecoveryThreads returns how many logs of one directory are opened at the same time.
func (l *Live) RecoveryThreads(image *metadata.Image) int {
	return config.NumRecoveryThreadsPerDataDir.Of(l.At(image))
}

// openersPerThread is how many logs a start opens at once for each recovery thread. A log that is not in the page cache needs several small
// reads, one after the other, and a disk serves many of them as fast as one.
const openersPerThread = 8

// Opening returns the settings with which a start opens the logs.
func (l *Live) Opening(image *metadata.Image) inventory.Opening {
	v := l.At(image)
	return inventory.Opening{
		Config:  func(t *metadata.Topic) logstore.Config { return l.Topic(image, t).Log },
		Threads: DescriptorsOf(v).LogsAtOnce(len(v.LogDirs()), l.RecoveryThreads(image), openersPerThread),
	}
}
