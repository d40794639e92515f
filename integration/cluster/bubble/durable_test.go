//go:build synctests && long

package bubble

import (
	"slices"
	"testing"

	"blumfeld/integration/wait"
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
