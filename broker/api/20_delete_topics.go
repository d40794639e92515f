package api

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/security/acl"
)

// DeleteTopics (key 20), versions 0 to 6. Implements KIP-4, KIP-322 (TOPIC_DELETION_DISABLED, version 3), KIP-599
// (THROTTLING_QUOTA_EXCEEDED, version 5), KIP-516 (topic IDs, version 6). After the response, no client can use the
// topic. The broker deletes the files later (file.delete.delay.ms).

func deleteTopics(ctx context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.DeleteTopicsRequest)
	out := in.ResponseKind().(*kmsg.DeleteTopicsResponse)

	requested := in.Topics
	if r.Version < 6 {
		requested = nil
		for _, name := range in.TopicNames {
			requested = append(requested, kmsg.DeleteTopicsRequestTopic{Topic: kmsg.StringPtr(name)})
		}
	}
	if err := deletionDisabled(d, r.Version); err != nil {
		out.Topics = rejectDeletion(requested, err)
		return respond(out)
	}

	refs, repeated, rejected := topicRefs(requested)
	mayAll := r.May(acl.Delete, acl.Cluster())
	if !mayAll {
		d.awaitCurrentMetadata(ctx) // to resolve topic IDs; on failure, unresolved topics are not deleted
	}

	image := d.Controller.Image()
	var accepted []controller.TopicRef
	for _, ref := range refs {
		resolved := ref
		if !mayAll {
			var err error
			resolved.Name, err = checkDeletion(r, image, ref)
			if err != nil {
				rejected = append(rejected, failedDeletion(resolved, err))
				continue
			}
		}
		if t, ok := image.Topic(resolved.Name); ok && repeated[t.ID] {
			resolved.ID = t.ID
			err := invalidRequest("The provided topic name maps to an ID that was already supplied.")
			rejected = append(rejected, failedDeletion(resolved, err))
			continue
		}
		if resolved == (controller.TopicRef{}) { // the controller would treat an empty name as unset
			rejected = append(rejected, failedDeletion(resolved, kerr.UnknownTopicOrPartition))
			continue
		}
		accepted = append(accepted, ref)
	}

	err := withinTimeout(ctx, in.TimeoutMillis, func(ctx context.Context) {
		results, revision := deleteTopicsInQuota(ctx, d, r, accepted)
		awaitApplied(ctx, d, revision)
		for _, res := range results {
			o := kmsg.NewDeleteTopicsResponseTopic()
			// If the topic ID is unknown, the result has no name.
			o.Topic = nilIfEmpty(res.Name)
			o.TopicID = res.ID
			o.ErrorCode, o.ErrorMessage = code(res.Err), message(res.Err)
			out.Topics = append(out.Topics, o)
		}
	})
	if err != nil {
		out.Topics = rejectDeletion(requested, err)
		return respond(out)
	}
	out.Topics = append(out.Topics, rejected...)
	return respond(out)
}

// failedDeletion returns the response entry for a topic that is rejected before it reaches the controller.
func failedDeletion(ref controller.TopicRef, err error) kmsg.DeleteTopicsResponseTopic {
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		err = clientError(kerr.TopicAuthorizationFailed, "Topic authorization failed.")
	}
	o := kmsg.DeleteTopicsResponseTopic{Topic: &ref.Name, TopicID: ref.ID}
	o.ErrorCode, o.ErrorMessage = code(err), message(err)
	if ref.ID != [16]byte{} {
		o.Topic = nilIfEmpty(ref.Name)
	}
	return o
}

// deletionDisabled returns an error if delete.topic.enable is false.
func deletionDisabled(d *Deps, version int16) error {
	switch {
	case mayDeleteTopics(d):
		return nil
	case version < 3:
		return kerr.InvalidRequest
	}
	return kerr.TopicDeletionDisabled
}

// rejectDeletion returns the same error for all topics of the request. As in Kafka, the response has no error message.
func rejectDeletion(requested []kmsg.DeleteTopicsRequestTopic, err error) (out []kmsg.DeleteTopicsResponseTopic) {
	for _, t := range requested {
		o := kmsg.NewDeleteTopicsResponseTopic()
		o.Topic = t.Topic
		o.TopicID = t.TopicID
		o.ErrorCode = code(err)
		out = append(out, o)
	}
	return out
}

// topicRefs converts the requested topics for the controller, and also returns the duplicate IDs. As in Kafka,
// malformed and duplicate entries are rejected before authorization.
func topicRefs(
	requested []kmsg.DeleteTopicsRequestTopic,
) (refs []controller.TopicRef, repeated map[[16]byte]bool, rejected []kmsg.DeleteTopicsResponseTopic) {
	mentions := make(map[controller.TopicRef]int)
	repeated = make(map[[16]byte]bool)
	for _, t := range requested {
		reject := func(reason string) {
			rejected = append(rejected, kmsg.DeleteTopicsResponseTopic{
				Topic:        t.Topic,
				TopicID:      t.TopicID,
				ErrorCode:    kerr.InvalidRequest.Code,
				ErrorMessage: &reason,
			})
		}
		ref := controller.TopicRef{ID: t.TopicID}
		hasID := t.TopicID != [16]byte{}
		switch {
		case t.Topic == nil && !hasID:
			reject("Neither topic name nor id were specified.")
			continue
		case t.Topic != nil && hasID:
			reject("You may not specify both topic name and topic id.")
			continue
		case t.Topic != nil:
			ref.Name = *t.Topic
		}
		mentions[ref]++
		switch {
		case mentions[ref] == 1:
			refs = append(refs, ref)
		case mentions[ref] == 2 && hasID:
			repeated[ref.ID] = true
			reject("Duplicate topic id.")
		case mentions[ref] == 2:
			reject("Duplicate topic name.")
		}
	}
	refs = slices.DeleteFunc(refs, func(ref controller.TopicRef) bool { return mentions[ref] > 1 })
	return refs, repeated, rejected
}

// checkDeletion authorizes the deletion of a topic. It resolves an ID to a name only if the client may describe the
// topic.
func checkDeletion(r *Request, image *metadata.Image, ref controller.TopicRef) (name string, err error) {
	byID := ref.ID != [16]byte{}
	t, err := r.topic(image, acl.Describe, byID, ref.Name, ref.ID)
	if err != nil {
		return ref.Name, err
	}
	return t.Name, r.Check(acl.Delete, acl.Topic(t.Name))
}
