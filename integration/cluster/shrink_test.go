//go:build system

package cluster

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"blumfeld/integration/wait"
)

// TestThreeToOneAndBack drains the first node and then the only voter, under load and with an open transaction. Then two others join.
func TestThreeToOneAndBack(t *testing.T) {
	t.Parallel()
	const last = 2
	c := newJoinedHere(t, 5)
	run := func(args ...string) (out []byte) {
		t.Helper()
		wait.For(t, func() (err error) {
			out, err = c.command(append(args, "-b", c.options[last].Addr())...)
			return err
		})
		return out
	}
	register := func(name string) {
		t.Helper()
		file := filepath.Join(t.TempDir(), "schema.avsc")
		c.Check(os.WriteFile(file, []byte(strconv.Quote(name)), 0o600))
		run("schema", "register", name, file)
	}
	c.writeToken()
	c.join(1)
	c.join(last)
	c.awaitVoters(3)
	c.createTopic(topic, writtenPartitions)
	w := c.StartWriters(c.ImpatientProducer(), writtenPartitions)
	past := c.makePast()
	register("string")
	c.awaitReplicas(3)

	run("cluster", "move", "--all", "--replicas", "1", "--yes")
	for i := range last {
		c.drain(i)
		c.awaitDrained(i)
		c.awaitVoters(1, i)
		w.Progress(10)
	}
	c.Killed(last).End()
	past.commit()
	register("long")
	run("cluster", "status")

	c.Check(c.run.WriteToken(t.Context(), last))
	for i := last + 1; i < len(c.options); i++ {
		c.options[i].Join = c.options[last].Addr()
		c.join(i)
	}
	c.awaitVoters(3)
	run("cluster", "move", "--all", "--replicas", "3", "--yes")
	c.awaitReplicas(3)
	if subjects := string(run("schema", "list")); !strings.Contains(subjects, "string") || !strings.Contains(subjects, "long") {
		t.Errorf("the subjects are:\n%s", subjects)
	}
	c.Kill(last)
	w.Progress(10)
	c.Start(last) // a new client knows only the first three nodes
	past.check()
	w.Finish()
}
