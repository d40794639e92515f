package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/security/acl"
)

// DeleteTopics has key 20 and versions 1 to 6. They implement KIP-4, KIP-322
// (TOPIC_DELETION_DISABLED, version 3), KIP-599 (THROTTLING_QUOTA_EXCEEDED, version 5), KIP-516 (topic ids, version 6). After the
// response, no client can use the topic. The broker deletes the files later
// (file.delete.delay.ms).

func deleteTopics(ctx context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.DeleteTopicsRequest)
	out := in.ResponseKind().(*kmsg.DeleteTopicsResponse)
	asked := in.Topics
	if r.Version < 6 {
		asked = nil
		for _, name := range in.TopicNames {
			asked = append(asked, kmsg.DeleteTopicsRequestTopic{Topic: kmsg.StringPtr(name)})
		}
	}
	if err := deletionDisabled(d, r.Version); err != nil {
		out.Topics = refuseDeletion(asked, err)
		return answer(out)
	}
	refs, refused := topicRefs(asked)
	if !r.May(acl.Delete, acl.Cluster()) {
		d.awaitRecent(ctx) // for the names of ids; a topic that stays unknown is not deleted
		refs = slices.DeleteFunc(refs, func(ref controller.TopicRef) bool {
			name, err := checkDeletion(r, d.Controller.Image(), ref)
			if err != nil {
				refused = append(refused, kmsg.DeleteTopicsResponseTopic{Topic: unlessEmpty(name), TopicID: ref.ID, ErrorCode: code(err)})
			}
			return err != nil
		})
	}
	err := withinTimeout(ctx, in.TimeoutMillis, func(ctx context.Context) {
		results, revision := deleteTopicsInQuota(ctx, d, r, refs)
		awaitServed(ctx, d, revision)
		for _, res := range results {
			o := kmsg.NewDeleteTopicsResponseTopic()
			// If the topic id is unknown, the result has no name.
			o.Topic = unlessEmpty(res.Name)
			o.TopicID = res.ID
			o.ErrorCode, o.ErrorMessage = code(res.Err), message(res.Err)
			out.Topics = append(out.Topics, o)
		}
	})
	if err != nil {
		out.Topics = refuseDeletion(asked, err)
		return answer(out)
	}
	out.Topics = append(out.Topics, refused...)
	return answer(out)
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

// refuseDeletion returns the same error for all topics of the request. As in Kafka, the
// response has no error message.
func refuseDeletion(asked []kmsg.DeleteTopicsRequestTopic, err error) (out []kmsg.DeleteTopicsResponseTopic) {
	for _, t := range asked {
		o := kmsg.NewDeleteTopicsResponseTopic()
		o.Topic, o.TopicID, o.ErrorCode = t.Topic, t.TopicID, code(err)
		out = append(out, o)
	}
	return out
}

// topicRefs converts the topics of the request for the controller. It refuses topics with
// an empty name. A null name means that the request uses the topic id.
func topicRefs(asked []kmsg.DeleteTopicsRequestTopic) (refs []controller.TopicRef, refused []kmsg.DeleteTopicsResponseTopic) {
	for _, t := range asked {
		switch {
		case t.Topic == nil:
			refs = append(refs, controller.TopicRef{ID: t.TopicID})
		case *t.Topic != "":
			refs = append(refs, controller.TopicRef{Name: *t.Topic, ID: t.TopicID})
		default:
			o := kmsg.NewDeleteTopicsResponseTopic()
			o.Topic, o.TopicID = t.Topic, t.TopicID
			o.ErrorCode, o.ErrorMessage = kerr.UnknownTopicOrPartition.Code, &kerr.UnknownTopicOrPartition.Description
			if t.TopicID != [16]byte{} {
				o.ErrorCode = kerr.InvalidRequest.Code
				o.ErrorMessage = kmsg.StringPtr("You may not specify both topic name and topic id.")
			}
			refused = append(refused, o)
		}
	}
	return refs, refused
}

// checkDeletion returns an error if the client may not delete a topic, and the name of the topic if the client may know it.
func checkDeletion(r *Request, image *metadata.Image, ref controller.TopicRef) (name string, err error) {
	byID := ref.Name == ""
	t, err := r.topic(image, acl.Describe, byID, ref.Name, ref.ID)
	if err != nil {
		return ref.Name, err
	}
	return t.Name, r.Check(acl.Delete, acl.Topic(t.Name))
}
