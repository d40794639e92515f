package broker

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/controller/store"
	"blumfeld/integration/rawclient"
	"blumfeld/integration/wait"
	"blumfeld/logstore/vfs"
)

// disks is a file system whose directories can fail.
type disks struct {
	vfs.FS
	failed atomic.Pointer[string] // operations fail if their path has this prefix
}

func newDisks() *disks {
	d := &disks{}
	d.FS = vfs.Inject(vfs.NewMem(time.Now), func(op vfs.Op) error {
		if failed := d.failed.Load(); failed != nil && strings.HasPrefix(filepath.ToSlash(op.Path), *failed) {
			return syscall.EIO
		}
		return nil
	})
	return d
}

func (d *disks) fail(prefix string) { d.failed.Store(&prefix) }

// logDirs returns the error code of each log directory, and the directory of each
// partition of a topic.
func (c *client) logDirs(topic string) (errors map[string]int16, in map[int32]string) {
	c.t.Helper()
	errors, in = make(map[string]int16), make(map[int32]string)
	req := kmsg.NewPtrDescribeLogDirsRequest()
	req.Version = 4
	for _, d := range ask[*kmsg.DescribeLogDirsResponse](c, req).Dirs {
		errors[d.Dir] = d.ErrorCode
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				if t.Topic == topic {
					in[p.Partition] = d.Dir
				}
			}
		}
	}
	return errors, in
}

// codes returns the error codes of Produce, Fetch and ListOffsets for a partition.
func (c *client) codes(topic string, partition int32) string {
	c.t.Helper()
	list := kmsg.NewPtrListOffsetsRequest()
	list.Version, list.ReplicaID = 5, -1
	t := kmsg.NewListOffsetsRequestTopic()
	t.Topic = topic
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.Timestamp, p.CurrentLeaderEpoch = partition, -1, -1
	t.Partitions = append(t.Partitions, p)
	list.Topics = append(list.Topics, t)
	return fmt.Sprintf("produce %d fetch %d list %d",
		produceCode(ask[*kmsg.ProduceResponse](c, rawclient.Produce(topic, partition, 1, rawclient.Batch(1, 10)))),
		ask[*kmsg.FetchResponse](c, rawclient.Fetch(topic, partition, 0, 1, time.Second)).Topics[0].Partitions[0].ErrorCode,
		ask[*kmsg.ListOffsetsResponse](c, list).Topics[0].Partitions[0].ErrorCode)
}

// reachable returns leader, error and replicas of a partition, from Metadata.
func (c *client) reachable(topic string, partition int32) string {
	c.t.Helper()
	for _, p := range ask[*kmsg.MetadataResponse](c, rawclient.Metadata(topic)).Topics[0].Partitions {
		if p.Partition == partition {
			return fmt.Sprintf("leader %d error %d isr %v offline %v", p.Leader, p.ErrorCode, p.ISR, p.OfflineReplicas)
		}
	}
	return "none"
}

// One of two disks fails. Its partitions are offline, even after a restart. The other partitions work. When the disk
// works again, all partitions work.
func TestFailedLogDir(t *testing.T) { synctest.Test(t, testFailedLogDir) }

func testFailedLogDir(t *testing.T) {
	const fine, offline = "produce 0 fetch 0 list 0", "produce 56 fetch 56 list 56"
	store, disk := lastingStore{store.NewMem()}, newDisks()
	start := func() *running {
		t.Helper()
		return run(t, disk, config.Properties{"log.dirs": "/one,/two"}, store)
	}
	r := start()
	c := r.dial()
	c.createTopic("t", 4)
	_, in := c.logDirs("t")
	var lost, kept int32 = -1, -1
	for p, dir := range in {
		if got := c.codes("t", p); got != fine {
			t.Fatalf("partition %d has the error codes %s, want no errors", p, got)
		}
		if dir == "/two" {
			lost = p
		} else {
			kept = p
		}
	}
	if lost < 0 || kept < 0 {
		t.Fatalf("the partitions are in the directories %v, want some in each directory", in)
	}

	// A fetch waits for records on the disk that fails. It gets an error immediately.
	waiting := r.dial()
	waiting.Send(rawclient.Fetch("t", lost, 1, 1, time.Hour))
	synctest.Wait()
	disk.fail("/two")
	gone := func() {
		t.Helper()
		if got := c.codes("t", lost); got != offline {
			t.Errorf("a partition in the failed directory has the error codes %s, want %s", got, offline)
		}
		if got := c.codes("t", kept); got != fine {
			t.Errorf("a partition in the other directory has the error codes %s, want %s", got, fine)
		}
		if got, want := c.reachable("t", lost), "leader -1 error 5 isr [1] offline [1]"; got != want {
			t.Errorf("Metadata returns %s, want %s", got, want)
		}
		if got, want := c.reachable("t", kept), "leader 1 error 0 isr [1] offline []"; got != want {
			t.Errorf("Metadata returns %s, want %s", got, want)
		}
		errors, in := c.logDirs("t")
		if errors["/one"] != 0 || errors["/two"] != kerr.KafkaStorageError.Code || in[lost] != "" || in[kept] != "/one" {
			t.Errorf("the error codes of the log directories are %v, want only an error for /two; the partitions are in %v, want only /one", errors, in)
		}
	}
	ask[*kmsg.ProduceResponse](c, rawclient.Produce("t", lost, 1, rawclient.Batch(1, 10)))
	gone()
	if got := waiting.Receive().(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode; got != kerr.KafkaStorageError.Code {
		t.Errorf("the waiting fetch returns error code %d, want KAFKA_STORAGE_ERROR", got)
	}
	c.createTopic("new", 2)
	for p := range int32(2) {
		if got := c.codes("new", p); got != fine {
			t.Errorf("partition %d of the new topic has the error codes %s, want no errors", p, got)
		}
	}
	if lines := strings.Count(r.logs.String(), "taking log directory offline"); lines != 1 {
		t.Errorf("%d log lines say that the directory is offline, want 1", lines)
	}
	if err := r.end(); err != nil {
		t.Error(err)
	}

	// The broker starts again without the disk.
	r = start()
	c = r.dial()
	gone()
	c.createTopic("newer", 1)
	if got := c.codes("newer", 0); got != fine {
		t.Errorf("the new topic has the error codes %s, want no errors", got)
	}
	if _, err := disk.Stat(fmt.Sprintf("/one/t-%d", lost)); err == nil {
		t.Error("the partition was created again in another directory")
	}
	if err := r.end(); err != nil {
		t.Error(err)
	}

	// The disk works again.
	disk.fail("nothing")
	r = start()
	c = r.dial()
	for p := range int32(4) {
		if got := c.codes("t", p); got != fine {
			t.Errorf("with all disks, partition %d has the error codes %s, want no errors", p, got)
		}
	}
	if got := len(ask[*kmsg.FetchResponse](c, rawclient.Fetch("t", lost, 0, 1, time.Second)).Topics[0].Partitions[0].RecordBatches); got == 0 {
		t.Error("records from before the disk's failure are lost")
	}
	if got, want := c.reachable("t", lost), "leader 1 error 0 isr [1] offline []"; got != want {
		t.Errorf("Metadata returns %s, want %s", got, want)
	}

	// All disks fail.
	disk.fail("/")
	c.Send(rawclient.Produce("t", lost, 1, rawclient.Batch(1, 10)), rawclient.Produce("t", kept, 1, rawclient.Batch(1, 10)))
	const want = "all log directories have failed: /one: "
	err := <-r.done
	r.done = nil
	if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "; /two: ") {
		t.Errorf("after all disks have failed, Run returns the error %v, want the reason for each directory", err)
	}
	_, err = tryRun(t, disk, config.Properties{"log.dirs": "/one,/two"}, store)
	if err == nil || !strings.Contains(err.Error(), "cannot read the metadata directory /one: ") {
		t.Errorf("a start without the metadata directory returned %v, want the read error", err)
	}
	_, err = tryRun(t, disk, config.Properties{"log.dirs": "/one,/two", "metadata.log.dir": "healthy"}, store)
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("a start without any log directory returned %v, want the reason for each directory", err)
	}
}

// A log directory belongs to another broker. The broker does not start, because running
// without the directory would hide the mistake.
func TestForeignLogDir(t *testing.T) { synctest.Test(t, testForeignLogDir) }

func testForeignLogDir(t *testing.T) {
	s, disk := lastingStore{store.NewMem()}, newDisks()
	r := run(t, disk, config.Properties{"log.dirs": "/one", "node.id": "7"}, store.NewMem())
	if _, err := tryRun(t, disk, config.Properties{"log.dirs": "/two,/one"}, s); err == nil || !strings.Contains(err.Error(), "in use by another broker") {
		t.Errorf("a start with a directory that is in use returns the error %v, want an error because another broker uses it", err)
	}
	if err := r.end(); err != nil {
		t.Fatal(err)
	}
	if _, err := tryRun(t, disk, config.Properties{"log.dirs": "/two,/one"}, s); err == nil || !strings.Contains(err.Error(), "node.id 7") {
		t.Errorf("a start with another node's directory returns the error %v, want the node id in it", err)
	}
}

// A partition moves to another directory while a client produces to it. The move first has a low rate limit
// and then a high limit. The test sends the requests that kafka-reassign-partitions would send.
func TestMoveWhileProducing(t *testing.T) { synctest.Test(t, testMoveWhileProducing) }

func testMoveWhileProducing(t *testing.T) {
	r := run(t, newDisks(), config.Properties{"log.dirs": "/one,/two"}, store.NewMem())
	c := r.dial()
	c.createTopic("t", 1)
	produced := int64(0)
	produce := func() {
		t.Helper()
		if got := produceCode(ask[*kmsg.ProduceResponse](c, rawclient.Produce("t", 0, 1, rawclient.Batch(10, 1000)))); got != 0 {
			t.Fatalf("produce: error code %d, want 0", got)
		}
		produced += 10
	}
	for range 300 {
		produce()
	}
	_, in := c.logDirs("t")
	to := map[string]string{"/one": "/two", "/two": "/one"}[in[0]]
	throttle := func(rate string) {
		t.Helper()
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		res := kmsg.NewIncrementalAlterConfigsRequestResource()
		res.ResourceType, res.ResourceName = kmsg.ConfigResourceTypeBroker, "1"
		set := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		set.Name, set.Value = "replica.alter.log.dirs.io.max.bytes.per.second", kmsg.StringPtr(rate)
		res.Configs = append(res.Configs, set)
		req.Resources = append(req.Resources, res)
		if got := ask[*kmsg.IncrementalAlterConfigsResponse](c, req).Resources[0].ErrorCode; got != 0 {
			t.Fatalf("throttle: error code %d, want 0", got)
		}
	}
	throttle("1000")
	move := kmsg.NewPtrAlterReplicaLogDirsRequest()
	move.Version = 2
	move.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{Dir: to, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "t", Partitions: []int32{0}}}}}
	if got := ask[*kmsg.AlterReplicaLogDirsResponse](c, move).Topics[0].Partitions[0].ErrorCode; got != 0 {
		t.Fatalf("move: error code %d, want 0", got)
	}
	// at returns the directory of the replica, and the lag of its copy in the other directory. Without a copy, the lag
	// is -1.
	at := func() (here string, lag int64) {
		t.Helper()
		lag = -1
		req := kmsg.NewPtrDescribeLogDirsRequest()
		req.Version = 4
		for _, d := range ask[*kmsg.DescribeLogDirsResponse](c, req).Dirs {
			for _, of := range d.Topics {
				for _, p := range of.Partitions {
					if p.IsFuture {
						lag = p.OffsetLag
					} else {
						here = d.Dir
					}
				}
			}
		}
		return here, lag
	}
	for range 20 {
		produce()
	}
	if here, lag := at(); here == to || lag < 200 {
		t.Errorf("at a low rate, the replica is in %s and its copy has the lag %d, want the old directory and a lag of at least 200", here, lag)
	}
	throttle("1000000000")
	wait.True(t, func() bool {
		if produced < 4000 {
			produce()
		}
		here, lag := at()
		return here == to && lag == -1
	})
	list := kmsg.NewPtrListOffsetsRequest()
	list.Version, list.ReplicaID = 5, -1
	list.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: 0, CurrentLeaderEpoch: -1, Timestamp: -1}}}}
	if got := ask[*kmsg.ListOffsetsResponse](c, list).Topics[0].Partitions[0].Offset; got != produced {
		t.Errorf("the log ends at offset %d, want %d", got, produced)
	}
	if strings.Contains(r.logs.String(), "has no effect") {
		t.Error("the broker logs that the rate limit has no effect")
	}
}
