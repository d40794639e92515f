//go:build synctests && long

package commands

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"blumfeld/cli/call"
	"blumfeld/integration/wait"
	"blumfeld/protocol/batch"
)

func TestClusterTransactions(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		topic, id := c.placedTopic("bills", 1, 1, "1"), c.name("billing\x1b")
		producer := c.client(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
		if err := cmp.Or(producer.BeginTransaction(), producer.ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr()); err != nil {
			t.Fatal(err)
		}
		row := `^billing\\x1b` + c.suffix
		c.awaitCluster("transactions", 0, row+` +Ongoing +\d+ +\d+ +\S+ +10m0s +`+topic+`-0$`)
		c.awaitCluster("transactions --json", 0, `"timeout_ms":600000,"partitions":\[\{"topic":"`+topic+`","partition":0\}\],"first_offset":null`)
		c.awaitCluster("transactions abort --hanging --yes --topic "+topic, 0, `nothing to abort`)
		c.cluster("transactions abort").want(call.Usage)
		c.awaitCluster("transactions abort nobody", call.NotFound)
		c.awaitCluster("transactions abort "+id, call.Usage, row, `Add --yes`)
		c.cluster("transactions abort %s --yes", id).want(0, `^Aborted 1 transaction\.$`)
		c.awaitStable(topic, 2)
		c.awaitCluster("transactions --all", 0, row+` +(Empty|CompleteAbort) `)
		if err := producer.EndTransaction(t.Context(), kgo.TryCommit); err == nil {
			t.Error("the producer can still commit")
		}
	})
}

func TestClusterHangingTransaction(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		topic := c.placedTopic("stuck", 1, 1, "1")
		const verify = "transaction.partition.verification.enable"
		c.cluster("config set %s=false", verify).want(0)
		producer := c.hang(topic)
		c.cluster("config unset %s", verify).want(0)
		c.awaitCluster("status", call.Unwell, fmt.Sprintf(`hanging transaction: producer %d in %s-0 at offset 0$`, producer, topic))
		row := fmt.Sprintf(`^- +Hanging +%d +0 +- +- +%s-0 from offset 0$`, producer, topic)
		c.awaitCluster("transactions --hanging", 0, row)
		c.awaitCluster("transactions abort --hanging --topic "+topic, call.Usage, row, `Add --yes`)
		c.cluster("transactions abort --hanging --topic %s --yes", topic).want(0, `^Aborted 1 transaction\.$`)
		c.awaitStable(topic, 2)
	})
}

// hang writes a record in a transaction without telling the coordinator, and returns the producer id.
func (c *target) hang(topic string) int64 {
	c.t.Helper()
	id := c.name("forgetful")
	producer, epoch, err := c.client(kgo.TransactionalID(id)).ProducerID(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	b := batch.NewBuilder()
	b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = producer, epoch, 0, true
	records := b.Add(batch.Record{Timestamp: time.Now().UnixMilli()}).Build()
	old := c.client(kgo.MaxVersions(kversion.V3_7_0())) // with a newer Produce, the broker would tell the coordinator (KIP-890)
	wait.For(c.t, func() error {
		topics, err := kadm.NewClient(old).ListTopics(c.t.Context(), topic)
		if err != nil {
			return err
		}
		out, err := old.Broker(int(topics[topic].Partitions[0].Leader)).Request(c.t.Context(), &kmsg.ProduceRequest{
			TransactionID: &id, Acks: -1, TimeoutMillis: 10_000,
			Topics: []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}}}},
		})
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(out.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
	})
	return producer
}

// awaitStable waits until partition 0 has this last stable offset.
func (c *target) awaitStable(topic string, offset int64) {
	c.t.Helper()
	admin := kadm.NewClient(c.client())
	wait.Until(c.t, "the transaction has ended", func() bool {
		stable, _ := admin.ListCommittedOffsets(c.t.Context(), topic)
		return stable[topic][0].Offset == offset
	})
}

func TestClusterWithoutTransactions(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		c.awaitCluster("transactions", 0, `no open transactions`)
		c.awaitCluster("transactions --hanging", 0, `no hanging transactions`)
	})
}
