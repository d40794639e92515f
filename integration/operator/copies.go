package operator

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/txncheck"
)

// logs are the partitions that a mirror should copy, as one of the clusters serves them.
type logs map[txncheck.TP]*servedLog

type servedLog struct {
	topicID    [16]byte
	start, end int64
	keptSince  int64                  // see cleaning
	records    map[int64]servedRecord // with markers and aborted records
}

type servedRecord struct {
	key, value     string
	producer, time int64
	epoch          int32
	marker         bool
}

func (w *world) withClient(limit time.Duration, f func(context.Context, *kgo.Client) error) error {
	members := filter(w.targets(), func(t target) bool { return !t.outside && !t.forced })
	if len(members) == 0 {
		return errors.New("no node runs")
	}
	ctx, cancel := context.WithTimeout(w.ctx, limit)
	defer cancel()
	return w.load.use(ctx, "comparison", members, func(cl *kgo.Client) error { return f(ctx, cl) })
}

func (w *world) readLogs(limit time.Duration) (logs, error) {
	all := make(logs)
	return all, w.withClient(limit, func(ctx context.Context, cl *kgo.Client) error {
		meta, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, cl)
		if err != nil {
			return err
		}
		for _, t := range filter(meta.Topics, func(t kmsg.MetadataResponseTopic) bool { return !w.pair.standby.load.owns(*t.Topic) }) {
			for _, p := range t.Partitions {
				tp := txncheck.TP{Topic: *t.Topic, Partition: p.Partition}
				all[tp] = &servedLog{topicID: t.TopicID, records: make(map[int64]servedRecord)}
				if !w.pair.home.wentBack && !w.pair.standby.wentBack {
					all[tp].keptSince = w.pair.cleaning.keptSince
				}
				if err := all[tp].read(ctx, cl.Broker(int(p.Leader)), tp); err != nil {
					return fmt.Errorf("%v of the%s cluster: %w", tp, cmp.Or(w.name, " first"), err)
				}
			}
		}
		return nil
	})
}

func (l *servedLog) read(ctx context.Context, leader *kgo.Broker, tp txncheck.TP) (err error) {
	if l.start, err = earliest(ctx, leader, tp); err != nil {
		return err
	}
	for at := l.start; ; {
		p, err := fetch(ctx, leader, tp, l.topicID, at, readUncommitted)
		if err != nil {
			return err
		}
		got, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: at, KeepControlRecords: true}, p, kgo.DefaultDecompressor(), nil)
		for _, r := range got.Records {
			l.records[r.Offset] = servedRecord{string(r.Key), string(r.Value), r.ProducerID, r.Timestamp.UnixMilli(), r.LeaderEpoch, r.Attrs.IsControl()}
		}
		if l.end = p.HighWatermark; got.Err != nil || next >= l.end {
			return got.Err
		} else if next == at {
			return fmt.Errorf("no record at offset %d", at)
		}
		at = next
	}
}

func (all logs) only(topics func(string) bool) logs {
	all = maps.Clone(all)
	maps.DeleteFunc(all, func(tp txncheck.TP, _ *servedLog) bool { return !topics(tp.Topic) })
	return all
}

func (all logs) has(topics func(string) bool) bool { return len(all.only(topics)) > 0 }

// place is where a write is served.
type place struct {
	txncheck.TP
	offset int64
}

func (all logs) writes() map[int]place {
	found := make(map[int]place)
	for tp, l := range all {
		for offset, r := range l.records {
			for _, number := range numbersIn([]byte(r.value)) {
				found[number] = place{tp, offset}
			}
		}
	}
	return found
}

// equal demands the source's logs. A copy can have older records too.
func (all logs) equal(source logs) error {
	for tp, l := range source {
		if c := all[tp]; c == nil {
			return fmt.Errorf("%v is not copied", tp)
		} else if c.end != l.end {
			return fmt.Errorf("the copy of %v ends at %d, and its source at %d", tp, c.end, l.end)
		} else if err := c.agrees(l, tp, l.end); err != nil {
			return err
		}
	}
	return nil
}

// agrees compares the records below an offset. The replicas of the source compact on their own, so the copy can have followed another one.
func (l *servedLog) agrees(source *servedLog, tp txncheck.TP, end int64) error {
	if l.topicID != source.topicID {
		return fmt.Errorf("the copy of %v has another topic id", tp)
	}
	for at := source.start; at < end; at++ {
		ours, theirs := l.records[at], source.records[at]
		kept := 0 < source.keptSince && source.keptSince < theirs.time
		if ours != theirs && (tp.Topic != compacted || kept || !l.hasReplaced(at, theirs.key) && !source.hasReplaced(at, ours.key)) {
			return fmt.Errorf("at offset %d of %v, the copy has %+v, and its source %+v", at, tp, ours, theirs)
		}
	}
	return nil
}

// onlyMarkersFrom holds after a cut. They come from a forced promotion, or on the way back from a transaction that this cluster had left open.
func (l *servedLog) onlyMarkersFrom(offset int64) bool {
	for ; offset < l.end; offset++ {
		if !l.records[offset].marker {
			return false
		}
	}
	return true
}

func (l *servedLog) hasReplaced(offset int64, key string) bool {
	_, has := l.records[offset]
	for at := offset + 1; at < l.end && !has; at++ {
		if l.records[at].key == key {
			return true
		}
	}
	return false
}

// glance notes what the standby serves, as far as it answers.
func (p *pair) glance() {
	copies, _ := p.standby.readLogs(shortRound)
	p.standby.load.keep(copies.writes())
}

// keep notes that a cluster has served records of the other one.
func (l *ledger) keep(served map[int]place) {
	for number, at := range served {
		*l.entry(number) = write{to: at.TP, key: l.entry(number).key, copied: at.Topic != compacted && at.Topic != expiring}
	}
}

// forget ends all claims to some topics. The keys stay: an old disk can bring a record back, which then replaces others.
func (l *ledger) forget(topics func(string) bool) {
	for i, w := range l.writes {
		if topics(w.to.Topic) {
			l.writes[i] = write{to: w.to, key: w.key}
		}
	}
}

type stray struct {
	Broker             int
	Dir, Folder, Topic string
	Offsets            *struct{} // nil in the bucket, and on a broker that cannot read strays
}

// settleStrays demands what the standby has served of some topics. Then it deletes their strays, which would hide a later loss.
func (p *pair) settleStrays(copies logs, chosen func(string) bool) error {
	w := p.standby
	topics := func(topic string) bool { return chosen(topic) && !w.load.owns(topic) }
	var strays []stray
	out, err := w.query("cluster", "strays", "--json")
	if err := cmp.Or(err, json.Unmarshal([]byte(out), &strays)); err != nil {
		return err
	}
	named := func(folder string) bool {
		return slices.ContainsFunc(strays, func(s stray) bool { return strings.HasSuffix(folder, filepath.Clean(s.Folder)) })
	}
	served, held := copies.only(topics).writes(), w.withUploads(w.holdings(w.members()...))
	for number, r := range w.load.writes {
		asked := w.wentBack || slices.Contains(p.anew, anyTopic) || slices.Contains(p.anew, r.to.Topic)
		if _, ok := served[number]; r.copied && topics(r.to.Topic) && !ok && !r.excused && !(asked && slices.ContainsFunc(held[number], named)) {
			return fmt.Errorf("the standby had %s of %v, which is neither served nor rightly set aside; it is in %v", value(number), r.to, held[number])
		}
	}
	for _, l := range w.remoteLogs() {
		histories := w.inBucket(filepath.Join("*", "topics", l.topicID()+"*", filepath.Base(string(l))))
		if len(l.objects("*.log")) > 0 && len(histories) > 0 && string(l) != histories[len(histories)-1] && !named(string(l)) {
			return fmt.Errorf("%s is from an earlier copy, and no stray", l)
		}
	}
	w.load.forget(topics)
	w.load.keep(served)
	folders := make(map[int][]string)
	for _, s := range filter(strays, func(s stray) bool { return topics(s.Topic) }) {
		folders[s.Broker] = append(folders[s.Broker], s.Folder)
	}
	for broker, list := range folders {
		err = errors.Join(err, w.ask(append([]string{"cluster", "strays", "delete", "--yes", fmt.Sprint(broker)}, list...)...))
	}
	p.anew = slices.DeleteFunc(p.anew, chosen)
	return err
}

// handOver compares promoted partitions with their sources, and moves their writes to the ledger of the standby.
func (p *pair) handOver(source, copies logs, shown proof, force bool) error {
	from, to := &p.home.load, &p.standby.load
	cuts := make(map[txncheck.TP]int64)
	for _, c := range shown.Partitions {
		cuts[txncheck.TP{Topic: c.Topic, Partition: c.Partition}] = c.End
	}
	for tp, l := range source {
		cut, promoted := cuts[tp]
		switch c := copies[tp]; {
		case force && (!promoted || c != nil && c.topicID != l.topicID): // the source has created it too late
		case !promoted || c == nil:
			return fmt.Errorf("law (g): %v is not promoted", tp)
		case c.end != cut && !(tp.Topic == transacted && c.end > cut && c.onlyMarkersFrom(cut)):
			return fmt.Errorf("law (g): %v ends at %d, but the proof says %d", tp, c.end, cut)
		default:
			if tp.Topic == expiring { // after the promotion, its own retention no longer waits for the source
				l.start = max(l.start, c.start)
			}
			if err := c.agrees(l, tp, cut); err != nil {
				return fmt.Errorf("law (g): %w", err)
			}
		}
	}
	for number, at := range source.writes() {
		if !force && from.entry(number).acked && at.offset >= cuts[at.TP] {
			return fmt.Errorf("law (g): the promotion has cut off %s at offset %d of %v", value(number), at.offset, at.TP)
		}
	}
	for number, w := range from.writes {
		if e := to.entry(number); w.key != "" && e.key == "" {
			e.to, e.key = w.to, w.key
		}
	}
	for number := range copies.writes() {
		w := *from.entry(number)
		w.excused, w.uploaded, w.at = w.to.Topic == expiring, false, time.Now()
		*to.entry(number), to.deleted = w, except(to.deleted, w.topicID)
	}
	from.forget(func(topic string) bool { return from.frozen(topic) && !to.owns(topic) })
	from.keep(source.writes())
	return nil
}

// committed returns the offset of the group and the number of its write, or 0 for both.
func (w *world) committed() (offset int64, number int, err error) {
	err = w.withClient(longRound, func(ctx context.Context, cl *kgo.Client) error {
		req := kmsg.NewPtrOffsetFetchRequest()
		req.Group = group
		resp, err := req.RequestWith(ctx, cl)
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for _, number = range numbersIn([]byte(*cmp.Or(t.Partitions[0].Metadata, new("")))) {
				offset = t.Partitions[0].Offset
			}
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	return offset, number, err
}

// groupIsCopied needs a source at rest.
func (p *pair) groupIsCopied(copies logs) (err error) {
	if _, p.commit, err = p.home.committed(); err != nil {
		return err
	}
	return p.groupGoesOn(copies, true, false)
}

// groupGoesOn demands the last acknowledged commit of the source, or with `force` that of the last check.
func (p *pair) groupGoesOn(copies logs, moves, force bool) error {
	l := copies[txncheck.TP{Topic: automatic}]
	if !moves || l == nil {
		return nil
	}
	theirs, latest, err := p.home.committed()
	ours, number, other := p.standby.committed()
	least := slices.Max(append(p.home.load.selected(func(w write) bool { return w.to.Topic == offsets }), 0))
	if force {
		least = p.commit
	}
	switch {
	case err != nil || other != nil:
		return errors.Join(err, other)
	case number < min(least, latest) || ours > l.end || number == latest && (ours > theirs || !force && ours != min(theirs, l.end)):
		return fmt.Errorf("the group is at offset %d with %s, and at the source at %d with %s; the copy ends at %d", ours, value(number), theirs, value(latest), l.end)
	}
	return nil
}

// leaveGroup removes the load's static member, which would count as a reader of the copy until its session ends.
func (w *world) leaveGroup() error {
	return w.withClient(longRound, func(ctx context.Context, cl *kgo.Client) error {
		resp, err := (&kmsg.LeaveGroupRequest{Group: group, Members: []kmsg.LeaveGroupRequestMember{{InstanceID: new(clerk)}}}).RequestWith(ctx, cl)
		if err == nil && resp.ErrorCode != kerr.UnknownMemberID.Code {
			return kerr.ErrorForCode(resp.ErrorCode)
		}
		return err
	})
}

// createCoordinators makes the cluster create the topics of groups and transactions.
func (w *world) createCoordinators() error {
	return w.withClient(longRound, func(ctx context.Context, cl *kgo.Client) error {
		for kind := range int8(2) {
			resp, err := (&kmsg.FindCoordinatorRequest{CoordinatorKey: group, CoordinatorType: kind}).RequestWith(ctx, cl)
			if err != nil {
				return err
			} else if resp.ErrorCode != 0 {
				return kerr.ErrorForCode(resp.ErrorCode)
			}
		}
		return nil
	})
}
