package markers

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/peer"
	"blumfeld/controller/txn"
	"blumfeld/internal/decision"
	"blumfeld/internal/kafka/wire"
)

// Send writes markers on another broker; see Cluster.Write.
func Send(ctx context.Context, brokers *peer.Brokers, broker int32, m txn.Markers) []error {
	marker := kmsg.NewWriteTxnMarkersRequestMarker()
	marker.ProducerID, marker.ProducerEpoch, marker.Committed = m.ProducerID, m.Epoch, m.Commit
	marker.CoordinatorEpoch, marker.TransactionVersion = m.CoordinatorEpoch, int8(m.TransactionVersion)
	for _, p := range m.Partitions { // one entry for each partition, so the response has the order of m.Partitions
		marker.Topics = append(marker.Topics, kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: p.Topic, Partitions: []int32{p.Partition}})
	}
	if m.Receipts != nil {
		marker.UnknownTags.Set(wire.ReceiptsTag, nil)
	}
	in := kmsg.NewPtrWriteTxnMarkersRequest()
	in.Version, in.Markers = 2, append(in.Markers, marker)
	out, err := brokers.Ask(ctx, broker, peer.MarkerLane, in, 2)
	if err != nil {
		// The other broker may have got the request. If that broker hangs now, it may handle the request late, after the coordinator has
		// sent the markers again. With the protocol before KIP-890, such a late marker could end the producer's next transaction. After
		// REQUEST_TIMED_OUT the coordinator raises the coordinator epoch. A partition that already has a marker with the new coordinator
		// epoch refuses the late marker.
		return slices.Repeat([]error{errors.Join(kerr.RequestTimedOut, err)}, len(m.Partitions))
	}
	defer out.Release()
	errs := make([]error, len(m.Partitions))
	markers := out.Body.(*kmsg.WriteTxnMarkersResponse).Markers
	if m.Receipts != nil && len(markers) == 1 {
		field, _ := wire.Field(&markers[0].UnknownTags, wire.ReceiptsTag)
		written, err := decision.Decode(field)
		if err != nil {
			return slices.Repeat([]error{err}, len(m.Partitions))
		}
		m.Receipts.Add(written...)
	}
	for i := range errs {
		errs[i] = kerr.NotLeaderForPartition
		if len(markers) == 1 && i < len(markers[0].Topics) && len(markers[0].Topics[i].Partitions) == 1 {
			errs[i] = kerr.ErrorForCode(markers[0].Topics[i].Partitions[0].ErrorCode)
		}
		if errors.Is(errs[i], kerr.UnknownTopicOrPartition) {
			// Perhaps the topic is new, and the other broker does not know it yet. So the coordinator must try again.
			// If the topic was deleted, this broker will learn this from the metadata.
			errs[i] = kerr.NotLeaderForPartition
		}
	}
	return errs
}
