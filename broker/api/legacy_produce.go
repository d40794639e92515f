package api

import "blumfeld/protocol/batch"

// upConvert replaces the message set of a legacy request with a batch, which then takes the usual path. It reports
// whether there is anything to append. As in Kafka 3.9, an empty set succeeds, and the request may also contain a
// batch.
func (o *produceOp) upConvert(w *partitionWrite) (hasRecords bool, err error) {
	partition, err := o.d.Partitions.Get(w.topic, w.in.Partition)
	if err != nil {
		return false, err
	}
	if err := partition.CheckLeader(anyLeaderEpoch); err != nil {
		return false, err
	}
	if !batch.IsMessageSet(w.records) {
		return len(w.records) > 0, nil
	}

	topic := partition.Log().Config()
	converted, err := batch.UpConvert(w.records, batch.UpConversion{
		MaxBytes:      topic.MaxMessageBytes,
		Compression:   topic.Compression,
		LogAppendTime: topic.LogAppendTime,
	})
	if err != nil {
		w.out.ErrorMessage = message(err) // for the doctor; these versions do not send it
		return false, err
	}
	w.records = converted
	return true, nil
}
