//go:build synctests && long

package secure

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The quotas of these tests allow ten records a second, and a hundred at once.
const (
	quotaRecord = 1000
	quotaRate   = 10 * quotaRecord
	everybody   = "allow.everyone.if.no.acl.found=true"
)

// setQuota sets a quota, or removes it if the value is 0. The name "" is the default. It returns when all brokers have the change.
func (s *site) setQuota(entityType, name, key string, value float64) {
	s.T.Helper()
	part := kadm.ClientQuotaEntityComponent{Type: entityType}
	if name != "" {
		part.Name = &name
	}
	results, err := kadm.NewClient(s.Admin).AlterClientQuotas(s.T.Context(), []kadm.AlterClientQuotaEntry{
		{Entity: kadm.ClientQuotaEntity{part}, Ops: []kadm.AlterClientQuotaOp{{Key: key, Value: value, Remove: value == 0}}},
	})
	s.Check(err)
	s.Check(results[0].Err)
	for i := range s.Brokers() {
		_, err := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(s.T.Context(), s.Broker(i)) // waits for recent metadata
		s.Check(err)
	}
}

// quotaProducer returns a client that does not compress.
func (s *site) quotaProducer(user string, opts ...kgo.Opt) *kgo.Client {
	return s.client(append(opts, s.as(user), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0))...)
}

// timeWrites writes records to "orders", five at a time.
func (s *site) timeWrites(cl *kgo.Client, records int) time.Duration {
	begin := time.Now()
	for range records / 5 {
		var batch []*kgo.Record
		for range 5 {
			batch = append(batch, &kgo.Record{Topic: "orders", Value: make([]byte, quotaRecord)})
		}
		if err := cl.ProduceSync(s.T.Context(), batch...).FirstErr(); err != nil {
			s.T.Error(err)
			break
		}
	}
	return time.Since(begin)
}

// timeReads reads records, which must come in order.
func (s *site) timeReads(cl *kgo.Client, records int) time.Duration {
	begin := time.Now()
	ctx, cancel := context.WithTimeout(s.T.Context(), 10*time.Minute)
	defer cancel()
	for next := int64(0); next < int64(records); {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			s.T.Errorf("at offset %d: %v", next, err)
			break
		}
		for r := range fetches.RecordsAll() {
			if r.Offset != next {
				s.T.Errorf("got offset %d, want %d", r.Offset, next)
			}
			next++
		}
	}
	return time.Since(begin)
}

func wantSeconds(t *testing.T, what string, got time.Duration, least, most float64) {
	t.Helper()
	if got.Seconds() < least || got.Seconds() > most {
		t.Errorf("%s took %v, want %v to %v seconds", what, got, least, most)
	}
}

func TestByteRates(t *testing.T) {
	for name, size := range map[string]bool{"single": single, "three": three} {
		t.Run(name, func(t *testing.T) {
			run(t, size, func(t *testing.T, s *site) {
				s.CreateTopicWith(s.Admin, "orders", 1, int16(len(s.Brokers())))
				if size == three {
					s.AwaitInSync(s.Admin, "orders")
				}
				alice, bob := s.quotaProducer("alice"), s.quotaProducer("bob")
				s.timeWrites(alice, 5) // the clients connect and get producer ids
				s.timeWrites(bob, 5)
				s.setQuota("user", "alice", "producer_byte_rate", quotaRate)
				s.setQuota("user", "alice", "consumer_byte_rate", quotaRate)
				// The followers are anonymous here. If this applied to them, writes with acks=all would crawl.
				s.setQuota("user", "ANONYMOUS", "consumer_byte_rate", 1)

				var others sync.WaitGroup
				others.Go(func() { wantSeconds(t, "bob's writes", s.timeWrites(bob, 100), 0, 5) })
				wantSeconds(t, "alice's writes", s.timeWrites(alice, 300), 19, 25)
				others.Wait()
				wantSeconds(t, "alice's reads", s.timeReads(s.client(s.as("alice"), kgo.ConsumeTopics("orders")), 410), 29, 36)
				wantSeconds(t, "bob's reads", s.timeReads(s.client(s.as("bob"), kgo.ConsumeTopics("orders")), 410), 0, 5)

				s.setQuota("user", "alice", "producer_byte_rate", quotaRate/2)
				wantSeconds(t, "writes at half the rate", s.timeWrites(alice, 100), 9, 13)
				s.setQuota("user", "alice", "producer_byte_rate", 0)
				wantSeconds(t, "writes without a quota", s.timeWrites(alice, 100), 0, 5)
			}, everybody)
		})
	}
}

// The default for users gives each user one quota for all its clients, and none of them starves.
func TestClientsShareAQuota(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		s.CreateTopicWith(s.Admin, "orders", 1, 1)
		s.timeWrites(s.quotaProducer("bob"), 300)
		s.setQuota("user", "", "consumer_byte_rate", quotaRate)
		var clients sync.WaitGroup
		read := func(user, id string, least, most float64) {
			cl := s.client(s.as(user), kgo.ClientID(id), kgo.ConsumeTopics("orders"))
			clients.Go(func() { wantSeconds(t, user+" as "+id, s.timeReads(cl, 300), least, most) })
		}
		read("alice", "one", 28, 55)
		read("alice", "two", 28, 55)
		read("bob", "one", 18, 23)
		clients.Wait()
	}, everybody)
}

func TestShareConsumerGetsItsRate(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		s.CreateTopicWith(s.Admin, "orders", 1, 1)
		s.timeWrites(s.quotaProducer("bob"), 300)
		s.AlterConfig(s.Admin, kmsg.ConfigResourceTypeGroupConfig, "queue", "share.auto.offset.reset", "earliest")
		s.setQuota("user", "alice", "consumer_byte_rate", quotaRate)
		cl := s.client(s.as("alice"), kgo.ShareGroup("queue"), kgo.ConsumeTopics("orders"))
		wantSeconds(t, "reading the queue", s.timeReads(cl, 300), 18, 40)
	}, everybody)
}
