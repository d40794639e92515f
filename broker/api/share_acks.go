package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica"
	"blumfeld/broker/share"
	"blumfeld/broker/share/leader"
	"blumfeld/controller/metadata"
	"blumfeld/security/acl"
)

// This file has the common parts of ShareFetch and ShareAcknowledge.

// checkShareMember returns an error if share groups are switched off, or if the ids in a request are invalid.
func checkShareMember(d *Deps, group, member *string) error {
	if err := shareProtocol(d.Partitions.Image()); err != nil {
		return err
	}
	if group == nil || member == nil || *member == "" || len(*member) > maxShareMemberID {
		return kerr.InvalidRequest
	}
	return nil
}

// shareReplica returns the replica of a partition that a member reads.
func shareReplica(d *Deps, r *Request, topic replica.TopicID, partition int32) (*replica.Partition, error) {
	t, err := r.topic(d.Partitions.Image(), acl.Read, true, "", topic)
	if err != nil {
		return nil, err
	}
	return d.Partitions.GetByID(topic, t.Name, partition)
}

// shareAcks are the acknowledgements of one request. For each partition, the handler calls `add` for each batch, and then `apply`. After the
// last partition, it calls `dropEmpty`.
type shareAcks struct {
	d       *Deps
	r       *Request
	session *leader.Session
	config  *share.Config
	version int16
	renews  bool // the request says that it renews locks

	batches []share.Acknowledgement // of the current partition
	results []shareAck
	// acknowledges is true if the request has valid batches for at least one partition.
	acknowledges bool
}

type sharePartition struct {
	topic     replica.TopicID
	partition int32
}

// shareAck is the result for one partition.
type shareAck struct {
	sharePartition
	save   *leader.Save
	err    error
	empty  bool // the request has no batches for the partition
	silent bool // the response has no message for the error, as in Kafka
}

func (a *shareAcks) add(b share.Acknowledgement) { a.batches = append(a.batches, b) }

func (a *shareAcks) apply(topic replica.TopicID, partition int32) {
	r := shareAck{sharePartition: sharePartition{topic, partition}}
	if len(a.batches) == 0 {
		r.err = shareTopicError(a.d.Partitions.Image(), topic, partition)
		r.silent, r.empty = true, r.err == nil
		a.results = append(a.results, r)
		return
	}
	if r.err = a.check(); r.err == nil {
		_, r.err = shareReplica(a.d, a.r, topic, partition)
	}
	if r.err == nil && a.r.faults != nil {
		r.err = a.r.faults.beforeAcknowledgement(a, topic, partition)
	}
	if r.silent = r.err != nil; !r.silent {
		a.acknowledges = true
		r.save, r.err = a.session.Acknowledge(topic, partition, a.batches, a.config)
	}
	a.results = append(a.results, r)
	a.batches = a.batches[:0]
}

// dropEmpty removes the results of the partitions without batches, as in Kafka. But if any partition of the request has valid acknowledgements,
// dropEmpty keeps all results.
func (a *shareAcks) dropEmpty() {
	if !a.acknowledges {
		a.results = slices.DeleteFunc(a.results, func(r shareAck) bool { return r.empty })
	}
}

// shareTopicError returns an error if a topic or a partition does not exist.
func shareTopicError(image *metadata.Image, topic replica.TopicID, partition int32) error {
	t, ok := image.TopicByID(topic)
	switch {
	case !ok:
		return kerr.UnknownTopicID
	case !hasPartition(t, partition):
		return kerr.UnknownTopicOrPartition
	}
	return nil
}

// check returns an error if the batches are not valid.
func (a *shareAcks) check() error {
	last, highest := int64(-1), share.Reject
	if a.version >= 2 {
		highest = share.Renew
	}
	for _, b := range a.batches {
		valid := b.First <= b.Last && b.First >= last && len(b.Types) > 0 && (len(b.Types) == 1 || int64(len(b.Types)-1) == b.Last-b.First)
		if !valid || slices.ContainsFunc(b.Types, func(t int8) bool { return t < share.Gap || t > highest || t == share.Renew && !a.renews }) {
			return kerr.InvalidRequest
		}
		last = b.Last
	}
	return nil
}

// saved reports whether all acknowledgements are already saved or refused.
func (a *shareAcks) saved() bool {
	return !slices.ContainsFunc(a.results, func(r shareAck) bool { return r.save != nil })
}

// wait waits until all acknowledgements are saved.
func (a *shareAcks) wait(ctx context.Context) {
	for i := range a.results {
		if r := &a.results[i]; r.save != nil {
			r.err = r.save.Wait(ctx)
		}
	}
}

// byPartition returns the results of all partitions.
func (a *shareAcks) byPartition() map[sharePartition]*shareAck {
	all := make(map[sharePartition]*shareAck, len(a.results))
	for i := range a.results {
		all[a.results[i].sharePartition] = &a.results[i]
	}
	return all
}

// describe returns the error code and the message for the response.
func (a *shareAck) describe() (int16, *string) {
	if a == nil || a.err == nil {
		return 0, nil
	}
	if a.silent {
		return code(a.err), nil
	}
	return code(a.err), message(a.err)
}
