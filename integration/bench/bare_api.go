package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// bareConn answers the requests of one connection to the bare loop, and reuses its buffers.
type bareConn struct {
	*bare
	out, records []byte
}

// answer returns a whole response. It is valid until the next call.
func (c *bareConn) answer(req kmsg.Request, id uint32) (net.Buffers, error) {
	c.out = binary.BigEndian.AppendUint32(append(c.out[:0], 0, 0, 0, 0), id)
	if req.IsFlexible() && kmsg.Key(req.Key()) != kmsg.ApiVersions {
		c.out = append(c.out, 0)
	}
	var out net.Buffers
	if fetch, ok := req.(*kmsg.FetchRequest); ok {
		out = c.fetch(fetch)
	} else {
		resp := req.ResponseKind()
		if err := c.fill(req, resp); err != nil {
			return nil, err
		}
		c.out = resp.AppendTo(c.out)
		out = net.Buffers{c.out}
	}
	size := -4
	for _, p := range out {
		size += len(p)
	}
	binary.BigEndian.PutUint32(out[0], uint32(size))
	return out, nil
}

func (c *bareConn) fill(req kmsg.Request, resp kmsg.Response) error {
	switch resp := resp.(type) {
	case *kmsg.ProduceResponse:
		return c.produce(req.(*kmsg.ProduceRequest), resp)
	case *kmsg.ApiVersionsResponse:
		// These are the last versions with the names of topics.
		for key, version := range map[kmsg.Key]int16{kmsg.Produce: 11, kmsg.Fetch: 12, kmsg.ListOffsets: 7, kmsg.Metadata: 9, kmsg.ApiVersions: 3,
			kmsg.CreateTopics: 7, kmsg.DeleteTopics: 5, kmsg.InitProducerID: 4} {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: int16(key), MaxVersion: version})
		}
	case *kmsg.MetadataResponse:
		resp.Brokers, resp.ControllerID = []kmsg.MetadataResponseBroker{{Host: c.addr.IP.String(), Port: int32(c.addr.Port)}}, 0
		for _, asked := range req.(*kmsg.MetadataRequest).Topics {
			t := kmsg.MetadataResponseTopic{Topic: asked.Topic}
			for i := range c.partitions() {
				t.Partitions = append(t.Partitions, kmsg.MetadataResponseTopicPartition{Partition: int32(i), LeaderEpoch: -1})
			}
			resp.Topics = append(resp.Topics, t)
		}
	case *kmsg.ListOffsetsResponse: // clients ask only for the start, or for the end of an empty partition
		for _, asked := range req.(*kmsg.ListOffsetsRequest).Topics {
			t := kmsg.ListOffsetsResponseTopic{Topic: asked.Topic}
			for _, p := range asked.Partitions {
				t.Partitions = append(t.Partitions, kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, LeaderEpoch: -1})
			}
			resp.Topics = append(resp.Topics, t)
		}
	case *kmsg.InitProducerIDResponse:
		resp.ProducerID = 1
	case *kmsg.CreateTopicsResponse:
		asked := req.(*kmsg.CreateTopicsRequest).Topics[0]
		resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: asked.Topic}}
		return c.createTopic(int(asked.NumPartitions))
	case *kmsg.DeleteTopicsResponse:
		resp.Topics = []kmsg.DeleteTopicsResponseTopic{{Topic: &req.(*kmsg.DeleteTopicsRequest).TopicNames[0]}}
		return c.deleteTopic()
	default:
		return fmt.Errorf("%s is not supported", kmsg.NameForKey(req.Key()))
	}
	return nil
}

func (c *bareConn) produce(req *kmsg.ProduceRequest, resp *kmsg.ProduceResponse) error {
	asked, partitions := req.Topics[0], c.partitions()
	answers := make([]kmsg.ProduceResponseTopicPartition, len(asked.Partitions))
	for i, p := range asked.Partitions {
		if crc32.Checksum(p.Records[crcFrom:], castagnoli) != binary.BigEndian.Uint32(p.Records[crcAt:]) {
			return errors.New("a batch has a wrong checksum")
		}
		if err := c.decompress(p.Records); err != nil {
			return err
		}
		offset, err := partitions[p.Partition].append(p.Records)
		if err != nil {
			return err
		}
		answers[i] = kmsg.NewProduceResponseTopicPartition()
		answers[i].Partition, answers[i].BaseOffset = p.Partition, offset
	}
	resp.Topics = []kmsg.ProduceResponseTopic{{Topic: asked.Topic, Partitions: answers}}
	return nil
}

// decompress uses the same library as Blumfeld.
func (c *bareConn) decompress(batch []byte) (err error) {
	const snappyCodec = 2
	switch codec := batch[crcFrom+1] & 7; codec {
	case 0:
	case snappyCodec:
		c.records, err = s2.Decode(c.records[:cap(c.records)], batch[batchHead:])
	default:
		err = fmt.Errorf("codec %d is not supported", codec)
	}
	return err
}

// fetch encodes version 12 itself, because kmsg would copy the records. It never has a session.
func (c *bareConn) fetch(req *kmsg.FetchRequest) (out net.Buffers) {
	const throttleErrorSession = 4 + 2 + 4
	part := kbin.AppendCompactArrayLen(append(c.out, make([]byte, throttleErrorSession)...), len(req.Topics))
	left, partitions := int(req.MaxBytes), c.partitions()
	for _, t := range req.Topics {
		part = kbin.AppendCompactArrayLen(kbin.AppendCompactString(part, t.Topic), len(t.Partitions))
		for _, p := range t.Partitions {
			records, end := partitions[p.Partition].read(p.FetchOffset, min(left, int(p.PartitionMaxBytes)))
			left -= len(records)
			part = kbin.AppendInt16(kbin.AppendInt32(part, p.Partition), 0)
			part = kbin.AppendInt64(kbin.AppendInt64(kbin.AppendInt64(part, end), end), 0) // high watermark, last stable offset, start
			part = kbin.AppendInt32(append(part, 0), -1)                                   // no aborted transactions, no preferred replica
			out = append(out, kbin.AppendUvarint(part, uint32(len(records))+1), records)
			part = []byte{0} // this and the further zeros are empty lists of tags
		}
		part = append(part, 0)
	}
	if left == int(req.MaxBytes) {
		time.Sleep(min(time.Duration(req.MaxWaitMillis)*time.Millisecond, 100*time.Millisecond))
	}
	return append(out, append(part, 0))
}
