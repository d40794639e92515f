package controller

import (
	"context"
	crand "crypto/rand"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/security/sasl"
)

// Options configure a Controller.
type Options struct {
	NodeID int32
	// ClusterID is the 22-character cluster ID to write to an empty store. If it is empty, a random ID is generated. An
	// existing ID is never replaced.
	ClusterID string

	DefaultPartitions        int32 // num.partitions; 0 means 1
	DefaultReplicationFactor int16 // default.replication.factor; 0 means 1

	// Publish holds the properties that apply cluster-wide while this node is the active controller. They can override
	// the two defaults above.
	Publish map[string]string
	// OnlyBroker marks a cluster node without the controller role. It does not write MinInsyncReplicas at startup.
	OnlyBroker bool

	// Chosen reports whether the node's properties explicitly set a topic's replication factor and min.insync.replicas.
	// Unset values are raised automatically as brokers are added with --join; see GrownFactor. If Chosen is nil, both
	// are considered set.
	Chosen func(topic string) (factor, minInsync bool)

	// MinInsyncReplicas is the initial cluster-wide default for min.insync.replicas. Start writes it unless it is 0 or
	// a default exists. All brokers then use the stored default instead of their own setting, so that they agree on the
	// eligible leader replicas (KIP-966).
	MinInsyncReplicas int32

	// ConfigValidator, if not nil, validates one value. It is also called for unknown keys. The error text is sent to
	// the client and must match Kafka's. The error code is that of the wrapped *kerr.Error, and defaults to
	// INVALID_REQUEST for brokers and INVALID_CONFIG for other resources.
	ConfigValidator func(resource metadata.ConfigResource, key, value string) error
	// ConfigsValidator validates a resource's complete configuration after ConfigValidator has accepted each key.
	ConfigsValidator func(resource metadata.ConfigResource, configs map[string]string) error
	// ConfigGuard, if not nil, is the last check of a change in AlterConfigs.
	ConfigGuard ConfigGuard
	// ListDefault returns a key's default value and reports whether the key is of type LIST and whether it is known.
	// APPEND and SUBTRACT apply only to lists.
	ListDefault func(resource metadata.ConfigResource, key string) (value string, isList, known bool)

	// SessionAlive reports whether a registered broker is known to be running, in which case no other process can
	// register its ID. If it is nil, a new registration always replaces the old one. That is safe for a standalone
	// broker, whose directory lock excludes other processes.
	//
	// Deprecated: The broker does not set it. In a cluster, JoinCluster detects duplicate registrations.
	SessionAlive func(b metadata.Broker) bool

	// FirstUsers are the bootstrap users. They are created as soon as the cluster format supports users, and each is
	// created only once in the lifetime of the cluster.
	FirstUsers map[string]map[sasl.Hash]sasl.Credential

	// Cluster configures a multi-node cluster. It is nil for a standalone broker.
	Cluster *ClusterOptions

	Features []Feature // the features that UpdateFeatures can change; defaults to SupportedFeatures
	// UnstableFeatures adds unstable feature levels to the default Features.
	UnstableFeatures bool
	// StaticVoters starts a new cluster at KRaftVersion 0, as controller.quorum.voters does in Kafka.
	StaticVoters bool
	// WithoutELR starts a new cluster at EligibleLeaderReplicasVersion 0, as Kafka 3 does.
	WithoutELR bool

	Logger *slog.Logger // nil disables logging
	// Images replaces the store watch as the source of metadata images. Only simulations set it.
	Images Images
	// Now defaults to time.Now.
	Now func() time.Time
	// Rand is used for ID generation and replica placement. It is randomly seeded by default; simulations set it to be
	// deterministic.
	Rand *rand.Rand
}

// Controller maintains the latest metadata image and commits metadata changes. It is safe for concurrent use.
type Controller struct {
	store store.Store
	opts  Options
	log   *slog.Logger
	// features are the features that this binary supports, sorted by name.
	features []Feature

	images  Images
	watcher *imageWatcher // nil if Options.Images is set

	randMu sync.Mutex // guards rand; a leaf lock
	rand   *rand.Rand

	cluster atomic.Pointer[ClusterOptions] // from Options.Cluster or Grow; nil while standalone

	registration atomic.Pointer[metadata.Broker] // as requested by this process; see storeDirs

	endpoints []metadata.Endpoint // see SetEndpoints
	directory [16]byte            // see SetDirectory

	epoch atomic.Int64         // the broker epoch of this process; 0 until it has registered
	term  atomic.Pointer[Term] // the current term if this broker is the active controller, otherwise nil
	terms atomic.Int64         // see Terms

	started               time.Time // when Start finished loading the metadata
	startedInNewestFormat bool      // the cluster already used the newest format at that time
}

// New returns a Controller with an empty image at revision 0. Start reads the metadata.
func New(store store.Store, opts Options) *Controller {
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	if opts.Rand == nil {
		var seed [32]byte
		crand.Read(seed[:])
		opts.Rand = rand.New(rand.NewChaCha8(seed))
	}
	if opts.Now == nil {
		opts.Now = time.Now
	}
	if opts.Features == nil && opts.UnstableFeatures {
		opts.Features = featuresUpTo(metadataVersion45IV0)
	} else if opts.Features == nil {
		opts.Features = SupportedFeatures()
	}
	opts.DefaultPartitions = max(opts.DefaultPartitions, 1)
	opts.DefaultReplicationFactor = max(opts.DefaultReplicationFactor, 1)
	c := &Controller{
		store:    store,
		opts:     opts,
		log:      opts.Logger,
		rand:     opts.Rand,
		features: sortedFeatures(opts.Features),
	}
	c.cluster.Store(opts.Cluster)
	c.images = opts.Images
	if c.images == nil {
		c.watcher = newImageWatcher(store, c.log)
		c.images = c.watcher
	}
	return c
}

// Start loads the metadata, initializes an empty store and starts watching for changes. On a standalone node it also
// deletes orphaned keys, which Lead does in a cluster.
//
// When Start returns nil, the image is complete. ctx applies only to startup: the watch runs until Close.
func (c *Controller) Start(ctx context.Context) error {
	r, err := c.load(ctx)
	if err != nil {
		return err
	}

	steps := []func(context.Context, *metadata.Image) (wrote bool, err error){
		c.writeInitialKeys,
		c.finalizeFeatures,
		c.writeDefaultMinInsync,
		c.upgradeStandaloneFormat,
	}
	for _, step := range steps {
		wrote, err := step(ctx, r.Image())
		if err != nil {
			return err
		}
		if !wrote {
			continue
		}
		r, err = c.load(ctx)
		if err != nil {
			return err
		}
	}
	if c.standalone() {
		if err := c.sweep(ctx, r); err != nil {
			return err
		}
	}
	c.started = c.opts.Now()
	c.startedInNewestFormat = r.Image().Format() >= metadata.NewestFormat
	if c.watcher != nil {
		c.watcher.start(ctx, r)
		return c.writeBootstrapUsers(ctx)
	}
	return nil
}

// Close stops watching the store but does not close it. Image keeps returning the last image.
func (c *Controller) Close() {
	if c.watcher != nil {
		c.watcher.stop()
	}
}

// writeInitialKeys initializes an empty store. If several nodes race, the first write wins.
func (c *Controller) writeInitialKeys(ctx context.Context, img *metadata.Image) (wrote bool, err error) {
	if img.ClusterID() != "" {
		return false, nil
	}
	id := c.opts.ClusterID
	if id == "" {
		id = metadata.FormatID(c.newID(img))
	}
	conds, ops := metadata.InitialKeys(id)
	if _, _, err := c.store.Txn(ctx, conds, ops); err != nil {
		return false, fmt.Errorf("cannot write cluster ID: %w", err)
	}
	return true, nil
}

func (c *Controller) load(ctx context.Context) (*metadata.Replay, error) {
	return load(ctx, c.store, c.log)
}

// load reads all metadata.
func load(ctx context.Context, s store.Store, log *slog.Logger) (*metadata.Replay, error) {
	kvs, rev, err := s.Range(ctx, metadata.Prefix)
	if err != nil {
		return nil, fmt.Errorf("cannot read metadata: %w", err)
	}
	if conds, ops := metadata.UpgradeFormat(kvs); len(ops) > 0 {
		if _, _, err := s.Txn(ctx, conds, ops); err != nil {
			return nil, fmt.Errorf("cannot upgrade metadata: %w", err)
		}
		return load(ctx, s, log)
	}
	return metadata.Load(kvs, rev, func(key string, err error) {
		log.Error("skipping unreadable metadata key", "key", key, "err", err)
	})
}

// Image returns the latest image.
func (c *Controller) Image() *metadata.Image { return c.images.Image() }

// Changed returns a channel that is closed when a newer image is published. To avoid missing a change, call Changed
// before inspecting the image.
func (c *Controller) Changed() <-chan struct{} { return c.images.Changed() }

// WaitRevision waits for an image that reflects all changes up to revision rev, and returns it.
//
// Errors: RequestTimedOut if ctx ended.
func (c *Controller) WaitRevision(ctx context.Context, rev int64) (*metadata.Image, error) {
	img, err := c.images.WaitRevision(ctx, rev)
	return img, storeError(err)
}

// Sync waits for an image that reflects all changes committed before the call, and returns it.
//
// Errors: RequestTimedOut if ctx ended, for example because this node cannot reach a quorum.
func (c *Controller) Sync(ctx context.Context) (*metadata.Image, error) {
	rev, err := c.store.Sync(ctx)
	if err != nil {
		return nil, storeError(err)
	}
	return c.WaitRevision(ctx, rev)
}

// randIntN returns a random number in [0, n).
func (c *Controller) randIntN(n int) int {
	c.randMu.Lock()
	defer c.randMu.Unlock()
	return c.rand.IntN(n)
}

// AllocateProducerIDs permanently assigns the next block of producer IDs, [first, first+count), to this broker.
//
// Errors: UnknownServerError if the IDs are exhausted or the stored counter is corrupt; RequestTimedOut if ctx ended.
func (c *Controller) AllocateProducerIDs(ctx context.Context) (first int64, count int32, err error) {
	// Wait for the new image. Otherwise the next call would try to allocate the same block and have to retry.
	err = c.updateAndWait(ctx, func(img *metadata.Image) ([]store.Cond, []store.Op, error) {
		b, _ := img.Broker(c.opts.NodeID)
		var op store.Op
		var err error
		first, op, err = nextProducerIDs(img, c.opts.NodeID, b.Epoch)
		conds := []store.Cond{store.IfRevision(metadata.ProducerIDsKey, img.ProducerIDs().ModRevision)}
		return conds, []store.Op{op}, err
	})
	if err != nil {
		return 0, 0, err
	}
	return first, ProducerIDBlockSize, nil
}

// ProducerIDBlockSize is Kafka's ProducerIdsBlock.PRODUCER_ID_BLOCK_SIZE.
const ProducerIDBlockSize = 1000

func nextProducerIDs(img *metadata.Image, broker int32, epoch int64) (first int64, op store.Op, err error) {
	if err := checkProducerIDs(img); err != nil {
		return 0, store.Op{}, err
	}
	first = img.ProducerIDs().Next
	const maxInt64 = 1<<63 - 1
	if first > maxInt64-ProducerIDBlockSize {
		return 0, store.Op{}, reject(kerr.UnknownServerError,
			"Exhausted all producerIds as the next block's end producerId has exceeded the int64 type limit")
	}
	next := metadata.ProducerIDs{
		Next:     first + ProducerIDBlockSize,
		Broker:   broker,
		Epoch:    epoch,
		Mirrored: img.ProducerIDs().Mirrored,
	}
	return first, store.Put(metadata.ProducerIDsKey, next.Encode()), nil
}

// checkProducerIDs returns an error if the producer ID counter is corrupt.
func checkProducerIDs(img *metadata.Image) error {
	if img.ProducerIDs().Damaged {
		return reject(kerr.UnknownServerError,
			"Cannot allocate producer IDs because metadata key %s is corrupt.", metadata.ProducerIDsKey)
	}
	return nil
}
