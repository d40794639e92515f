package api

import (
	"errors"

	"blumfeld/protocol/batch"
)

const futureTimestampAdvice = "By default, timestamps can be at most one hour ahead. To allow more, raise " +
	"message.timestamp.after.max.ms, or set blumfeld.kafka.defaults=3 on the brokers"

// explainFutureTimestamp adds advice to a rejection that Kafka 3's defaults would have avoided. It also logs the
// rejection, because responses before version 8 have no error message.
//
// Deviation: Kafka's messages have no advice.
func (o *produceOp) explainFutureTimestamp(w *partitionWrite, err error) {
	records, ok := errors.AsType[*batch.RecordErrors](err)
	if !ok || !records.AllInFuture() {
		return
	}
	if !dynamicConfig(o.d).LimitsFutureByDefault(o.d.appliedImage().TopicConfigs(w.topic)) {
		return
	}
	o.d.Logger.Warn("rejected records with future timestamps", "topic", w.topic, "advice", futureTimestampAdvice)
	// The Java producer shows a record's message instead of the partition's.
	withAdvice := func(message *string) *string { return new(*message + ". " + futureTimestampAdvice) }
	w.out.ErrorMessage = withAdvice(w.out.ErrorMessage)
	for i := range w.out.ErrorRecords {
		w.out.ErrorRecords[i].ErrorMessage = withAdvice(w.out.ErrorRecords[i].ErrorMessage)
	}
}
