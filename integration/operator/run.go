package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"blumfeld/integration/txncheck"
	"blumfeld/integration/wait"
)

// Site has the machines of one history. See namespace.Site.
type Site interface {
	AddHost() (int, error)
	Addresses() []string
	On(host int, f func() error) error
	Block(from, to int, port uint16) error
	Unblock(from, to int, port uint16) error
	AddDisk(dir string) error
	MountReadOnly(dir, at string) error
	Freeze(dir string) (thaw func() error, err error)
}

// Options says with what and where a history runs.
type Options struct {
	Binary, Released string
	Dir              string // for the disks
	Logs             string // gets the output of each node, and the list of its files
}

// Result is the outcome of a history.
type Result struct {
	Failure       string   // "" if all laws hold
	Done, Refused []string // actions
	Advice        []string // what the operator was told, and did
	Fates         Fates    // at the last check
	Remote        int      // so many of the served records were on no disk
}

// A history goes on after these times, whatever has happened. So they shape it, but fail nothing.
const (
	shortRound = 2 * time.Second  // of the load
	longRound  = 10 * time.Second // while the status is well
	startTime  = 6 * time.Second  // a node without a majority never gets ready
	recipeTime = 30 * time.Second // for one step of a recipe
)

// world is a history while it runs. One goroutine uses it.
type world struct {
	Options
	Result
	script  Script
	site    Site
	journal io.Writer
	pair    *pair  // nil without a second cluster
	name    string // "" for the first cluster
	ctx     context.Context
	fail    context.CancelCauseFunc // the first failure ends all waits

	nodes  []*node
	cuts   [][2]int // hosts
	secure bool
	moved  bool   // a node has got a new address, so each start names all others
	backup string // the newest file
	// passwordLost says that no disk has the password of the backup's admin.
	passwordLost bool
	quorumForced bool // recover-quorum has run

	tiering   bool // some topics are switched to the tier
	storeDown bool
	wentBack  bool     // records or metadata may have been destroyed at some time
	audited   *reading // nil if a step has followed

	load      load
	contactBy time.Time // until then, an old disk may not have heard from the nodes that were cut off
	receipts  []receipt // since the operator last changed something
	// Since the last audit, the last copy of a record or the newest metadata may have been destroyed.
	lostLast, lostMetadata bool
	doubts                 doubts
}

// Run runs a history, and tells the journal what happens.
func Run(ctx context.Context, script Script, site Site, o Options, journal io.Writer) Result {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	newWorld := func(script Script) *world {
		w := &world{Options: o, script: script, site: site, journal: journal, secure: script.Setup.Secure, ctx: ctx, fail: fail}
		w.load.inTxn = make(map[int]txncheck.Record)
		return w
	}
	w := newWorld(script.side(false))
	worlds, take := []*world{w}, w.take
	if script.paired() {
		worlds = append(worlds, newWorld(script.side(true)))
		take = newPair(w, worlds[1]).take
	}
	for _, w := range worlds {
		w.setUp()
	}
	for i := 0; i < len(script.Steps) && ctx.Err() == nil; i++ {
		for _, w := range worlds {
			w.load.step, w.audited = i+1, nil
		}
		take(script.Steps[i])
	}
	for _, w := range worlds {
		if w.tiering && w.audited != nil && !w.load.standby && ctx.Err() == nil {
			w.settle()
		}
	}
	for _, w := range worlds {
		w.tearDown()
	}
	if w.pair != nil {
		w.Result = w.pair.result()
	}
	if err := context.Cause(w.ctx); err != nil {
		w.Failure = fmt.Sprintf("step %d: %v", w.load.step, err)
		w.logf("%s", w.Failure)
	}
	return w.Result
}

func (w *world) setUp() {
	setup := w.script.Setup
	w.logf("== setup %v", setup)
	if setup.Tiered {
		w.must(w.setStore(true))
	}
	for id := range setup.Nodes {
		if n := w.node(id + 1); setup.Released {
			n.binary = w.Released
		}
	}
	ready := func(nodes ...*node) {
		w.must(w.retry(wait.Limit, func() error { return errors.Join(w.start(nodes...), w.await(nodes...)) }))
	}
	if setup.Static {
		ready(w.nodes...)
	} else {
		w.launch(w.nodes[0])
	}
	for _, n := range w.nodes {
		ready(n)
	}
	w.must(w.retry(wait.Limit, func() error {
		if s := w.status(); !s.Well || setup.Nodes >= 3 && len(s.Controllers) < 3 {
			return fmt.Errorf("the new cluster is not complete: %v", s)
		}
		if w.load.standby && setup.Static { // as in Kafka, fewer brokers than the properties ask for cannot create these topics
			return w.createCoordinators()
		} else if w.load.standby {
			return nil
		}
		return w.ask("topic", "create", "--if-not-exists", automatic, transacted+":2", fmt.Sprintf("pairs:%d:%d,flush.messages=1", setup.Nodes, min(setup.Nodes, 2)),
			compacted+",cleanup.policy=compact,segment.ms=3000,min.cleanable.dirty.ratio=0.01")
	}))
	w.must(w.retry(wait.Limit, w.switchOn))
	w.must(w.retry(wait.Limit, func() error { return w.round(longRound) }))
}

// take does one step under load. Then the clients get some rounds to find their way.
func (w *world) take(step Step) {
	w.logf("== step %d: %v", w.load.step, step)
	a, _ := actionOf(step.Action)
	var nodes []*node
	for _, id := range step.Nodes {
		nodes = append(nodes, w.node(id))
	}
	var err error
	switch {
	case slices.ContainsFunc(nodes, func(n *node) bool { return n.gone }):
		err = errors.New("a node is gone")
	case a.pick == nil: // a check has rounds of its own
		err = a.do(w, step.Topic, nodes)
	default:
		w.underLoad(func() { err = a.do(w, step.Topic, nodes) })
		w.receipts = nil
		w.restartClones()
		for began := time.Now(); time.Since(began) < a.lasts && pause(w.ctx, max(a.lasts/8, time.Second)); {
			_ = w.round(shortRound)
		}
		if len(w.targets()) > 0 {
			_ = w.retry(shortRound*5/4, func() error { return w.round(shortRound) })
		}
	}
	w.note(step, err)
}

func (w *world) underLoad(act func()) {
	acting, done := context.WithCancel(w.ctx)
	writing, giveUp := context.WithCancel(w.ctx)
	defer giveUp()
	var clients sync.WaitGroup
	targets := w.targets()
	clients.Go(func() {
		for more := true; more; more = pause(acting, time.Second) {
			_, _ = w.load.round(writing, targets, shortRound) // the ledger has what counts
		}
	})
	act()
	done()
	defer time.AfterFunc(shortRound/8, giveUp).Stop() // new clients find the way faster
	clients.Wait()
}

func (w *world) note(step Step, err error) {
	if err != nil {
		w.logf("refused: %v", err)
		w.Refused = append(w.Refused, step.Action)
	} else {
		w.Done = append(w.Done, step.Action)
	}
}

// round runs the load once while the operator does nothing, and checks law (b).
func (w *world) round(limit time.Duration) error {
	receipts, err := w.load.round(w.ctx, w.targets(), limit)
	w.logf("load: %d records acknowledged; errors: %s", len(receipts), strings.ReplaceAll(fmt.Sprint(err), "\n", "; "))
	if len(w.cuts) == 0 && time.Now().After(w.contactBy) {
		w.receipts = append(w.receipts, receipts...)
		w.must(split(w.receipts))
	}
	return err
}

func (w *world) tearDown() {
	w.load.close()
	for _, n := range w.nodes {
		w.must(w.kill(n))
		w.must(os.WriteFile(filepath.Join(w.Logs, filepath.Base(n.disk)+".log"), []byte(n.output()+"== files\n"+n.files()), 0o644))
	}
	if w.script.Setup.Tiered {
		w.must(os.WriteFile(filepath.Join(w.Logs, bucketFolder), []byte(w.listBucket()), 0o644))
	}
}

// must fails the history after an error.
func (w *world) must(err error) {
	if err != nil {
		w.fail(err)
	}
}

func (w *world) logf(format string, args ...any) {
	fmt.Fprintln(w.journal, time.Now().Format("15:04:05.000")+w.name, strings.ReplaceAll(fmt.Sprintf(format, args...), w.Dir+"/", ""))
}

// retry calls f until it succeeds or the time is over. Its pauses are longer than those of wait.For, because f may start a process.
func (w *world) retry(limit time.Duration, f func() error) error {
	for began := time.Now(); ; {
		err := f()
		if waited := time.Since(began); err == nil || waited > limit || !pause(w.ctx, min(500*time.Millisecond+waited/4, 4*time.Second)) {
			return err
		}
	}
}

func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
