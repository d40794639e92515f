package evidence

import (
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/doctor"
)

// Answered takes the evidence from a request and its response. Those of Produce and Fetch tell too little, so their handlers do that.
func (c *Conn) Answered(request kmsg.Request, response kmsg.Response, now time.Time) {
	if c == nil {
		return
	}
	switch out := response.(type) {
	case *kmsg.MetadataResponse:
		if in := request.(*kmsg.MetadataRequest); in.Topics == nil || in.Version == 0 && len(in.Topics) == 0 {
			c.does(event{act: doctor.Lists, name: c.listener}, now)
		} else {
			c.metadata(out, now)
		}
	case *kmsg.FindCoordinatorResponse:
		if in := request.(*kmsg.FindCoordinatorRequest); in.CoordinatorType == 0 && len(in.CoordinatorKeys) == 1 {
			c.does(event{act: doctor.SeeksGroup, name: in.CoordinatorKeys[0]}, now)
		} else if in.CoordinatorType == 0 && in.CoordinatorKey != "" {
			c.does(event{act: doctor.SeeksGroup, name: in.CoordinatorKey}, now)
		}
	case *kmsg.ListOffsetsResponse:
		c.arrives(now)
		for _, t := range request.(*kmsg.ListOffsetsRequest).Topics {
			if len(t.Partitions) > 0 && t.Partitions[0].Timestamp == -1 {
				c.does(event{act: doctor.AsksEnd, name: t.Topic}, now)
			}
		}
	case *kmsg.OffsetFetchResponse:
		c.offsets(out, now)
	case *kmsg.JoinGroupResponse, *kmsg.HeartbeatResponse, *kmsg.ConsumerGroupHeartbeatResponse, *kmsg.StreamsGroupHeartbeatResponse, *kmsg.ShareGroupHeartbeatResponse:
		c.arrives(now)
	case *kmsg.InitProducerIDResponse:
		in := request.(*kmsg.InitProducerIDRequest)
		if in.TransactionalID == nil || out.ErrorCode != 0 {
			return
		}
		c.arrives(now)
		if c.note(event{act: owns, name: *in.TransactionalID}, "", now) > 1 && (in.Version < 3 || in.ProducerID < 0) {
			c.note(event{act: doctor.TakesOver, name: *in.TransactionalID}, "", now)
		}
	case *kmsg.AddPartitionsToTxnResponse:
		if in := request.(*kmsg.AddPartitionsToTxnRequest); len(out.Topics) > 0 && len(out.Topics[0].Partitions) > 0 {
			c.fenced(in.TransactionalID, in.ProducerEpoch, out.Topics[0].Partitions[0].ErrorCode, now)
		}
	case *kmsg.AddOffsetsToTxnResponse:
		in := request.(*kmsg.AddOffsetsToTxnRequest)
		c.fenced(in.TransactionalID, in.ProducerEpoch, out.ErrorCode, now)
	case *kmsg.EndTxnResponse:
		in := request.(*kmsg.EndTxnRequest)
		c.fenced(in.TransactionalID, in.ProducerEpoch, out.ErrorCode, now)
	}
}

func (c *Conn) metadata(out *kmsg.MetadataResponse, now time.Time) {
	found := false
	for _, t := range out.Topics {
		if found = found || t.ErrorCode == 0; t.Topic != nil && (t.ErrorCode == kerr.UnknownTopicOrPartition.Code || t.ErrorCode == kerr.InvalidTopicException.Code) {
			c.does(event{act: doctor.Misses, name: *t.Topic}, now)
		}
	}
	i := slices.IndexFunc(out.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == c.ledger.NodeID })
	if !found && len(out.Topics) > 0 || i < 0 {
		return
	}
	host, port := out.Brokers[i].Host, strconv.Itoa(int(out.Brokers[i].Port))
	e := event{doctor.Directed, c.listener, doctor.OtherAddress}
	if !found {
		e.act = doctor.Greeted
	}
	switch localHost, localPort, _ := net.SplitHostPort(c.local); {
	case isLoopback(host) && !isLoopback(localHost) && localHost != c.program.Host:
		e.code = doctor.LoopbackAddress
	case port == localPort && localHost != "localhost" && (host == localHost || isLoopback(host)): // "localhost" is a published port, whose number is unknown
		return
	}
	c.note(e, net.JoinHostPort(host, port), now)
}

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

func (c *Conn) offsets(out *kmsg.OffsetFetchResponse, now time.Time) {
	for _, t := range out.Topics {
		if slices.ContainsFunc(t.Partitions, func(p kmsg.OffsetFetchResponseTopicPartition) bool { return p.Offset >= 0 }) {
			c.does(event{act: doctor.Resumes, name: t.Topic}, now)
		}
	}
	for _, g := range out.Groups {
		for _, t := range g.Topics {
			if topic, ok := c.ledger.Image().TopicByID(t.TopicID); ok {
				t.Topic = topic.Name
			}
			if slices.ContainsFunc(t.Partitions, func(p kmsg.OffsetFetchResponseGroupTopicPartition) bool { return p.Offset >= 0 }) {
				c.does(event{act: doctor.Resumes, name: t.Topic}, now)
			}
		}
	}
}
