package powerloss

import (
	"math/rand/v2"
	"time"
)

// The topics of the workload. Each has one partition.
const (
	Quiet     = "quiet"     // default settings, so nothing syncs it
	Rolling   = "rolling"   // small segments
	Flushed   = "flushed"   // small segments and flush.messages=1
	Compacted = "compacted" // small segments and compaction
	Offsets   = "__consumer_offsets"
)

var topicNames = []string{Quiet, Rolling, Flushed, Compacted, Offsets}

// Protocol is the way in which a producer writes.
type Protocol string

const (
	Idempotent Protocol = "idempotent" // without transactions
	TV1        Protocol = "tv1"        // transaction.version 1: consecutive transactions share an epoch
	TV2        Protocol = "tv2"        // transaction.version 2 (KIP-890): each transaction has its own epoch
)

// Op is an operation of a producer.
type Op int

const (
	Write         Op = iota // writes a record, or commits an offset; begins a transaction if none is open
	Commit                  // retries until the outcome is known
	Abort                   // retries until the outcome is known
	CommitAndExit           // ignores the response, so the outcome is unknown
	Restart                 // sends InitProducerId, which aborts an open transaction
	TimeOut                 // idles for longer than the transaction timeout
	Delete                  // deletes the records before the last acknowledged one
	Register                // registers a schema
	Move                    // moves a topic to another log directory, without waiting
)

// Step is one operation of a script.
type Step struct {
	Op    Op
	Topic string        // for Write, Delete and Move
	Dir   string        // for Move
	Delay time.Duration // before the operation
}

// Script is what one producer does in one call of [Workload.Run].
type Script []Step

// RandomScript returns a script of n steps. It can leave a transaction open.
func RandomScript(random *rand.Rand, n int) Script {
	script := make(Script, n)
	for i := range script {
		script[i] = randomStep(random)
		longest := 20 * time.Millisecond
		if random.IntN(25) == 0 {
			longest = 1500 * time.Millisecond // lets the broker's periodic work run
		}
		script[i].Delay = time.Duration(random.Int64N(int64(longest)))
	}
	return script
}

// AdminScript returns n steps that register schemas and, if there are several log directories, move topics.
func AdminScript(random *rand.Rand, n int, logDirs []string) Script {
	script := make(Script, n)
	for i := range script {
		script[i] = Step{Op: Register}
		if len(logDirs) > 1 && random.IntN(3) > 0 {
			topic := topicNames[random.IntN(len(topicNames))]
			script[i] = Step{Op: Move, Topic: topic, Dir: logDirs[random.IntN(len(logDirs))]}
		}
		script[i].Delay = time.Duration(random.Int64N(int64(60 * time.Millisecond)))
	}
	return script
}

// AlternatingScript commits and aborts n transactions in turn, so the coordinator must archive many outcomes.
func AlternatingScript(n int) Script {
	var script Script
	for i := range n {
		end := []Op{Commit, Abort}[i%2]
		script = append(script, Step{Op: Write, Topic: Quiet, Delay: time.Millisecond}, Step{Op: end})
	}
	return script
}

func randomStep(random *rand.Rand) Step {
	switch percent := random.IntN(100); {
	case percent < 58:
		return Step{Op: Write, Topic: topicNames[random.IntN(len(topicNames))]}
	case percent < 75:
		return Step{Op: Commit}
	case percent < 88:
		return Step{Op: Abort}
	case percent < 91:
		return Step{Op: CommitAndExit}
	case percent < 96:
		return Step{Op: Restart}
	case percent < 97:
		return Step{Op: TimeOut}
	default:
		deletable := []string{Quiet, Rolling, Flushed}
		return Step{Op: Delete, Topic: deletable[random.IntN(len(deletable))]}
	}
}
