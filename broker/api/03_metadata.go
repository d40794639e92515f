package api

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/security/acl"
)

// Metadata (key 3), versions 0 to 13. Since version 12, topics can be requested by ID (KIP-516). Versions 10 and 11
// have the ID field, but as in Kafka, using it fails with INVALID_REQUEST. A missing topic is created if
// auto.create.topics.enable is true and, since version 4, the request allows it. Duplicate topics appear once in the
// response.
//
// Deviation: the response waits for an automatically created topic and includes it. Kafka returns
// UNKNOWN_TOPIC_OR_PARTITION, and the client has to retry.
//
// Deviation: right after a leader fails, the response waits for the election and still lists the failed broker; see
// failover.go.

func clusterMetadata(ctx context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.MetadataRequest)
	out := in.ResponseKind().(*kmsg.MetadataResponse)
	if r.Version < 12 && slices.ContainsFunc(in.Topics, requiresTopicIDSupport) {
		return respond(rejectMetadata(in, out))
	}

	all := in.Topics == nil || (r.Version == 0 && len(in.Topics) == 0)
	awaitElections(ctx, d, in.Topics, all)
	image, maybeStale := d.imageWith(ctx, func(i *metadata.Image) bool { return hasTopics(i, in.Topics) })

	// Failed brokers are listed only if specific topics are requested, as they are by producers and consumers.
	var failedBrokers []int32
	if all {
		for t := range image.Topics() {
			if r.May(acl.Describe, acl.Topic(t.Name)) {
				out.Topics = append(out.Topics, describeTopic(d, r, image, t))
			}
		}
	} else {
		var names []string
		uncreatable := make(map[string]bool)
		if !maybeStale && mayAutoCreate(d, r, in) {
			for _, name := range missingTopics(image, in.Topics) {
				if r.May(acl.Describe, acl.Topic(name)) && r.checkTopicOrCluster(acl.Create, name) == nil {
					names = append(names, name)
				} else {
					uncreatable[name] = true
				}
			}
		}
		if len(names) > 0 {
			autoCreate(ctx, d, r, names)
			image = d.Partitions.Image()
		}
		seen := make(map[topicKey]bool, len(in.Topics))
		for _, want := range in.Topics {
			key := keyOf(&want)
			if seen[key] {
				continue
			}
			seen[key] = true

			t := findTopic(d, r, image, want)
			if t.ErrorCode != 0 && uncreatable[key.name] {
				t.ErrorCode = kerr.TopicAuthorizationFailed.Code
			}
			if maybeStale && isUnknownTopic(t.ErrorCode) {
				t.ErrorCode = kerr.LeaderNotAvailable.Code
			}
			out.Topics = append(out.Topics, t)
		}
		failedBrokers = recentlyFailed(d, out.Topics)
	}

	out.Brokers = metadataBrokers(d, r, image, failedBrokers...)
	out.ClusterID = kmsg.StringPtr(image.ClusterID())
	out.ControllerID = image.ControllerID()
	if r.Version >= 8 && r.Version <= 10 && in.IncludeClusterAuthorizedOperations {
		out.AuthorizedOperations = r.clusterOperations()
	}
	if in.IncludeTopicAuthorizedOperations {
		for i := range out.Topics {
			if t := &out.Topics[i]; t.Topic != nil && t.ErrorCode != kerr.TopicAuthorizationFailed.Code {
				t.AuthorizedOperations = r.authorizedOperations(acl.Topic(*t.Topic))
			}
		}
	}
	return respond(out)
}

// topicKey identifies a requested topic by ID if one was given, and by name otherwise.
type topicKey struct {
	id   [16]byte
	name string
	null bool // the request has neither the ID nor the name
}

func keyOf(t *kmsg.MetadataRequestTopic) topicKey {
	switch {
	case t.TopicID != [16]byte{}:
		return topicKey{id: t.TopicID}
	case t.Topic == nil:
		return topicKey{null: true}
	}
	return topicKey{name: *t.Topic}
}

// requiresTopicIDSupport reports whether t is valid only in request versions that support topic IDs.
func requiresTopicIDSupport(t kmsg.MetadataRequestTopic) bool {
	return t.Topic == nil || t.TopicID != [16]byte{}
}

// rejectMetadata fails every topic with INVALID_REQUEST.
func rejectMetadata(in *kmsg.MetadataRequest, out *kmsg.MetadataResponse) *kmsg.MetadataResponse {
	for _, t := range in.Topics {
		ot := kmsg.NewMetadataResponseTopic()
		ot.ErrorCode = kerr.InvalidRequest.Code
		ot.TopicID = t.TopicID
		ot.Topic = t.Topic
		if ot.Topic == nil {
			ot.Topic = kmsg.StringPtr("")
		}
		out.Topics = append(out.Topics, ot)
	}
	return out
}

func mayAutoCreate(d *Deps, r *Request, in *kmsg.MetadataRequest) bool {
	return config.AutoCreateTopicsEnable.Of(d.Config) && (r.Version < 4 || in.AllowAutoTopicCreation)
}

// hasTopics reports whether the image contains all requested topics.
func hasTopics(image *metadata.Image, topics []kmsg.MetadataRequestTopic) bool {
	return !slices.ContainsFunc(topics, func(t kmsg.MetadataRequestTopic) bool {
		_, known := image.TopicByID(t.TopicID)
		if t.TopicID == [16]byte{} && t.Topic != nil {
			_, known = image.Topic(*t.Topic)
		}
		return !known
	})
}

// missingTopics returns the distinct requested names that are not in the image. Topics requested by ID are ignored.
func missingTopics(image *metadata.Image, topics []kmsg.MetadataRequestTopic) (names []string) {
	for _, t := range topics {
		if requiresTopicIDSupport(t) {
			continue
		}
		if _, ok := image.Topic(*t.Topic); !ok {
			names = append(names, *t.Topic)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// autoCreate creates topics with default settings and waits until the broker serves them. Failures are only logged;
// findTopic then reports the topic as unknown or invalid.
func autoCreate(ctx context.Context, d *Deps, r *Request, names []string) {
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	topics := make([]controller.NewTopic, 0, len(names))
	for _, name := range names {
		if spec, ok := InternalTopic(d.Config, name); ok {
			topics = append(topics, spec)
			continue
		}
		topics = append(topics, automaticTopic(d.Config, name))
	}
	results, revision := createTopicsInQuota(ctx, d, r, topics, false /* validateOnly */)
	d.recordAutomaticTopics(r, results)
	for _, res := range results {
		if res.Err != nil && !errors.Is(res.Err, kerr.TopicAlreadyExists) {
			d.Logger.Info("failed to auto-create topic", "topic", res.Name, "err", res.Err)
		}
	}
	if err := d.Partitions.Await(ctx, revision); err != nil {
		d.Logger.Warn("auto-created topics are not yet available on this broker", "topics", names, "err", err)
	}
}

func findTopic(d *Deps, r *Request, image *metadata.Image, want kmsg.MetadataRequestTopic) kmsg.MetadataResponseTopic {
	out := kmsg.NewMetadataResponseTopic()
	switch {
	case want.TopicID != [16]byte{}:
		t, err := r.topicByID(image, acl.Describe, want.TopicID)
		if err == nil {
			return describeTopic(d, r, image, t)
		}
		out.TopicID = want.TopicID
		out.ErrorCode = code(err)
		return out
	case want.Topic == nil:
		out.ErrorCode = kerr.InvalidTopicException.Code
		out.Topic = kmsg.StringPtr("")
		return out
	}
	if err := r.Check(acl.Describe, acl.Topic(*want.Topic)); err != nil {
		out.Topic = want.Topic
		out.ErrorCode = code(err)
		return out
	}

	if t, ok := image.Topic(*want.Topic); ok {
		return describeTopic(d, r, image, t)
	}
	out.Topic = want.Topic
	out.IsInternal = metadata.IsInternalTopic(*want.Topic)
	out.ErrorCode = kerr.UnknownTopicOrPartition.Code
	if metadata.ValidateTopicName(*want.Topic) != "" {
		out.ErrorCode = kerr.InvalidTopicException.Code
	}
	return out
}

func describeTopic(d *Deps, r *Request, image *metadata.Image, t *metadata.Topic) kmsg.MetadataResponseTopic {
	out := kmsg.NewMetadataResponseTopic()
	out.Topic = kmsg.StringPtr(t.Name)
	out.TopicID = t.ID
	out.IsInternal = t.Internal
	out.Partitions = make([]kmsg.MetadataResponseTopicPartition, len(t.Partitions))
	for i, p := range t.Partitions {
		part := kmsg.NewMetadataResponseTopicPartition()
		part.Partition = int32(i)
		part.LeaderEpoch = p.LeaderEpoch
		part.Replicas = p.Replicas
		part.ISR = shownISR(image, p)
		reach := reachabilityOf(d, r, image, t, i)
		part.Leader = reach.leader
		part.OfflineReplicas = reach.offline
		part.ErrorCode = code(reach.err)
		if reach.err == kerr.ListenerNotFound && r.Version < 6 {
			part.ErrorCode = kerr.LeaderNotAvailable.Code
		}
		if r.Version == 0 { // version 0 cannot mark replicas as offline, so omit them
			unavailable := func(id int32) bool { return !reachable(d, r, image, id) }
			part.Replicas = slices.DeleteFunc(slices.Clone(part.Replicas), unavailable)
			part.ISR = slices.DeleteFunc(slices.Clone(part.ISR), unavailable)
			if reach.err == nil && len(part.Replicas) < len(p.Replicas) {
				part.ErrorCode = kerr.ReplicaNotAvailable.Code
			}
		}
		out.Partitions[i] = part
	}
	return out
}

func showsELR(image *metadata.Image) bool {
	return image.FeatureLevel(controller.EligibleLeaderReplicasVersion) > 0
}

// shownISR returns the ISR to report to clients. If the eligible leader replicas (ELR) feature is disabled, Kafka keeps
// the last leader in the ISR rather than leaving it empty.
func shownISR(image *metadata.Image, p metadata.PartitionState) []int32 {
	if len(p.ISR) == 0 && !showsELR(image) {
		return p.LastKnownELR
	}
	return p.ISR
}

// metadataBrokers returns the brokers to list in a response: the unfenced ones, plus those whose IDs are given.
//
// An isolated broker lists fenced brokers too. Its stale image may show every other broker as fenced even though they
// are alive, and a client that received only this broker's address would never try another.
func metadataBrokers(d *Deps, r *Request, image *metadata.Image, also ...int32) (out []kmsg.MetadataResponseBroker) {
	isolated := !d.Partitions.Current()
	for _, b := range image.Brokers() {
		unusable := b.Fenced || hiddenFromClients(image, b)
		if unusable && !isolated && !slices.Contains(also, b.ID) {
			continue
		}
		if d.hidesSelf(b.ID) {
			continue
		}
		e, ok := endpoint(d, r, b)
		if !ok {
			continue
		}
		m := kmsg.NewMetadataResponseBroker()
		m.NodeID = b.ID
		m.Host = e.Host
		m.Port = e.Port
		m.Rack = nilIfEmpty(b.Rack)
		out = append(out, m)
	}
	return out
}
