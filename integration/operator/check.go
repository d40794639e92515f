package operator

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// lieTime is how long a status may be well, in at least three tries, while clients fail. The cluster needs some time to notice a fault.
const lieTime = 45 * time.Second

// mendTime is how long a remedy may take. A broker that was sick several times stays marked for up to 160 s.
const mendTime = 200 * time.Second

// check follows the status until it is well, and checks the laws. Only then does it mend what the status has not asked for, and checks again.
func (w *world) check() {
	w.endOutsiders()
	var (
		advice = adviser{world: w, since: time.Now(), began: time.Now(), tried: make(map[string]time.Time)}
		lies   []time.Time
	)
	try := func() error {
		s := w.status()
		w.retire(s)
		if slices.ContainsFunc(slices.Concat(s.Problems, s.Notes), func(f finding) bool { return f.Kind == "tier_failing" }) && w.repairStore() {
			w.Advice = append(w.Advice, "tier_failing: repair")
		}
		if !s.Well {
			lies = nil
			_ = w.round(shortRound)
			advice.follow(s)
			return fmt.Errorf("law (d): the advice does not help: %v", s)
		}
		if err := w.pair.repeatLost(w); err != nil {
			return err
		}
		// This is only a note, because the cluster cannot know whether its owner has another registry.
		for _, f := range filter(s.Notes, func(f finding) bool { return f.Kind == "registry_read_only" && !w.load.standby }) {
			for _, c := range filter(f.Commands, func(c command) bool { return c.Action == "run" }) {
				advice.carryOut(f, c)
			}
		}
		r, err := w.serves()
		if apart := filter(w.members(), func(n *node) bool { return n.ownStore != "" && n.ready() }); err == nil && len(apart) > 0 {
			err = fmt.Errorf("%v has another store", apart)
		}
		if err != nil {
			err = fmt.Errorf("law (c): the status is well, but: %w", err)
			if lies = append(lies, time.Now()); len(lies) >= 3 && time.Since(lies[0]) > lieTime {
				w.fail(err)
			}
			return err
		}
		lies = nil
		if absent := filter(w.members(), func(n *node) bool { return !n.ready() || !s.lists(n.id) }); w.repair(w.nodes...) || w.repairStore() || len(absent) > 0 {
			advice.revive(absent...)
			return fmt.Errorf("law (d): the status is well, but without %v", absent)
		}
		if len(s.unfinished()) > 0 {
			if w.pair != nil { // only the next read ends the note about a failed one, and the load reads no copies
				_, _ = w.readLogs(longRound)
			}
			return fmt.Errorf("law (d): the cluster does not finish: %v", s)
		}
		w.audit(s, r)
		if !w.tiering {
			return w.switchOn()
		}
		return nil
	}
	// Each new remedy gets the whole limit.
	err := w.retry(mendTime, try)
	for err != nil && w.ctx.Err() == nil && time.Since(advice.since) < mendTime {
		err = w.retry(mendTime-time.Since(advice.since), try)
	}
	for _, n := range w.members() {
		if err != nil && n.lastWords() != "" {
			err = fmt.Errorf("%w\n%v has ended: %s", err, n, n.lastWords())
		}
	}
	w.must(err)
}

// retire switches off the nodes whose drain has ended. That excuses no record.
func (w *world) retire(s status) {
	for _, n := range w.members() {
		if n.draining && s.Well && !s.lists(n.id) {
			w.logf("%v has left", n)
			w.stopAll(n)
			n.gone = true
		}
	}
}

// serves writes to all partitions, and reads them.
func (w *world) serves() (*reading, error) {
	targets := w.targets()
	if len(targets) == 0 {
		return nil, errors.New("no node runs")
	}
	w.load.registered = 0
	if err := w.round(longRound); err != nil {
		if w.lostLast && !w.load.standby { // all logs of a topic can be destroyed; if not, the audit misses their records
			_ = w.ask("topic", "create", "--if-not-exists", transacted+":2")
			_ = w.ask("topic", "add-partitions", transacted, "2", "--total")
		}
		return nil, err
	}
	var r *reading
	err := w.retry(shortRound, func() (err error) { // the markers of a transaction come after its commit
		if r, err = w.load.read(w.ctx, targets); err != nil {
			w.logf("%v", err)
		}
		return err
	})
	return r, err
}

func (w *world) audit(s status, r *reading) {
	var told string
	for _, n := range w.members() {
		told, n.replaced = told+n.output(), false
	}
	disks := w.holdings(w.members()...)
	w.audited, w.Remote = r, len(filter(w.load.selected(func(r write) bool { return w.tiers(r.to.Topic) }), func(number int) bool {
		_, served := r.served[number]
		return served && len(disks[number]) == 0
	}))
	var err error
	w.Fates, err = w.load.audit(r.served, w.withUploads(disks), func(folder string) bool {
		if strings.HasPrefix(folder, bucketFolder) {
			return s.keeps(remoteLog(folder))
		}
		if above := filepath.Base(filepath.Dir(folder)); strings.HasPrefix(above, "before-join-") {
			return strings.Contains(told, above)
		}
		return strings.HasSuffix(folder, "-stray") && strings.Contains(s.text, filepath.Base(folder))
	})
	w.logf("records: %+v", w.Fates)
	w.must(err)
	w.must(w.readStrays(s, disks, r.served))
	if w.lostLast {
		w.doubts.markers = len(r.txns.Txns)
	}
	if w.lostLast || w.lostMetadata {
		w.doubts.parts = len(r.txns.Txns)
	}
	w.lostLast, w.lostMetadata = false, false
	w.must(w.doubts.judge(&r.txns))
}
