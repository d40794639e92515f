package join

import (
	"crypto/ecdsa"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"
)

// The only voter is its own majority, and so is each old copy of its disk. Revisions cannot tell the two apart, because those of the copy
// grow again. So a voter notes a milestone on its disk at each change after which a copy would run apart from the members: it admits a
// node, shares its vote, or gets other metadata. The members keep the milestones, also through a restore, and show them to their maker.
//
// A disk that lacks a milestone which was made with its own key is an old copy. It need not know or trust the node that shows it.

// milestone is one such change. Only its maker can make or check the seal.
type milestone struct {
	Node  int32 `json:"node"`
	Maker Key   `json:"maker"`
	ID    Key   `json:"id"`
	Seal  Key   `json:"seal"`
}

// maxMilestones bounds the milestones that a node keeps for others, and maxShown those in a request.
const maxMilestones, maxShown = 256, 16

// history is the content of historyFile. It never changes.
type history struct {
	Made []Key       `json:"made"` // the ids of this disk's own milestones
	Kept []milestone `json:"kept"` // oldest first
	// Voting has what came with this node's vote, and goes with it. A member that follows the only voter again needs no more than the
	// milestone of its admission: a later copy knows this member, so the two do not split, and package rollback repairs the metadata.
	Voting []milestone `json:"voting"`
	// Salt is drawn when the file is lost or damaged. That voids the earlier seals, because Made no longer proves anything about them.
	Salt string `json:"salt,omitempty"`
}

// seal binds an id to a node's key and to its standing.tenure.
func (h history) seal(key *ecdsa.PrivateKey, tenure string, id Key) Key {
	secret, _ := key.Bytes() // it was parsed or generated, so it is valid
	mac := hmac.New(sha256.New, secret)
	fmt.Fprintf(mac, "milestone %q %x", tenure+h.Salt, id[:])
	return Key(mac.Sum(nil))
}

// isStale reports whether another copy of the disk with this history has made one of the milestones.
func (h history) isStale(shown []milestone, key *ecdsa.PrivateKey, tenure string) bool {
	return slices.ContainsFunc(newest(shown, maxShown), func(m milestone) bool {
		own := h.seal(key, tenure, m.ID)
		return hmac.Equal(m.Seal[:], own[:]) && !slices.Contains(h.Made, m.ID)
	})
}

func (h history) all() []milestone { return merge(h.Kept, h.Voting) }

func (h history) madeBy(maker Key) []milestone {
	return newest(slices.DeleteFunc(h.all(), func(m milestone) bool { return m.Maker != maker }), maxShown)
}

func newest(list []milestone, n int) []milestone { return list[max(0, len(list)-n):] }

func merge(list, more []milestone) []milestone {
	list = slices.Clone(list)
	for _, m := range newest(more, maxMilestones) {
		if !slices.Contains(list, m) {
			list = append(list, m)
		}
	}
	return newest(list, maxMilestones)
}

// history starts a new history if the file is corrupt. A file that cannot be read may be intact, so that is an error.
func (f Folder) history() (h *history, exists bool, err error) {
	data, err := f.read(historyFile)
	if err != nil {
		return nil, false, err
	}
	h = new(history)
	if data != nil && json.Unmarshal(data, h) != nil {
		h = &history{Salt: rand.Text()}
	}
	return h, data != nil, nil
}

// adoptMilestones replaces the milestones that the node has seen, and keeps the record of those that it has made.
func (f Folder) adoptMilestones(milestones []milestone) error {
	own, _, err := f.history()
	if err != nil {
		return err
	}
	return f.saveHistory(history{Made: own.Made, Salt: own.Salt, Kept: merge(nil, milestones)})
}

func (f Folder) saveHistory(h history) error {
	data, err := json.Marshal(h)
	if err != nil {
		return err
	}
	return f.write(historyFile, data)
}

// editHistory publishes only what is on the disk. Otherwise a crash would make this disk look like an old copy.
// Only one edit waits for the disk. If that hangs, the others fail in time to answer their requests.
func (k *Keyring) editHistory(edit func(*history)) error {
	select {
	case k.saving <- struct{}{}:
		defer func() { <-k.saving }()
	case <-time.After(answerTime / 2):
		return fmt.Errorf("a previous write to %s is still in progress", k.folder.path(historyFile))
	}
	next := *k.history.Load()
	edit(&next)
	err := k.folder.saveHistory(next)
	if err == nil {
		k.history.Store(&next)
		k.change(func(s *standing) (first bool) {
			first, s.hasHistory = !s.hasHistory, true
			return first
		})
	}
	return err
}

// pass notes a milestone. A repeated request names the same change, and so adds nothing.
func (k *Keyring) pass(change ...any) error {
	s, key, id := k.standing.Load(), k.key.Load(), Key(sha256.Sum256(fmt.Appendln(nil, change...)))
	return k.editHistory(func(h *history) {
		if !slices.Contains(h.Made, id) {
			h.Made = append(slices.Clip(h.Made), id)
		}
		h.Kept = merge(h.Kept, []milestone{{s.id, keyOf(key.Public()), id, h.seal(key, s.tenure, id)}})
	})
}

// endTenure notes that a stopped node gives up its metadata, if it is the only voter. It returns the node's milestones.
func (f Folder) endTenure() ([]milestone, error) {
	k, err := OpenKeyring(f, nil)
	if err != nil && !errors.Is(err, ErrDamaged) {
		return nil, err
	}
	if err != nil || !k.Joined() || !k.OnlyVoter() { // damaged keys can seal nothing
		return nil, nil
	}
	err = k.pass(rand.Text())
	return k.history.Load().madeBy(keyOf(k.key.Load().Public())), err
}
