package main

import (
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetchRequest returns a Fetch request without a session. Version 12 is the last version with topic names. Later
// versions use topic ids.
func fetchRequest(topic string, offset int64, maxBytes, minBytes int32, wait time.Duration) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MaxBytes, req.MinBytes, req.MaxWaitMillis = 12, maxBytes, minBytes, int32(wait.Milliseconds())
	req.SessionEpoch = -1
	p := kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes = offset, maxBytes
	t := kmsg.NewFetchRequestTopic()
	t.Topic, t.Partitions = topic, append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	return req
}

// fetched returns the records of the only partition in a response.
func fetched(w *wire, req *kmsg.FetchRequest, response []byte) ([]byte, error) {
	resp := kmsg.NewPtrFetchResponse()
	if err := w.decode(req, resp, response); err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, err
	}
	if len(resp.Topics) == 0 { // no new records since the last response
		return nil, nil
	}
	p := resp.Topics[0].Partitions[0]
	return p.RecordBatches, kerr.ErrorForCode(p.ErrorCode)
}

// wholeBatches returns the size of the complete batches in p and the number of their records. Kafka may add an
// incomplete batch at the end.
func wholeBatches(p []byte) (size int, records int64) {
	for len(p)-size >= batchHead {
		b := p[size:]
		n := 12 + int(binary.BigEndian.Uint32(b[8:]))
		if n > len(b) {
			break
		}
		records += int64(binary.BigEndian.Uint32(b[23:])) + 1 // last offset delta
		size += n
	}
	return size, records
}
