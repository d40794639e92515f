package web

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"hash/maphash"
	"net/netip"
	"sync"
	"time"
)

const (
	// maxWrong is how many passwords an address can try for one user, at once and then each minute. It can repeat each of them as often.
	maxWrong = 10
	// maxWrongOfAddress is the same for all users together, so that nobody tries one password with each name.
	maxWrongOfAddress = 5 * maxWrong
	maxMistakes       = 4096
)

// wrongPasswords limits how fast passwords can be guessed. Many clients can share an address, so a limit stops as few of them as it can. A
// program that repeats an old password learns nothing new: it stops only itself.
//
// The size is fixed, because an attacker can have many addresses. So two clients can share an element, and one of them can lock out the other.
// But the hash function is random, so an attacker cannot choose whom to lock out.
type wrongPasswords struct {
	seed   maphash.Seed
	secret []byte // so that the memory has no password

	mu               sync.Mutex
	addresses, users [4096]debt
	mistakes         map[attempt]mistake
}

// attempt has the hashes of a client's address, of this with the user, and of the user with the password.
type attempt struct {
	address, user uint64
	password      [sha256.Size]byte
}

// mistake is an attempt that has failed.
type mistake struct {
	counted time.Time // when it last counted as a guess; the password can have changed since
	repeats debt
}

// debt is the time at which all failures will be forgotten.
type debt struct{ ends time.Time }

func (d *debt) add(now time.Time, perMinute time.Duration) {
	d.ends = now.Add(d.left(now) + time.Minute/perMinute)
}

func (d *debt) left(now time.Time) time.Duration { return max(0, d.ends.Sub(now)) }

// wait is positive if one more failure would exceed the limit.
func (d *debt) wait(now time.Time, perMinute time.Duration) time.Duration {
	return d.left(now) + time.Minute/perMinute - time.Minute
}

func newWrongPasswords() *wrongPasswords {
	return &wrongPasswords{seed: maphash.MakeSeed(), secret: []byte(rand.Text()), mistakes: make(map[attempt]mistake)}
}

func (w *wrongPasswords) attempt(client netip.Addr, listener, user, password string) attempt {
	mac := hmac.New(sha256.New, w.secret)
	fmt.Fprintf(mac, "%q%q%q", listener, user, password)
	return attempt{maphash.Comparable(w.seed, client), maphash.String(w.seed, client.String()+" "+user), [sha256.Size]byte(mac.Sum(nil))}
}

// check counts an attempt if it is wrong. After too many, it returns how long the client must wait. During this time, even the right password is
// refused. Otherwise the client could continue to guess.
func (w *wrongPasswords) check(a attempt, now time.Time, right bool) (wait time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	address, user, m := &w.addresses[a.address%uint64(len(w.addresses))], &w.users[a.user%uint64(len(w.users))], w.mistakes[a]
	if wait = max(0, address.wait(now, maxWrongOfAddress), user.wait(now, maxWrong), m.repeats.wait(now, maxWrong)); wait > 0 || right {
		return wait
	}
	if now.Sub(m.counted) >= time.Minute {
		m.counted = now
		address.add(now, maxWrongOfAddress)
		user.add(now, maxWrong)
	}
	m.repeats.add(now, maxWrong)
	if len(w.mistakes) == maxMistakes {
		clear(w.mistakes) // each then counts as a new guess
	}
	w.mistakes[a] = m
	return 0
}
