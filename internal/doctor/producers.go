package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/status"
)

// calm returns from when on a series of n events seems to be over.
func calm(first, last Moment, n int) Moment {
	return last + max(patience, 2*(last-first)/time.Duration(max(n-1, 1)))
}

func (j *judge) refusals() {
	for _, s := range j.signs[Refused] {
		mirrored := s.Code == kerr.NotEnoughReplicas.Code // its other causes leave no sign
		// The connection that was refused can go on with other records, which repairs nothing.
		if !j.recent(s.Last) || j.also(s, Writes, func(o Sign) bool { return o.Newest > s.Last || (s.Altered || mirrored) && o.Last > s.Last }) {
			continue
		}
		err, topic := kerr.TypedErrorForCode(s.Code), operand(s.Name, "TOPIC")
		remedy := "Fix the records or the producer, and check the result of each send."
		switch err {
		case nil:
			continue
		case kerr.MessageTooLarge, kerr.RecordListTooLarge:
			remedy = fmt.Sprintf("Send smaller records and batches (%s), or raise max.message.bytes with blumfeld topic alter.", libraryOf(s.Client).maxSize)
		case kerr.InvalidRecord:
			remedy = fmt.Sprintf("Compacted topics require keys, and topics with schema validation require records that match the schema. To see the configuration, run: blumfeld topic describe %s", topic)
		case kerr.NotEnoughReplicas:
			remedy = "Produce to the mirror's source cluster, or make the topic writable with blumfeld mirror promote. To see the mirrors, run: blumfeld mirror list"
		case kerr.InvalidTimestamp:
			remedy = "Use timestamps in milliseconds, and check the producer's clock. The topic's limits are message.timestamp.before.max.ms and message.timestamp.after.max.ms. " +
				"The latter defaults to one hour, unless the brokers have blumfeld.kafka.defaults=3."
		case kerr.TopicAuthorizationFailed:
			remedy = fmt.Sprintf("To allow this user to produce to the topic, run: blumfeld acl add %s write topic:%s", operand(strings.TrimPrefix(s.Client.User, "User:"), "USER"), topic)
		case kerr.TransactionalIDAuthorizationFailed:
			remedy = "The user needs Write permission on the transactional ID. See blumfeld acl add."
		}
		why := err.Message
		if s.Detail != "" {
			why += fmt.Sprintf(", %q", s.Detail)
		}
		over := j.also(s, Writes, func(o Sign) bool { return o.Last >= calm(s.First, s.Last, s.Count) })
		j.add(!over, s.Client, Finding{
			Kind: "refused_records", Topic: s.Name, Text: fmt.Sprintf("records produced to topic %q were rejected", s.Name), Remedy: remedy,
			Evidence: fmt.Sprintf("%v had %s, most recently %s ago: %s.", s.Client, count(s.Count, "rejection"), span(-s.Last), why),
		})
	}
}

// fencingProducers detects producers that share a transactional ID and keep fencing each other. A single restart fences
// only one epoch, even if a zombie producer is still running.
func (j *judge) fencingProducers() {
	for _, s := range slices.CompactFunc(slices.Clone(j.signs[TakesOver]), func(a, b Sign) bool { return a.Name == b.Name }) {
		s = j.about(TakesOver, s.Name)[0]
		times, first, last := 0, s.First, s.Last
		var rivals []string
		for _, o := range j.about(TakesOver, s.Name) {
			if first-o.Last > SeriesGap { // an earlier deployment
				break
			}
			times, first, rivals = times+o.Count, min(first, o.First), append(rivals, o.Client.String())
		}
		fenced := j.about(Fenced, s.Name)
		if times < 3 || !slices.ContainsFunc(fenced, func(o Sign) bool { return o.Code != fenced[0].Code && o.Last >= first }) || !j.recent(fenced[0].Last) ||
			slices.ContainsFunc(j.about(Transacts, s.Name), func(o Sign) bool { return o.Last >= calm(first, last, times) }) {
			continue
		}
		slices.Sort(rivals)
		j.blame(true, s.Client, fenced[0].Last, Finding{
			Kind: "fencing_producers", TransactionalID: s.Name, Text: fmt.Sprintf("producers with transactional ID %q are fencing each other", s.Name),
			Evidence: fmt.Sprintf("A connected producer was fenced %d times in %s, by %s.", times, span(last-first), status.Some(rivals)),
			Remedy:   fmt.Sprintf("Give each running instance its own %s.", libraryOf(s.Client).txnID),
		})
	}
}

func (j *judge) transactions() {
	for _, t := range j.Transactions {
		i := slices.IndexFunc(j.Reports, func(r Report) bool { return r.Node == t.Coordinator })
		if i < 0 {
			continue
		}
		age := j.Reports[i].Now.Sub(t.Began)
		var c Client
		who, silent := fmt.Sprintf("Producer %d", t.ProducerID), false
		if signs := j.about(Transacts, t.ID); len(signs) > 0 {
			c = signs[0].Client
			who, silent = c.String(), -signs[0].Last >= standing && j.knowsAll(Transacts) && !(isFramework(c) && signs[0].Open)
		}
		var places []string
		var topic, waits string
		for _, p := range t.Partitions {
			if l := j.logs[p]; l.Stable < l.End {
				places = append(places, fmt.Sprintf("offset %d of %s-%d", l.Stable, p.Topic, p.Partition))
				if waits == "" {
					topic = p.Topic
				}
				if readers := j.about(ReadsCommitted, p.Topic); len(readers) > 0 && readers[0].goesOn() {
					waits = fmt.Sprintf(" %v is blocked by it.", readers[0].Client)
				}
			}
		}
		if age < standing || places == nil {
			continue
		}
		j.blame(silent && waits != "", c, -age, Finding{
			Kind: "blocking_transaction", TransactionalID: t.ID, Topic: topic, Text: fmt.Sprintf("open transaction %q is blocking read_committed consumers", t.ID),
			Evidence: fmt.Sprintf("%s began the transaction %s ago, so consumers stop at %s.%s", who, span(age), status.Some(places), waits),
			Remedy: fmt.Sprintf("Commit or abort on every code path, or lower %s from %s. To abort it now, run: blumfeld cluster transactions abort %s",
				libraryOf(c).txnTimeout, span(t.Timeout), operand(t.ID, "ID")),
		})
	}
}

// habits are never problems: they are the defaults of some libraries, and what scripts do.
func (j *judge) habits() {
	for _, s := range j.signs[WritesPlain] {
		if j.recent(s.Last) && !j.also(s, Writes, func(o Sign) bool { return o.Code == 1 && o.Newest > s.Last }) {
			j.add(false, s.Client, Finding{
				Kind: "no_idempotence", Topic: s.Name, Text: fmt.Sprintf("retries can write duplicate records to topic %q", s.Name),
				Evidence: fmt.Sprintf("%v sends batches without a producer ID.", s.Client), Remedy: libraryOf(s.Client).idempotence + ".",
			})
		}
	}
	const many = 20
	for _, s := range j.signs[WritesOnce] {
		if s.Count >= many && j.recent(s.Last) && !j.also(s, KeepsWriting, func(o Sign) bool { return o.Newest > s.Last }) {
			j.blame(false, s.Client, s.First, Finding{
				Kind: "short_lived_producers", Probably: true, Topic: s.Name, Text: fmt.Sprintf("an application creates a new producer for each record it sends to topic %q", s.Name),
				Evidence: fmt.Sprintf("%v closed %d connections in %s, each after one or two records.", s.Client, s.Count, span(s.Last-s.First)),
				Remedy:   "Create one producer at startup and reuse it. Each new producer costs several round trips and prevents batching.",
			})
		}
	}
}
