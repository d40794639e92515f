package api

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/replica"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/integration/wait"
	"blumfeld/protocol/batch"
)

func TestDirectoryOfAReplicaThatComesLater(t *testing.T) {
	f := newFixture(t, "log.dirs", "/data,/more")
	equal(t, "before the topic exists", f.move(2, "/more a 0, /more a 1, /more a 2"), []string{"a-0 e3", "a-1 e3", "a-2 e3"})
	f.topic("a", 3)
	for n := range int32(3) {
		if dir, err := f.Partitions.DirOf("a", n); err != nil || dir.Path() != "/more" {
			t.Errorf("partition %d is not in /more; error: %v", n, err)
		}
	}
}

func TestAlterReplicaLogDirs(t *testing.T) {
	f := newFixture(t, "log.dirs", "/data,/more")
	f.topic("a", 2) // one partition in each directory
	f.topic("b", 1)
	// The topic "elsewhere" has no replica on this broker.
	if _, err := f.Controller.RegisterBroker(t.Context(), metadata.Broker{ID: 2, Incarnation: [16]byte{2}}); err != nil {
		t.Fatal(err)
	}
	results, revision := f.Controller.CreateTopics(t.Context(), []controller.NewTopic{{Name: "elsewhere", Partitions: -1, ReplicationFactor: -1,
		Assignments: []controller.ReplicaAssignment{{Partition: 0, Replicas: []int32{2}}}}}, false)
	if results[0].Err != nil {
		t.Fatal(results[0].Err)
	}
	if err := f.Partitions.Await(t.Context(), revision); err != nil {
		t.Fatal(err)
	}
	home := func(partition int32) string {
		dir, err := f.Partitions.DirOf("a", partition)
		if err != nil {
			t.Fatal(err)
		}
		return dir.Path()
	}
	first, second := home(0), home(1)
	if first == second {
		t.Fatalf("both partitions are in %s, want different directories", first)
	}
	long := func(n int) string { return strings.Repeat("x", n) }
	for _, c := range []struct {
		moves string // see the method `move`
		want  []string
	}{
		{"", nil},
		{first + " a 0", []string{"a-0 e0"}},
		{first + "/ a 0", []string{"a-0 e57"}},
		{"/none a 0, /none a 9, /none none 0", []string{"a-0 e57", "a-9 e57", "none-0 e57"}},
		{"data a 0", []string{"a-0 e57"}},
		{first + " a 2, " + first + " none 0, " + first + " a -1", []string{"a-2 e3", "a--1 e3", "none-0 e3"}},
		{first + " elsewhere 0", []string{"elsewhere-0 e9"}},
		{"/none a 0, " + first + " a 0", []string{"a-0 e0"}},
		{first + " a 0, " + second + " a 1, /none a 0", []string{"a-0 e57", "a-1 e0"}},
		{first + " " + long(213) + " 0, " + first + " " + long(213) + " 10, " + first + " " + long(214) + " 0",
			[]string{long(213) + "-0 e3", long(213) + "-10 e17", long(214) + "-0 e17"}},
	} {
		f.versions(kmsg.NewPtrAlterReplicaLogDirsRequest(), func(v int16) {
			equal(t, c.moves, f.move(v, c.moves), c.want)
		})
	}
	f.broken.Store(&second)
	b := batch.NewBuilder()
	b.Add(batch.Record{Value: []byte("v")})
	if _, err := f.partition("a", 1).Append(b.Build(), 1, replica.Verification{}); err == nil {
		t.Fatal("an append to a broken disk succeeded")
	}
	equal(t, "moves to a broken disk", f.move(2, second+" a 0, "+second+" a 1, "+second+" a 9, "+first+" a 0"), []string{"a-0 e0", "a-1 e56", "a-9 e56"})
}

// TestAlterReplicaLogDirsMoves begins to move a replica to another directory and
// cancels the move. Then it starts the move again and waits until the move is complete.
func TestAlterReplicaLogDirsMoves(t *testing.T) {
	f := newFixture(t, "log.dirs", "/data,/more")
	f.topic("a", 1)
	for range 20 {
		f.append("a", 0, 1)
	}
	p := f.partition("a", 0)
	from := p.Log().Dir().Path()
	to := "/data"
	if from == to {
		to = "/more"
	}
	describe := func() string {
		return strings.Join(replicasIn(ask[*kmsg.DescribeLogDirsResponse](f, kmsg.NewPtrDescribeLogDirsRequest())), ", ")
	}
	size := p.Log().Size()
	// `both` returns the expected log directories. The first argument describes the replicas in the old directory, the
	// second argument the replicas in the new directory.
	both := func(here, there string) string {
		if from == "/data" {
			return "/data e0" + here + ", /more e0" + there
		}
		return "/data e0" + there + ", /more e0" + here
	}
	here := fmt.Sprintf(", a-0 size %d lag 0 future false", size)

	f.moveRate.Store(0)
	equal(t, "first request for the move", f.move(2, to+" a 0"), []string{"a-0 e0"})
	equal(t, "second request for the same move", f.move(2, to+" a 0"), []string{"a-0 e0"})
	copied := both(here, fmt.Sprintf(", a-0 size %d lag 0 future true", size))
	wait.Until(t, "the move has copied the existing records", func() bool { return describe() == copied })
	f.append("a", 0, 1)
	more := p.Log().Size()
	equal(t, "log directories during the move", describe(), both(fmt.Sprintf(", a-0 size %d lag 0 future false", more), fmt.Sprintf(", a-0 size %d lag 1 future true", size)))

	equal(t, "request that cancels the move", f.move(2, from+" a 0"), []string{"a-0 e0"})
	here = fmt.Sprintf(", a-0 size %d lag 0 future false", more)
	equal(t, "log directories after the cancellation", describe(), both(here, ""))

	f.moveRate.Store(1 << 62)
	equal(t, "request after the cancelled move", f.move(2, to+" a 0"), []string{"a-0 e0"})
	wait.Until(t, "the move has ended", func() bool { return describe() == both("", here) })
	equal(t, "request for a move to the current directory", f.move(2, to+" a 0"), []string{"a-0 e0"})
	f.append("a", 0, 1)
	if got := f.partition("a", 0).Log(); got.Dir().Path() != to || got.Offsets().LogEnd != 22 {
		t.Errorf("the log is in %s and ends at offset %d, want the new directory and offset 22", got.Dir().Path(), got.Offsets().LogEnd)
	}
}

// move sends AlterReplicaLogDirs for a list of moves such as "/data a 0, /more b 1"
// (directory, topic, partition). It returns a line for each partition. For example, "a-0
// e57" means that partition 0 of topic a got the error code 57.
func (f *fixture) move(version int16, moves string) (lines []string) {
	r := kmsg.NewPtrAlterReplicaLogDirsRequest()
	r.Version = version
	for move := range strings.SplitSeq(moves, ", ") {
		var dir, topic string
		var partition int32
		if n, _ := fmt.Sscan(move, &dir, &topic, &partition); n != 3 {
			continue
		}
		r.Dirs = append(r.Dirs, kmsg.AlterReplicaLogDirsRequestDir{Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{
			{Topic: topic, Partitions: []int32{partition}},
		}})
	}
	for _, o := range ask[*kmsg.AlterReplicaLogDirsResponse](f, r).Topics {
		for _, p := range o.Partitions {
			lines = append(lines, fmt.Sprintf("%s-%d e%d", o.Topic, p.Partition, p.ErrorCode))
		}
	}
	return lines
}
