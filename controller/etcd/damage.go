package etcd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
)

// damage is the reason why a member cannot start from its files.
type damage struct{ error }

func (d damage) Unwrap() error { return d.error }

func isDamage(err error) bool {
	_, is := errors.AsType[damage](err)
	return is && !errors.Is(err, fs.ErrPermission)
}

// prepareVoter is prepareDir, but moves damaged files away if the cluster can do without them.
func prepareVoter(ctx context.Context, opts *Options) (*fileutil.LockedFile, error) {
	lock, cause := prepareDir(opts.Dir)
	if cause == nil && opts.several() {
		if _, err := readIdentity(opts.Dir); err != nil {
			lock.Close()
			lock, cause = nil, damage{err}
		}
	}
	if !opts.several() || !isDamage(cause) {
		return lock, cause
	}
	lock, err := lockDir(opts.Dir)
	if err != nil {
		return nil, err
	}
	var kept string
	if err = checkDispensable(ctx, opts, cause); err == nil {
		kept, err = moveMemberAway(opts.Dir)
	}
	if err != nil {
		lock.Close()
		return nil, err
	}
	opts.Logger.Warn(cause.Error()+copiesAgain, "moved_to", kept)
	return lock, nil
}

// checkDispensable returns `cause`, unless a majority works without this voter, and so has all that was committed.
func checkDispensable(ctx context.Context, opts *Options, cause error) error {
	id, err := readIdentity(opts.Dir)
	if err != nil {
		id = &identity{Voters: opts.Voters}
	}
	if id == nil || len(id.Voters) < 3 || opts.freeBytes() < spareBytes { // new files would fail on a full disk too
		return cause
	}
	p := newPeers(opts, id)
	defer p.close()
	led := 0
	for _, a := range p.survey(ctx, id.Voters) {
		if a.HasLeader && (id.Origin == nil || id.sameCluster(a)) {
			led++
		}
	}
	if led <= len(id.Voters)/2 {
		return fmt.Errorf("%w; start this node again when a majority of the controllers runs, and it copies their metadata", cause)
	}
	return nil
}
