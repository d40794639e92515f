package search

import (
	"flag"
	"testing"
)

var large = flag.Bool("large", false, "also search the large scopes")

// scope bounds a search.
type scope struct {
	name                string
	format              int16
	replicas, minInsync int32
	budget
	after    string // the steps with which each history begins, separated by "; "
	features feature
	lazy     []int32 // the others flush and save after each step, so they have no power failures
}

// budget says how often a history can have these steps. `changes` are clean elections, stops, and replicas that leave the ISR.
type budget struct{ writes, changes, deletions, uploads, faults int8 }

type feature uint32

const (
	retries      feature = 1 << iota // a batch can be equal to the last one that any leader wrote at its offset
	shortAnswers                     // an answer can end after one batch
	lateAnswers                      // other steps can come between a fetch and its answer
	lateMetadata                     // each broker learns the metadata in a step of its own, so a replaced leader goes on
	stops
	tiered
	formatRise

	// The faults:
	kill
	killAll
	power
	lostManifest
	emptyDisk
	oldDisk
	rollback
	restore
	unclean
	recovery // of the quorum, from a voter with old metadata
)

func (s *scope) has(f feature) bool { return s.features&f != 0 }

func TestSearch(t *testing.T) {
	scopes := smallScopes()
	if *large {
		scopes = append(scopes, largeScopes()...)
	}
	for _, s := range scopes {
		t.Run(s.name, func(t *testing.T) {
			states, found := search(&s)
			if t.Logf("%d states", states); found != nil {
				t.Error(found)
			}
		})
	}
}

// Format 5 takes an equal last batch for proof of equal logs. The scope "rollback" has these histories with terms.
func TestFormat5MissesAFork(t *testing.T) {
	_, found := search(&scope{format: 5, replicas: 2, minInsync: 1, budget: budget{writes: 4, changes: 2, faults: 1}, features: rollback | retries, after: epochRepeats})
	if t.Log(found); found == nil || found.law != confirmed {
		t.Errorf("want that the law %q is broken", confirmed)
	}
}

// epochRepeats lets broker 1 lead in epoch 3, and again after a rollback. It uses two changes.
const epochRepeats = "0 leaves the ISR; 1 is copied; 1 leaves the ISR"

func smallScopes() []scope {
	return []scope{
		{name: "failover", format: 6, replicas: 3, minInsync: 2, budget: budget{writes: 2, changes: 1, deletions: 1},
			features: shortAnswers},
		{name: "late", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 2, changes: 1, deletions: 1, faults: 1},
			features: lateAnswers | lateMetadata | unclean},
		{name: "crash", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 3, changes: 1, faults: 1},
			features: kill | power, lazy: []int32{0}},
		{name: "disks", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 2, changes: 1, deletions: 1, faults: 1},
			features: lostManifest | emptyDisk | oldDisk},
		{name: "unclean", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 2, changes: 1, faults: 2},
			features: lostManifest | unclean},
		{name: "restore", format: 6, replicas: 2, minInsync: 2, budget: budget{writes: 2, changes: 1, deletions: 1, faults: 1},
			features: killAll | restore | recovery},
		{name: "rollback", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 4, changes: 2, deletions: 1, faults: 1},
			features: rollback | retries | shortAnswers, after: epochRepeats},
		{name: "tier", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 2, deletions: 1, uploads: 1, faults: 1},
			features: tiered | kill | power, lazy: []int32{1}},
		{name: "tier-rollback", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 2, changes: 2, uploads: 1, faults: 2},
			features: tiered | rollback | lostManifest, after: epochRepeats},
		{name: "rise", format: 5, replicas: 2, minInsync: 1, budget: budget{writes: 3, changes: 1, faults: 1},
			features: formatRise | power, lazy: []int32{0}, after: "0 writes; 0 leaves the ISR"},
		{name: "format5-kill", format: 5, replicas: 2, minInsync: 1, budget: budget{writes: 3, changes: 1, deletions: 1, faults: 1},
			features: kill},
		{name: "format5-restore", format: 5, replicas: 2, minInsync: 1, budget: budget{writes: 3, changes: 2, faults: 2},
			features: rollback | recovery, after: epochRepeats},
		{name: "format5-tier-return", format: 5, replicas: 2, minInsync: 1, budget: budget{writes: 2, changes: 2, deletions: 1, uploads: 1},
			features: tiered | lateAnswers | lateMetadata, after: "0 writes; 1 fetches; 1 takes the answer; 1 fetches; 1 is elected; 0 is elected"},
		{name: "format5-tier", format: 5, replicas: 2, minInsync: 1, budget: budget{writes: 2, changes: 1, deletions: 1, uploads: 1},
			features: tiered | lateAnswers | lateMetadata, after: "0 writes; 1 fetches; 1 is elected"},
	}
}

func largeScopes() []scope {
	return []scope{
		{name: "failovers", format: 6, replicas: 3, minInsync: 2, budget: budget{writes: 3, changes: 3},
			features: shortAnswers},
		{name: "late-three", format: 6, replicas: 3, minInsync: 2, budget: budget{writes: 2, changes: 2},
			features: lateAnswers | lateMetadata},
		{name: "late-faults", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 2, changes: 2, deletions: 1, faults: 1},
			features: lateAnswers | lateMetadata | stops | unclean},
		{name: "crashes", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 2, changes: 1, deletions: 1, faults: 2},
			features: kill | power | unclean, lazy: []int32{0}},
		{name: "crashes-follower", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 3, changes: 1, deletions: 1, faults: 2},
			features: power | unclean, lazy: []int32{1}},
		{name: "crashes-thrice", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 2, changes: 1, faults: 3},
			features: kill | power, lazy: []int32{0}},
		{name: "crashes-both", format: 6, replicas: 2, minInsync: 2, budget: budget{writes: 2, faults: 2},
			features: killAll | power, lazy: []int32{0, 1}},
		{name: "crash-three", format: 6, replicas: 3, minInsync: 2, budget: budget{writes: 2, changes: 2, faults: 1},
			features: power, lazy: []int32{0}},
		{name: "crash-long", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 4, changes: 2, faults: 1},
			features: power | shortAnswers, lazy: []int32{0}},
		{name: "disks-twice", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 2, changes: 1, deletions: 1, faults: 2},
			features: lostManifest | emptyDisk | oldDisk | unclean | restore | killAll | recovery},
		{name: "disks-three", format: 6, replicas: 3, minInsync: 1, budget: budget{writes: 2, changes: 1, deletions: 1, faults: 1},
			features: lostManifest | emptyDisk | unclean | restore | kill},
		{name: "offers", format: 6, replicas: 3, minInsync: 2, budget: budget{writes: 2, changes: 2, deletions: 1, faults: 1},
			features: killAll},
		{name: "rollbacks", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 3, changes: 2, deletions: 1, faults: 1},
			features: rollback | retries},
		{name: "rollback-recovery", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 3, changes: 2, deletions: 1, faults: 2},
			features: rollback | recovery | retries, after: epochRepeats},
		{name: "rollback-crash", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 4, changes: 2, faults: 2},
			features: rollback | retries | kill | power | lostManifest | shortAnswers, lazy: []int32{0}, after: epochRepeats},
		{name: "rollback-crash-leader", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 3, changes: 2, deletions: 1, faults: 2},
			features: rollback | retries | kill | power, lazy: []int32{1}, after: epochRepeats},
		{name: "tier-faults", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 2, changes: 1, deletions: 1, uploads: 1, faults: 2},
			features: tiered | unclean | lostManifest | emptyDisk | restore | power, lazy: []int32{1}},
		{name: "tier-late", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 2, changes: 2, deletions: 1, uploads: 1, faults: 1},
			features: tiered | unclean | lateAnswers | lateMetadata},
		{name: "tier-rollbacks", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 4, changes: 3, uploads: 2, faults: 1},
			features: tiered | rollback | retries, after: epochRepeats},
		{name: "tier-rollback-deletion", format: 6, replicas: 2, minInsync: 1, budget: budget{writes: 4, changes: 2, deletions: 1, uploads: 2, faults: 1},
			features: tiered | rollback | retries, after: epochRepeats},
		{name: "rise-crashes", format: 5, replicas: 2, minInsync: 1, budget: budget{writes: 2, changes: 1, faults: 2},
			features: formatRise | kill | power | lostManifest, lazy: []int32{0}},
		{name: "rise-late", format: 5, replicas: 2, minInsync: 1, budget: budget{writes: 2, changes: 2, faults: 1},
			features: formatRise | lateAnswers | lateMetadata | unclean},
		{name: "rise-deletion", format: 5, replicas: 2, minInsync: 1, budget: budget{writes: 2, changes: 1, deletions: 1, faults: 1},
			features: formatRise | kill | power, lazy: []int32{1}},
	}
}
