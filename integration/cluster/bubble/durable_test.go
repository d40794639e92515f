//go:build synctests && long

package bubble

import (
	"path"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/wait"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
)

const durableProperty = "blumfeld.durable=true"

func newDurableNode(t *testing.T, properties ...string) *nodes {
	return newSingleNode(t, append(properties, durableProperty)...)
}

// setDurable takes effect at the node's next start.
func (c *nodes) setDurable(i int, durable bool) {
	n := c.node[i]
	n.properties = slices.DeleteFunc(n.properties, func(p string) bool { return p == durableProperty })
	if durable {
		n.properties = append(n.properties, durableProperty)
	}
}

// The note describes the run that lost power, whatever the configuration of the next one.
func TestRestartNoteFollowsPreviousRun(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startBooted(t, newDurableNode, 1)
		for _, run := range []struct{ durable, nextDurable bool }{
			{true, true}, {true, false}, {false, true}, {true, true},
		} {
			c.writeEach(1, 1)
			c.setDurable(0, run.nextDurable)
			c.loseUnflushed(0, topic)
			if run.durable {
				c.wantRestartNote()
			} else {
				c.wantRestartNote(topic + "-0 on broker 1")
			}
		}
	})
}

// Without its journal, a log directory can lose even the records of a durable broker or of a synced topic.
func TestRestartNoteAfterCorruptJournal(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startBooted(t, newDurableNode, 1)
		c.AlterConfig(c.Admin, kmsg.ConfigResourceTypeTopic, topic, "flush.messages", "1")
		c.writeEach(1, 1)
		c.cutKeepingLeast(0, topic)
		marker := path.Join(dataDir, logstore.CorruptJournalFile)
		if err := vfs.WriteFileAtomic(c.node[0].disk, dataDir, marker, nil); err != nil {
			t.Fatal(err)
		}
		c.newBootID(0)
		c.Start(0)
		c.wantRestartNote(topic + "-0 on broker 1")

		c.Stop(0)
		c.Start(0)
		c.loseUnflushed(0, topic)
		c.wantRestartNote()

		c.Stop(0) // a recovery command also closes the directory cleanly
		if err := vfs.WriteFileAtomic(c.node[0].disk, dataDir, marker, nil); err != nil {
			t.Fatal(err)
		}
		c.newBootID(0)
		c.Start(0)
		c.wantRestartNote(topic + "-0 on broker 1")
	})
}

func TestStatusNotesBrokersThatAreNotDurable(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startBooted(t, newNodes, 1, 2, 3)
		for i, want := range [][]string{{"broker 2", "broker 3"}, {"broker 3"}, nil} {
			c.Stop(i)
			c.setDurable(i, true)
			c.Start(i)
			wait.True(t, c.node[i].ready.Load)
			var got []string
			for _, note := range c.healthyVerdict().Notes {
				if note.Kind == "broker_not_durable" {
					got = note.Subjects
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("with %d durable brokers, the note lists %q, want %q", i+1, got, want)
			}
		}
	})
}
