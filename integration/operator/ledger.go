package operator

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/integration/txncheck"
)

// write is a record, a committed offset or a schema. Its number in the ledger is part of its value, so a search of the disks finds it.
type write struct {
	to      txncheck.TP
	topicID [16]byte // zero for the topics that nobody deletes
	key     string   // only in a compacted topic
	step    int

	acked    bool
	offset   int64     // of a record, or the id of a schema; -1 for a committed offset
	excused  bool      // the operator has destroyed its last copy, or has accepted its loss
	copied   bool      // the other cluster has acknowledged it, and this one has served it
	uploaded bool      // then nothing excuses it
	at       time.Time // of the acknowledgement
}

func value(number int) string { return fmt.Sprintf("rec_%d_", number) }

var valueForm = regexp.MustCompile(`rec_(\d+)_`)

func numbersIn(data []byte) (numbers []int) {
	for _, match := range valueForm.FindAllSubmatch(data, -1) {
		number, _ := strconv.Atoi(string(match[1]))
		numbers = append(numbers, number)
	}
	return numbers
}

// holdings has the folders in which disks have each write.
type holdings map[int][]string

// ledger has all writes, and decides law (a).
type ledger struct {
	mu      sync.Mutex
	writes  []write
	deleted [][16]byte
	numbers *atomic.Int64 // two clusters share it; nil without a second one
}

// add notes a write before it is sent, and returns its number.
func (l *ledger) add(w write) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	number := len(l.writes)
	if l.numbers != nil {
		number = int(l.numbers.Add(1))
	}
	*l.entry(number) = w
	return number
}

// entry needs the lock while the load runs. The writes of the other cluster begin as empty entries.
func (l *ledger) entry(number int) *write {
	l.writes = append(l.writes, make([]write, max(0, number+1-len(l.writes)))...)
	return &l.writes[number]
}

func (l *ledger) ack(number int, offset int64, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writes[number].acked, l.writes[number].offset, l.writes[number].at = true, offset, at
}

func (l *ledger) upload(number int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entry(number).uploaded = true
}

// selected returns the numbers of some acknowledged writes.
func (l *ledger) selected(keep func(write) bool) (numbers []int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for number, w := range l.writes {
		if w.acked && keep(w) {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// allServed demands some records at their offsets, unless their topic is deleted.
func (l *ledger) allServed(numbers []int, served map[int]int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, number := range numbers {
		w := l.writes[number]
		if offset, ok := served[number]; (!ok || offset != w.offset) && !slices.Contains(l.deleted, w.topicID) {
			return fmt.Errorf("%s of step %d is not at offset %d of %v", value(number), w.step, w.offset, w.to)
		}
	}
	return nil
}

// destroyed excuses what a destroyed disk had and no disk has now. So it never excuses what the cluster had lost before.
func (l *ledger) destroyed(had, left holdings) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for number := range had {
		if len(left[number]) == 0 {
			l.entry(number).excused = true
		}
	}
}

// accept excuses the past writes to some partitions.
func (l *ledger) accept(partitions []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, w := range l.writes {
		l.writes[i].excused = w.excused || slices.Contains(partitions, w.to.String())
	}
}

// delete gives up the topics that have had this name, also with their later writes: a deletion can take effect late.
func (l *ledger) delete(topic string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range l.writes {
		if w.to.Topic == topic && w.topicID != [16]byte{} && !slices.Contains(l.deleted, w.topicID) {
			l.deleted = append(l.deleted, w.topicID)
		}
	}
}

// Fates counts what has become of the acknowledged writes.
type Fates struct{ Served, Kept, Removed, Excused int }

// audit decides law (a). `served` has the offset of each write that a client can read. `named` says whether a folder is set aside, and the
// operator was told so.
func (l *ledger) audit(served map[int]int64, disks holdings, named func(folder string) bool) (fates Fates, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	replaced := func(number int) bool {
		w := l.writes[number]
		for i, other := range l.writes {
			offset, ok := served[i]
			if other.key == w.key && other.to == w.to && (ok && offset > w.offset || i > number && (other.excused || slices.ContainsFunc(disks[i], named))) {
				return true
			}
		}
		return false
	}
	lost := make(map[string][]int)
	for number, w := range l.writes {
		switch offset, ok := served[number]; {
		case !w.acked:
		case ok && (offset == w.offset || w.offset < 0):
			fates.Served++
		case slices.Contains(l.deleted, w.topicID) || w.key != "" && replaced(number):
			fates.Removed++
		case w.excused && !w.uploaded:
			fates.Excused++
		case slices.ContainsFunc(disks[number], named):
			fates.Kept++
		default:
			where := "on no disk"
			if ok {
				where = "at other offsets"
			} else if len(disks[number]) > 0 {
				where = "neither served nor named, in " + strings.Join(disks[number], " and ")
			}
			what := fmt.Sprintf("of %v are %s", w.to, where)
			lost[what] = append(lost[what], number)
		}
	}
	if len(lost) == 0 {
		return fates, nil
	}
	var lines []string
	for _, what := range slices.Sorted(maps.Keys(lost)) {
		numbers := lost[what]
		first, last := l.writes[numbers[0]], l.writes[numbers[len(numbers)-1]]
		lines = append(lines, fmt.Sprintf("%d acknowledged records %s (steps %d to %d, from %s at offset %d)", len(numbers), what, first.step, last.step, value(numbers[0]), first.offset))
	}
	return fates, fmt.Errorf("law (a): %s", strings.Join(lines, "\n"))
}

// receipt is the acknowledgement of a record by a certain node.
type receipt struct {
	node, cluster string
	to            txncheck.TP
	topicID       [16]byte
	offset        int64
	round         int // one round of the load ends before the next begins
}

// split decides law (b), for the receipts of a time in which the operator did nothing and all nodes could reach each other. One cluster
// has one id, and its offsets rise, whoever leads.
func split(receipts []receipt) error {
	for _, a := range receipts {
		for _, b := range receipts {
			switch {
			case a.node == b.node:
			case a.cluster != b.cluster:
				return fmt.Errorf("law (b): %s acknowledges writes for the cluster %s, and %s for %s", a.node, a.cluster, b.node, b.cluster)
			case a.to == b.to && a.topicID == b.topicID && (a.offset == b.offset || a.round < b.round && a.offset > b.offset):
				return fmt.Errorf("law (b): in %v, %s has acknowledged offset %d, and then %s offset %d", a.to, a.node, a.offset, b.node, b.offset)
			}
		}
	}
	return nil
}

// position returns the offset of a consumer that has read the last acknowledged record of the automatic topic.
func (l *ledger) position() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range slices.Backward(l.writes) {
		if w.acked && w.to == (txncheck.TP{Topic: automatic}) {
			return w.offset + 1
		}
	}
	return 0
}
