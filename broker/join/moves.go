package join

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"blumfeld/broker/config"
	"blumfeld/broker/network"
	"blumfeld/controller"
	"blumfeld/internal/lib/backoff"
)

// The metadata can get a new address only while the voters have a leader, and an election needs the new addresses. So without a leader the
// members find each other by their keys. The metadata store keeps the listed addresses meanwhile, and Redirect leads it to the right nodes.

// locate returns a member with the address at which it has been found, or else with the listed one.
func (s *standing) locate(m Member) Member {
	if found, ok := s.found[m.Key]; ok {
		return found
	}
	return m
}

// stillFound returns the findings that a newer roster does not outdate.
func (s *standing) stillFound(r Roster) map[Key]Member {
	found := maps.Clone(s.found)
	maps.DeleteFunc(found, func(key Key, _ Member) bool {
		before, _ := s.roster.byKey(key)
		now, ok := r.byKey(key)
		return !ok || now != before && !now.Row().Displaced()
	})
	return found
}

func (r Roster) at(address string) (Member, bool) {
	i := slices.IndexFunc(r.Members, func(m Member) bool { return m.Address() == address })
	if i < 0 {
		return Member{}, false
	}
	return r.Members[i], true
}

// find notes the new address of another member, if its key answers there, and no other process with this key at the old address.
func (k *Keyring) find(ctx context.Context, n network.Network, hint Member) error {
	s := k.standing.Load()
	listed, ok := s.roster.byKey(hint.Key)
	known := s.locate(listed)
	switch {
	case !ok || listed.NodeID != hint.NodeID || hint.NodeID == s.id:
		return fmt.Errorf("node %d is not another member of the cluster", hint.NodeID)
	case hint == known:
		return nil
	}
	if err := (config.Voter{NodeID: hint.NodeID, Host: hint.Host, Port: hint.Port}).CheckAddress(); err != nil {
		return err
	}
	there, _ := k.probe(ctx, n, hint.Address())
	if there.key != hint.Key {
		return fmt.Errorf("node %d cannot reach node %d at %s", s.id, hint.NodeID, hint.Address())
	}
	if old, err := k.probe(ctx, n, known.Address()); old.key == hint.Key && old != there || errors.Is(err, errSilent) || ctx.Err() != nil {
		return fmt.Errorf("node %d may still be running at %s", known.NodeID, known.Address())
	}
	k.change(func(next *standing) bool {
		found := make(map[Key]Member)
		maps.Copy(found, next.found)
		found[hint.Key] = hint
		next.found = found
		return false
	})
	return nil
}

// lose forgets a finding that leads nowhere any more. The member can be back at its listed address, and then no new roster comes.
func (k *Keyring) lose(m Member) {
	k.change(func(next *standing) bool {
		if next.found[m.Key] == m {
			next.found = maps.Clone(next.found)
			delete(next.found, m.Key)
		}
		return false
	})
}

// meet answers a member that says where it is. While the metadata works, only that decides about a new address.
func (s *Service) meet(ctx context.Context, caller Member, out *response) {
	k := s.Keyring
	st := k.standing.Load()
	me, _ := k.Me()
	out.Found = append(slices.Collect(maps.Values(st.found)), s.Self.Of(me))
	if listed, _ := st.roster.byKey(caller.Key); listed == caller && st.locate(listed) == caller {
		return
	}
	if c := s.Controller(); c != nil {
		brief, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if _, err := c.Sync(brief); err == nil {
			return
		}
	}
	if err := k.find(ctx, s.Network, caller); err != nil {
		out.Doubt = err.Error()
	} else {
		out.Follows = true
	}
}

// Arrive returns when a node with a new address may open the metadata store. If `recorded` is false, most voters follow it, but have no
// leader: then it must call Record. It waits for them like a node that has stayed, so `patience` is only for a cluster that refuses.
func (u Upkeep) Arrive(ctx context.Context, patience time.Duration) (recorded bool, _ error) {
	k, begun, warned := u.Keyring, time.Now(), false
	pauses := backoff.Backoff{Min: 20 * time.Millisecond, Max: time.Second}
	for refused := begun; ; {
		answers := u.seek(ctx)
		me, member := k.Me()
		if me == u.Self.Of(me) {
			return true, nil
		}
		err := errors.New("cannot reach a majority of the voters: if their addresses also changed, pass one of the new addresses to --join")
		voters, following, ask, doubted := k.Roster().VotingMembers(), 1, false, false
		for _, v := range voters {
			switch out, ok := answers[v.Key]; {
			case !ok || member && out.Roster != nil && !out.Roster.has(me.Key): // an old disk can be from before this node
			case out.Follows:
				following++
			case out.Doubt != "":
				err, doubted = errors.New(printable(out.Doubt)), true
			default:
				ask = true
			}
		}
		switch {
		case ask:
			if err = u.Move(ctx, u.Self, 0); err == nil || isPermanent(err) || time.Since(refused) >= patience {
				return err == nil, err
			}
		case !doubted && slices.Contains(voters, me) && 2*following > len(voters):
			return false, nil
		default:
			refused = time.Now()
		}
		if !warned && time.Since(begun) >= 2*time.Second {
			u.Logger.Warn("failed to update this node's address, will retry", "err", err)
			warned = true
		}
		if !pauses.Wait(ctx) {
			return false, ctx.Err()
		}
	}
}

// Record writes this node's address into the metadata.
func (u Upkeep) Record(ctx context.Context, c *controller.Controller) error {
	known, _ := u.Keyring.Me()
	me := u.Self.Of(known)
	there, _ := u.Keyring.probe(ctx, u.Network, me.Address())
	_, err := c.AdmitMember(ctx, controller.Admission{Node: me.Row(), Founder: me.Row(), Known: true, Reached: there.run == u.Keyring.run})
	return err
}

// Redirect returns a dialer that connects to the member which is listed at an address, wherever it is now, and to no other member.
func (u Upkeep) Redirect(dial func(context.Context, string) (net.Conn, error)) func(context.Context, string) (net.Conn, error) {
	k := u.Keyring
	return func(ctx context.Context, address string) (net.Conn, error) {
		s := k.standing.Load()
		listed, ok := s.roster.at(address)
		if !ok {
			return dial(ctx, address)
		}
		m := s.locate(listed)
		if m.NodeID == s.id {
			m = u.Self.Of(m)
		}
		if m.Row().Displaced() {
			return nil, errDisplaced
		}
		nc, err := dial(ctx, m.Address())
		if c, ok := nc.(interface{ ConnectionState() tls.ConnectionState }); err == nil && ok && keyOf(c.ConnectionState().PeerCertificates[0].PublicKey) != m.Key {
			nc.Close()
			err = fmt.Errorf("another member is running at %s, the address of node %d", m.Address(), m.NodeID)
		}
		if err != nil {
			if m != listed && !errors.Is(ctx.Err(), context.Canceled) {
				k.lose(m)
			}
			return nil, err
		}
		if m == listed {
			return nc, nil
		}
		return k.watch(&guest{Conn: nc, keyring: k, key: m.Key, listed: address}), nil
	}
}

var errDisplaced = errors.New("another node is using this member's address")

// MarkRecovered notes that recover-quorum has made a member the only voter, until its roster shows that.
func (f Folder) MarkRecovered() error {
	if data, err := f.read(standingFile); data == nil {
		return err
	}
	if _, err := f.endTenure(); err != nil {
		return err
	}
	k, err := OpenKeyring(f, nil)
	if err != nil && !errors.Is(err, ErrDamaged) {
		return err
	}
	if err == nil && k.Joined() { // the next startup reports corrupt keys
		k.change(func(next *standing) bool {
			next.rival, next.later, next.tenure = "", Member{}, rand.Text()
			return true
		})
		if err := f.save(k.standing.Load()); err != nil {
			return err
		}
	}
	return f.write(recoveredFile, nil)
}

// UnmarkRecovered is for a member that has given up the result of recover-quorum.
func (f Folder) UnmarkRecovered() error { return f.remove(recoveredFile) }

// Recovered returns what MarkRecovered has noted.
func (k *Keyring) Recovered() bool {
	_, err := k.folder.FS.Stat(k.folder.path(recoveredFile))
	return err == nil
}
