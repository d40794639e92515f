package api

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/controller"
	"blumfeld/controller/group"
	"blumfeld/controller/group/streams"
	"blumfeld/controller/metadata"
	"blumfeld/security/acl"
)

// StreamsGroupHeartbeat (key 88), versions 0 and 1. Implements KIP-1071. Version 1 can report missing client tags.
// Package controller/group/streams explains the protocol.
//
// Deviations:
//   - Missing internal topics are created before the response, whereas Kafka creates them in the background. Both
//     return MISSING_INTERNAL_TOPICS, but this broker also shortens the heartbeat interval to 100 ms.
//   - A member that is waiting for another to release tasks is given a shorter heartbeat interval.

func streamsGroupHeartbeat(_ context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.StreamsGroupHeartbeatRequest)
	out := in.ResponseKind().(*kmsg.StreamsGroupHeartbeatResponse)
	out.Status = []kmsg.StreamsGroupHeartbeatResponseStatus{}
	beat, err := streamsHeartbeat(d, r, in)
	if err != nil {
		out.ErrorCode, out.ErrorMessage = code(err), message(err)
		return respond(out)
	}

	beat.Software = r.Software.name
	beat.Connection = r.Connection
	beat.Faults = r.faults.forGroup()
	result := d.Groups.HeartbeatStreams(beat)

	return Reply{Wait: func(ctx context.Context) Reply {
		a, arrived := awaitStored(ctx, result)
		if !arrived {
			a.Err = kerr.NotCoordinator
		}
		a.Err = d.heartbeatError(a.Err, in.MemberEpoch)
		if a.Err != nil {
			out.ErrorCode, out.ErrorMessage = code(a.Err), groupMessage(a.Err)
			return respond(out)
		}
		var denied []string
		for _, t := range a.Create {
			if r.checkTopicOrCluster(acl.Create, t.Name) != nil {
				denied = append(denied, t.Name)
			}
		}
		if len(denied) > 0 {
			detail := "; Unauthorized to CREATE on topics " + strings.Join(denied, ", ") + "."
			addToStatus(a.Status, streams.MissingInternalTopics, detail)
		} else if len(a.Create) > 0 {
			if reason := createStreamsTopics(ctx, d, r, a.Create); reason == "" {
				a.Interval = heartbeatAfterCreation
			} else {
				addToStatus(a.Status, streams.MissingInternalTopics, "; Creation failed: "+reason+".")
			}
		}
		fillStreamsResponse(out, &a.Answer)
		return respond(out)
	}}
}

// heartbeatAfterCreation is the time until the next heartbeat after the broker has created topics.
const heartbeatAfterCreation = 100 * time.Millisecond

// checkStreamsProtocol returns an error if the streams protocol is disabled. As in Kafka, the error has no message.
func checkStreamsProtocol(d *Deps, image *metadata.Image) error {
	protocols := config.GroupCoordinatorRebalanceProtocols.Of(d.Config)
	if image.FeatureLevel(controller.StreamsVersion) == 0 || !slices.Contains(protocols, "streams") {
		return &controller.Error{Code: kerr.UnsupportedVersion}
	}
	return nil
}

// streamsHeartbeat checks and converts a request.
func streamsHeartbeat(
	d *Deps, r *Request, in *kmsg.StreamsGroupHeartbeatRequest,
) (beat group.StreamsHeartbeatRequest, err error) {
	if err := checkStreamsProtocol(d, d.Controller.Image()); err != nil {
		return beat, err
	}
	if in.Topology != nil {
		if err := checkTopologyNames(in.Topology); err != nil {
			return beat, err
		}
	}
	if reason := checkStreamsHeartbeat(in); reason != "" {
		return beat, clientError(kerr.InvalidRequest, "%s", reason)
	}

	beat.Group = in.Group
	beat.MemberID = in.MemberID
	beat.Epoch = in.MemberEpoch
	beat.InstanceID = in.InstanceID
	beat.Rack = in.RackID
	beat.ClientID = r.ClientID
	beat.ClientHost = "/" + r.ClientHost
	beat.RebalanceMs = in.RebalanceTimeoutMillis
	beat.ProcessID = in.ProcessID
	beat.Shutdown = in.ShutdownApplication
	beat.EndpointEpoch = in.EndpointInformationEpoch
	if e := in.UserEndpoint; e != nil {
		beat.Endpoint = &streams.Endpoint{Host: e.Host, Port: e.Port}
	}

	if in.ClientTags != nil {
		beat.Tags = []streams.KeyValue{}
	}
	for _, t := range in.ClientTags {
		beat.Tags = append(beat.Tags, streams.KeyValue{Key: t.Key, Value: t.Value})
	}
	if in.ActiveTasks != nil {
		// The broker never assigns warm-up tasks. Any that a member reports are treated as standby tasks, since both
		// hold a copy of the state.
		beat.Owned = &streams.Assignment{
			Active:  taskSet(in.ActiveTasks),
			Standby: taskSet(in.StandbyTasks, in.WarmupTasks),
		}
	}

	beat.Offsets, err = taskOffsets(in.TaskOffsets)
	if err != nil {
		return beat, err
	}
	beat.Ends, err = taskOffsets(in.TaskEndOffsets)
	if err != nil {
		return beat, err
	}
	if in.Topology == nil {
		return beat, nil
	}

	beat.Topology, err = topologyOf(in.Topology)
	if err != nil {
		return beat, err
	}
	return beat, r.checkTopics(topologyTopics(beat.Topology.Subtopologies))
}

// checkTopologyNames returns an error if a topology has invalid topic names, or names of Kafka's internal topics.
func checkTopologyNames(t *kmsg.StreamsGroupHeartbeatRequestTopology) error {
	var internal, invalid []string
	seen := make(map[string]bool)
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		names := slices.Concat(s.SourceTopics, s.RepartitionSinkTopics)
		for _, info := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
			names = append(names, info.Topic)
		}
		for _, name := range names {
			switch {
			case seen[name]:
			case metadata.IsInternalTopic(name):
				internal = append(internal, name)
			case metadata.ValidateTopicName(name) != "":
				invalid = append(invalid, name)
			}
			seen[name] = true
		}
	}

	switch {
	case len(internal) > 0:
		return clientError(kerr.StreamsInvalidTopology,
			"Use of Kafka internal topics %s in a Kafka Streams topology is prohibited.", strings.Join(internal, ","))
	case len(invalid) > 0:
		return clientError(kerr.StreamsInvalidTopology, "Topic names %s are not valid topic names.",
			strings.Join(invalid, ","))
	}
	return nil
}

// checkStreamsHeartbeat returns Kafka's message for an invalid request, or "".
func checkStreamsHeartbeat(in *kmsg.StreamsGroupHeartbeatRequest) string {
	joins := in.MemberEpoch == joinGroupEpoch
	hasAnyTaskList := in.ActiveTasks != nil || in.StandbyTasks != nil || in.WarmupTasks != nil
	hasAllTaskLists := in.ActiveTasks != nil && in.StandbyTasks != nil && in.WarmupTasks != nil
	usesRegex := func(s kmsg.StreamsGroupHeartbeatRequestTopologySubtopology) bool {
		return len(s.SourceTopicRegex) > 0
	}

	switch {
	case in.Topology != nil && slices.ContainsFunc(in.Topology.Subtopologies, usesRegex):
		return "Regular expressions for source topics are not supported yet."
	case isBlank(&in.MemberID):
		return "MemberId can't be empty."
	case isBlank(&in.Group):
		return "GroupId can't be empty."
	case isBlank(in.InstanceID):
		return "InstanceId can't be empty."
	case isBlank(in.RackID):
		return "RackId can't be empty."
	case joins && in.RebalanceTimeoutMillis == -1:
		return "RebalanceTimeoutMs must be provided in first request."
	case joins && (in.ActiveTasks == nil || len(in.ActiveTasks) > 0):
		return "ActiveTasks must be empty when (re-)joining."
	case joins && (in.StandbyTasks == nil || len(in.StandbyTasks) > 0):
		return "StandbyTasks must be empty when (re-)joining."
	case joins && (in.WarmupTasks == nil || len(in.WarmupTasks) > 0):
		return "WarmupTasks must be empty when (re-)joining."
	case joins && in.Topology == nil:
		return "Topology must be non-null when (re-)joining."
	case in.MemberEpoch == staticLeaveEpoch && in.InstanceID == nil:
		return "InstanceId can't be null."
	case in.MemberEpoch < staticLeaveEpoch:
		return fmt.Sprintf("MemberEpoch is %d, but must be greater than or equal to -2.", in.MemberEpoch)
	case hasAnyTaskList && !hasAllTaskLists:
		return "If one task-type is non-null, all must be non-null."
	case !joins && in.Topology != nil:
		return "Topology can only be provided when (re-)joining."
	}
	return ""
}

func taskSet(lists ...[]kmsg.TaskIDs) streams.Tasks {
	tasks := make(streams.Tasks)
	for _, list := range lists {
		for _, t := range list {
			for _, p := range t.Partitions {
				tasks[streams.Task{Subtopology: t.SubtopologyID, Partition: p}] = 0
			}
		}
	}
	return tasks
}

func taskOffsets(list []kmsg.TaskOffset) (map[streams.Task]int64, error) {
	if list == nil {
		return nil, nil
	}
	offsets := make(map[streams.Task]int64, len(list))
	for _, o := range list {
		t := streams.Task{Subtopology: o.SubtopologyID, Partition: o.Partition}
		if _, ok := offsets[t]; ok {
			return nil, clientError(kerr.InvalidRequest,
				"Task offsets contain a duplicate entry for subtopology %s and partition %d.",
				o.SubtopologyID, o.Partition)
		}
		offsets[t] = o.Offset
	}
	return offsets, nil
}

func topologyOf(in *kmsg.StreamsGroupHeartbeatRequestTopology) (*streams.Topology, error) {
	parts := make([]streams.Subtopology, len(in.Subtopologies))
	for i, s := range in.Subtopologies {
		p := streams.Subtopology{
			ID:                 s.SubtopologyID,
			Sources:            s.SourceTopics,
			RepartitionSinks:   s.RepartitionSinkTopics,
			RepartitionSources: internalTopics(s.RepartitionSourceTopics),
			Changelogs:         internalTopics(s.StateChangelogTopics),
		}
		for _, g := range s.CopartitionGroups {
			var names []string
			for _, n := range g.SourceTopics {
				if n < 0 || int(n) >= len(s.SourceTopics) {
					return nil, clientError(kerr.StreamsInvalidTopology, "Subtopology %s has no source topic %d.",
						s.SubtopologyID, n)
				}
				names = append(names, s.SourceTopics[n])
			}
			for _, n := range g.RepartitionSourceTopics {
				if n < 0 || int(n) >= len(s.RepartitionSourceTopics) {
					return nil, clientError(kerr.StreamsInvalidTopology,
						"Subtopology %s has no repartition source topic %d.", s.SubtopologyID, n)
				}
				names = append(names, s.RepartitionSourceTopics[n].Topic)
			}
			p.Copartitioned = append(p.Copartitioned, names)
		}
		parts[i] = p
	}
	return streams.NewTopology(in.Epoch, parts)
}

func internalTopics(list []kmsg.TopicInfo) (topics []streams.InternalTopic) {
	for _, t := range list {
		topic := streams.InternalTopic{Name: t.Topic, Partitions: t.NumPartitions, Replicas: t.ReplicationFactor}
		for _, c := range t.Configs {
			topic.Configs = append(topic.Configs, streams.KeyValue{Key: c.Key, Value: c.Value})
		}
		topics = append(topics, topic)
	}
	return topics
}

// createStreamsTopics creates an application's internal topics. It returns a summary of the failures, or "" if all
// topics now exist.
func createStreamsTopics(ctx context.Context, d *Deps, r *Request, topics []streams.InternalTopic) string {
	ctx, cancel := withDefaultTimeout(ctx, d)
	defer cancel()
	specs := make([]controller.NewTopic, len(topics))
	for i, t := range topics {
		specs[i] = controller.NewTopic{
			Name:              t.Name,
			Partitions:        t.Partitions,
			ReplicationFactor: t.Replicas,
			Configs:           make(map[string]string),
		}
		if t.Replicas == 0 {
			specs[i].ReplicationFactor = -1 // use the default
		}
		for _, c := range t.Configs {
			specs[i].Configs[c.Key] = c.Value
		}
	}

	var reasons []string
	results, revision := createTopicsInQuota(ctx, d, r, specs, false /* validateOnly */)
	d.recordAutomaticTopics(r, results)
	for _, res := range results {
		if res.Err != nil && !errors.Is(res.Err, kerr.TopicAlreadyExists) {
			d.Logger.Warn("failed to create Kafka Streams internal topic", "topic", res.Name, "err", res.Err)
			reasons = append(reasons, fmt.Sprintf("%s (%s)", res.Name, *message(res.Err)))
		}
	}

	awaitApplied(ctx, d, revision)
	const maxReasons = 3
	if more := len(reasons) - maxReasons; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(reasons[:maxReasons], ", "), more)
	}
	return strings.Join(reasons, ", ")
}

func addToStatus(list []streams.Status, code streams.StatusCode, detail string) {
	for i := range list {
		if list[i].Code == code {
			list[i].Detail += detail
		}
	}
}

func fillStreamsResponse(out *kmsg.StreamsGroupHeartbeatResponse, a *streams.Answer) {
	out.MemberID = a.MemberID
	out.MemberEpoch = a.Epoch
	out.HeartbeatIntervalMillis = int32(a.Interval.Milliseconds())
	out.TaskOffsetIntervalMillis = int32(a.OffsetInterval.Milliseconds())
	out.AcceptableRecoveryLag = a.RecoveryLag
	for _, s := range a.Status {
		if s.Code != streams.MissingClientTags || out.Version >= 1 {
			out.Status = append(out.Status, kmsg.StreamsGroupHeartbeatResponseStatus{
				StatusCode:   int8(s.Code),
				StatusDetail: truncateText(s.Detail),
			})
		}
	}
	if a.Assigned != nil {
		out.ActiveTasks = taskIDs(a.Assigned.Active)
		out.StandbyTasks = taskIDs(a.Assigned.Standby)
		out.WarmupTasks = []kmsg.TaskIDs{}
	}

	out.EndpointInformationEpoch = a.EndpointEpoch
	if a.Endpoints != nil {
		out.PartitionsByUserEndpoint = []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint{}
	}
	for _, e := range a.Endpoints {
		o := kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint{
			UserEndpoint: kmsg.Endpoint{Host: e.Host, Port: e.Port},
		}
		for _, topic := range slices.Sorted(maps.Keys(e.Active)) {
			o.ActivePartitions = append(o.ActivePartitions,
				kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition{
					Topic:      topic,
					Partitions: e.Active[topic],
				})
		}
		for _, topic := range slices.Sorted(maps.Keys(e.Standby)) {
			o.StandbyPartitions = append(o.StandbyPartitions,
				kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition{
					Topic:      topic,
					Partitions: e.Standby[topic],
				})
		}
		out.PartitionsByUserEndpoint = append(out.PartitionsByUserEndpoint, o)
	}
}

// taskIDs converts tasks for a response. It never returns nil, because a null list in a heartbeat response means
// "unchanged".
func taskIDs(tasks streams.Tasks) []kmsg.TaskIDs {
	list := []kmsg.TaskIDs{}
	partitions := tasks.Partitions()
	for _, id := range slices.Sorted(maps.Keys(partitions)) {
		list = append(list, kmsg.TaskIDs{SubtopologyID: id, Partitions: partitions[id]})
	}
	return list
}
