package rollback

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"blumfeld/broker/inventory"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/lib/backoff"
)

// ErrStartAgain ends the run of a broker whose memory no longer matches the metadata.
var ErrStartAgain = errors.New("the metadata has gone back to an older state: this broker starts again, and the logs of all brokers decide")

// markPause is the time from a mark to the next look, and from a change to its mark.
const markPause = 250 * time.Millisecond

// Detector compares the store with what one broker has seen of it.
type Detector struct {
	NodeID     int32
	Controller *controller.Controller
	Store      store.Store
	Inventory  *inventory.Inventory
	Fail       func(error) // gets ErrStartAgain
	Now        func() time.Time
	Logger     *slog.Logger

	stored atomic.Int64 // the last mark that this run has written to the store
}

// Check makes the cluster await all brokers if the store has gone back. Call it before the broker claims its logs and registers.
func (w *Detector) Check(ctx context.Context) error {
	seen := w.Inventory.Mark()
	if seen == 0 {
		return nil
	}
	m, err := readMark(ctx, w.Store, w.NodeID)
	if err != nil || m.number >= seen {
		return err
	}
	image, err := w.Controller.Sync(ctx)
	if err != nil {
		return err
	}
	if m.void {
		return nil
	}
	if _, registered := image.Broker(w.NodeID); !registered && m.written > 0 {
		// A user has given this broker up. That must still count if it registers, and dies before its next mark.
		_, _, err := w.Store.Txn(ctx, nil, []store.Op{store.Put(markKey(w.NodeID), []byte(void))})
		return err
	}
	// This broker's placeholder prevents all elections. Its mark becomes void last, so after a crash it begins again.
	first := store.IfRevision(markKey(w.NodeID), m.written) // another witness can be faster
	ops := []store.Op{placeholder(w.NodeID), image.SkipRevisions(w.Now().UnixMicro())}
	if _, ok, err := w.Store.Txn(ctx, []store.Cond{first}, ops); err != nil {
		return err
	} else if !ok {
		return w.Check(ctx)
	}
	w.Logger.Warn("the metadata is older than what this broker has seen, so the logs of all brokers decide",
		"remedy", "repeat the latest changes of configurations, ACLs and users, and restart transactional producers")
	var others []int32
	for _, b := range image.Brokers() {
		if b.ID != w.NodeID {
			others = append(others, b.ID)
		}
	}
	return Await(ctx, w.Controller, w.Store, append(others, w.NodeID), w.Now(), first)
}

// Apply ends the run of a registered broker when the cluster awaits its logs.
func (w *Detector) Apply(image *metadata.Image) {
	if me, _ := image.Broker(w.NodeID); me.Awaited() {
		w.Fail(ErrStartAgain)
	}
}

// Run raises the mark of a registered broker, and keeps the controller from following an older store, until ctx ends.
func (w *Detector) Run(ctx context.Context) {
	w.Controller.Guard(func(following context.Context, known int64) error {
		_, err := w.compare(following, known)
		return err
	})
	for {
		changed := w.Controller.Changed()
		err := w.raise(ctx)
		if !backoff.Sleep(ctx, markPause) {
			return
		}
		if err == nil {
			select {
			case <-changed:
				w.giveWay(ctx)
			case <-ctx.Done():
				return
			}
		}
	}
}

// giveWay keeps the syncs of a mark out of the failover that a change can begin. A broker that stops can take the store with it, so then
// the mark cannot wait.
func (w *Detector) giveWay(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, markPause)
	defer cancel()
	stops := func(b metadata.Broker) bool { return b.Leaving && !b.Fenced }
	for changed := w.Controller.Changed(); !slices.ContainsFunc(w.Controller.Image().Brokers(), stops); changed = w.Controller.Changed() {
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// compare returns the mark of a store that has not gone back. The broker has seen the revision `known`.
func (w *Detector) compare(ctx context.Context, known int64) (seenCounter, error) {
	stored := w.stored.Load()
	m, err := readMark(ctx, w.Store, w.NodeID)
	if err != nil || m.read >= known && m.number >= stored {
		return m, err
	}
	w.save(m.number + 2) // for Check, if only the revision shows it; one more mark can be on its way
	w.Fail(ErrStartAgain)
	return m, ErrStartAgain
}

func (w *Detector) raise(ctx context.Context) error {
	m, err := w.compare(ctx, w.Controller.Image().Revision())
	if err != nil {
		return err
	}
	key, next := markKey(w.NodeID), m.number+1
	if w.stored.Load() == 0 {
		next = max(next, w.Inventory.Mark()+1)
	}
	_, ok, err := w.Store.Txn(ctx, []store.Cond{store.IfRevision(key, m.written)}, []store.Op{store.Put(key, strconv.AppendInt(nil, next, 10))})
	if err != nil || !ok {
		return errors.Join(errors.New("the mark is not stored"), err)
	}
	w.stored.Store(next)
	w.save(next)
	return nil
}

// save can fail on a full disk, which only leaves less evidence.
func (w *Detector) save(number int64) {
	if err := w.Inventory.RaiseMark(number); err != nil {
		w.Logger.Debug("cannot note how new the metadata is", "err", err)
	}
}
