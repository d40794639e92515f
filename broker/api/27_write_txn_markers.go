package api

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller/metadata"
	"blumfeld/controller/txn"
	"blumfeld/internal/decision"
	"blumfeld/internal/kafka/wire"
)

// WriteTxnMarkers (key 27), versions 0 to 2. Implements KIP-98, KIP-664 (aborting a hanging transaction) and KIP-1228
// (TransactionVersion, version 2).
//
// Deviation: partitions are in request order; Kafka's order is unspecified.

// Markers writes transaction markers to partitions that this broker leads. markers.Writer implements it.
type Markers interface {
	// Write writes the markers and returns one result per partition of m, in order.
	Write(ctx context.Context, m txn.Markers) []error
}

func writeTxnMarkers(_ context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.WriteTxnMarkersRequest)
	out := in.ResponseKind().(*kmsg.WriteTxnMarkersResponse)
	return Reply{Wait: func(ctx context.Context) Reply {
		for i := range in.Markers {
			out.Markers = append(out.Markers, writeMarker(ctx, d, r.Version, &in.Markers[i]))
		}
		return respond(out)
	}}
}

func writeMarker(
	ctx context.Context, d *Deps, version int16, in *kmsg.WriteTxnMarkersRequestMarker,
) kmsg.WriteTxnMarkersResponseMarker {
	m := txn.Markers{
		ProducerID:       in.ProducerID,
		Epoch:            in.ProducerEpoch,
		Commit:           in.Committed,
		CoordinatorEpoch: in.CoordinatorEpoch,
	}
	if version >= 2 {
		m.TransactionVersion = int16(in.TransactionVersion)
	}
	if _, requested := wire.Field(&in.UnknownTags, wire.ReceiptsTag); requested {
		// The sender requested receipts: the log positions at which the markers are written.
		m.Receipts = new(decision.Receipts)
	}

	image := d.Partitions.Image()
	for _, t := range in.Topics {
		topic, ok := image.Topic(t.Topic)
		for _, p := range t.Partitions {
			if ok && hasPartition(topic, p) {
				m.Partitions = append(m.Partitions, txn.TopicPartition{Topic: t.Topic, Partition: p})
			}
		}
	}

	var errs []error
	if m.ProducerID < 0 || m.TransactionVersion < 0 {
		// No coordinator sends a negative producer ID or transaction version, so the broker writes no marker. In Kafka,
		// a negative value causes an exception.
		errs = slices.Repeat([]error{kerr.UnknownServerError}, len(m.Partitions))
	} else {
		errs = d.Markers.Write(ctx, m)
	}

	out := kmsg.NewWriteTxnMarkersResponseMarker()
	out.ProducerID = in.ProducerID
	if m.Receipts != nil {
		out.UnknownTags.Set(wire.ReceiptsTag, m.Receipts.Take().Append(nil))
	}

	next := 0 // index into m.Partitions and errs, which omit unknown partitions
	for _, t := range in.Topics {
		o := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			var err error = kerr.UnknownTopicOrPartition
			if next < len(errs) && m.Partitions[next] == (txn.TopicPartition{Topic: t.Topic, Partition: p}) {
				err = markerError(t.Topic, errs[next])
				next++
			}
			o.Partitions = append(o.Partitions, kmsg.WriteTxnMarkersResponseMarkerTopicPartition{
				Partition: p,
				ErrorCode: code(err),
			})
		}
		out.Topics = append(out.Topics, o)
	}
	return out
}

// markerError translates an error for the sending broker. Markers for __consumer_offsets go through the group
// coordinator, whose unavailability is reported as NOT_LEADER_OR_FOLLOWER, as for any other partition.
func markerError(topic string, err error) error {
	if errors.Is(err, txn.ErrDeleted) {
		return kerr.UnknownTopicOrPartition
	}
	if topic == metadata.ConsumerOffsetsTopic {
		for _, unavailable := range []error{
			kerr.CoordinatorNotAvailable,
			kerr.CoordinatorLoadInProgress,
			kerr.NotCoordinator,
		} {
			if errors.Is(err, unavailable) {
				return kerr.NotLeaderForPartition
			}
		}
	}
	return err
}
