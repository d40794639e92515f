//go:build synctests && long

package secure

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/rawclient"
	"blumfeld/integration/wait"
)

// runImpolite runs a test whose clients ignore throttle times. They are anonymous, and use the only listener.
func runImpolite(t *testing.T, test func(*testing.T, *site)) {
	run(t, single, func(t *testing.T, s *site) {
		s.CreateTopicWith(s.Admin, "orders", 1, 1)
		test(t, s)
	}, "listeners=PLAINTEXT://HOST:9092")
}

// impolitely is runImpolite for a subtest.
func impolitely(test func(*testing.T, *site)) func(*testing.T) {
	return func(t *testing.T) { runImpolite(t, test) }
}

func (s *site) impolite() *rawclient.Client {
	nc, err := s.Dial(s.T.Context(), "tcp", s.Brokers()[0])
	s.Check(err)
	return rawclient.New(s.T, nc)
}

// overdraw returns a request that uses the burst of quotaRate, and that of some further seconds.
func overdraw(acks int16, seconds int) *kmsg.ProduceRequest {
	return rawclient.Produce("orders", 0, acks, rawclient.Batch(1, (10+seconds)*quotaRate))
}

func (s *site) endOffset() int64 {
	return rawclient.Ask[*kmsg.FetchResponse](s.impolite(), rawclient.Fetch("orders", 0, 0, 0, 0)).Topics[0].Partitions[0].HighWatermark
}

func TestThrottledConnectionIsPaused(t *testing.T) {
	for _, acks := range []int16{0, 1, -1} {
		t.Run(fmt.Sprint("acks=", acks), impolitely(func(t *testing.T, s *site) {
			s.setQuota("client-id", "", "producer_byte_rate", quotaRate)
			c, begin := s.impolite(), time.Now()
			c.Send(overdraw(acks, 5), rawclient.Metadata())
			if acks == 0 {
				c.DropPending()
			} else {
				throttle := c.Receive().(*kmsg.ProduceResponse).ThrottleMillis
				wantSeconds(t, "the response", time.Since(begin), 0, 1)
				wantSeconds(t, "the named pause", time.Duration(throttle)*time.Millisecond, 5, 5.1)
			}
			c.Receive()
			wantSeconds(t, "the next request", time.Since(begin), 5, 6)
		}))
	}
}

func TestPauseEnds(t *testing.T) {
	runImpolite(t, func(t *testing.T, s *site) {
		s.setQuota("user", "ANONYMOUS", "producer_byte_rate", 1)
		small := rawclient.Produce("orders", 0, 0, rawclient.Batch(1, 100))
		leaving := s.impolite()
		leaving.Send(small, small, small)
		wait.Pass(time.Second)
		if got := s.endOffset(); got != 1 {
			t.Errorf("during the pause, %d records are written", got)
		}
		leaving.Conn.Close()
		wait.Pass(time.Second)
		if got := s.endOffset(); got != 3 {
			t.Errorf("after the client has gone, %d records are written", got)
		}

		s.impolite().Send(small)                        // its buffer has room
		s.impolite().Send(small, overdraw(0, 0), small) // its buffer gets full
		wait.Pass(time.Second)
		begin := time.Now()
		s.Stop(0)
		wantSeconds(t, "the stop", time.Since(begin), 0, 1)
	})
}

func TestThrottledFetchKeepsItsSession(t *testing.T) {
	runImpolite(t, func(t *testing.T, s *site) {
		c := s.impolite()
		for range 2 {
			rawclient.Ask[*kmsg.ProduceResponse](c, overdraw(1, 5))
		}
		s.setQuota("user", "", "consumer_byte_rate", quotaRate)
		fetch := func(c *rawclient.Client, id, epoch int32, offset int64) *kmsg.FetchResponse {
			in := rawclient.Fetch("orders", 0, offset, 1, time.Second)
			if in.SessionID, in.SessionEpoch = id, epoch; offset < 0 {
				in.Topics = nil
			}
			out := rawclient.Ask[*kmsg.FetchResponse](c, in)
			if out.ErrorCode != 0 || (out.ThrottleMillis > 0) != (len(out.Topics) == 0) {
				t.Fatalf("epoch %d: error %d, throttle time %d, %d topics", epoch, out.ErrorCode, out.ThrottleMillis, len(out.Topics))
			}
			return out
		}
		id := fetch(c, 0, 0, 0).SessionID // gets one batch, although it is larger than the burst
		if out := fetch(s.impolite(), 0, 0, 0); out.ThrottleMillis == 0 || out.SessionID != 0 {
			t.Errorf("a new connection gets the throttle time %d and the session %d", out.ThrottleMillis, out.SessionID)
		}
		if out := fetch(c, id, 1, 1); out.ThrottleMillis == 0 || out.SessionID != id || id == 0 {
			t.Fatalf("the session %d continues as %d, with the throttle time %d", id, out.SessionID, out.ThrottleMillis)
		}
		begin := time.Now()
		out := fetch(c, id, 2, -1)
		wantSeconds(t, "the next fetch", time.Since(begin), 4.5, 5.5)
		if len(out.Topics) != 1 || len(out.Topics[0].Partitions[0].RecordBatches) == 0 {
			t.Error("the session has lost the offset of the throttled fetch")
		}
	})
}

func TestMutationQuota(t *testing.T) {
	create := func(version int16, validateOnly bool, names ...string) *kmsg.CreateTopicsRequest {
		in := &kmsg.CreateTopicsRequest{Version: version, TimeoutMillis: 5000, ValidateOnly: validateOnly}
		for _, name := range names {
			in.Topics = append(in.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 15, ReplicationFactor: 1})
		}
		return in
	}
	grow := func(version int16) kmsg.Request {
		return &kmsg.CreatePartitionsRequest{Version: version, TimeoutMillis: 5000, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "orders", Count: 3}}}
	}
	remove := func(version int16) kmsg.Request {
		return &kmsg.DeleteTopicsRequest{Version: version, TimeoutMillis: 5000, TopicNames: []string{"orders"}}
	}
	automatic := rawclient.Metadata("automatic")
	automatic.AllowAutoTopicCreation = true
	over := kerr.ThrottlingQuotaExceeded.Code
	runImpolite(t, func(t *testing.T, s *site) {
		s.setQuota("user", "", "controller_mutation_rate", 1)
		for i, c := range []struct {
			in      kmsg.Request
			codes   []int16
			seconds float64 // of the pause; the burst is 11
		}{
			{create(6, true, "a", "b"), []int16{0, 0}, 0},
			{create(6, false, "orders", "a", "b"), []int16{kerr.TopicAlreadyExists.Code, 0, over}, 4},
			{grow(3), []int16{over}, 4},
			{remove(5), []int16{over}, 4},
			{automatic, []int16{kerr.UnknownTopicOrPartition.Code}, 0},
			{create(5, false, "b"), []int16{0}, 4 + 15},
			{grow(2), []int16{0}, 4 + 15 + 2},
			{remove(4), []int16{0}, 4 + 15 + 2 + 3},
		} {
			out := rawclient.Ask[kmsg.Response](s.impolite(), c.in) // a new connection, so that no pause passes
			var codes []int16
			switch out := out.(type) {
			case *kmsg.CreateTopicsResponse:
				for _, topic := range out.Topics {
					codes = append(codes, topic.ErrorCode)
				}
			case *kmsg.CreatePartitionsResponse:
				codes = []int16{out.Topics[0].ErrorCode}
			case *kmsg.DeleteTopicsResponse:
				codes = []int16{out.Topics[0].ErrorCode}
			case *kmsg.MetadataResponse:
				codes = []int16{out.Topics[0].ErrorCode}
			}
			if !slices.Equal(codes, c.codes) {
				t.Errorf("request %d: got the errors %v, want %v", i, codes, c.codes)
			}
			throttle, _ := out.(kmsg.ThrottleResponse).Throttle()
			wantSeconds(t, "the named pause", time.Duration(throttle)*time.Millisecond, c.seconds-1, c.seconds)
		}
	})
}

func TestConnectionRateOfAnAddress(t *testing.T) {
	runImpolite(t, func(t *testing.T, s *site) {
		old := s.impolite()
		old.Answered()
		s.setQuota("ip", "", "connection_creation_rate", 1)
		wait.Pass(time.Minute)
		admitted := 0
		for admitted < 100 && s.impolite().Answered() {
			admitted++
		}
		if admitted < 10 || admitted > 12 {
			t.Errorf("%d connections are admitted at once", admitted)
		}
		wait.Pass(2 * time.Second)
		if !old.Answered() || !s.impolite().Answered() {
			t.Error("an old connection, or a new one within the rate, gets no response")
		}
	})
}

func TestConnectionRateOfTheBroker(t *testing.T) {
	for _, key := range []string{"max.connection.creation.rate", "listener.name.plaintext.max.connection.creation.rate"} {
		t.Run(key, impolitely(func(t *testing.T, s *site) {
			s.AlterConfig(s.Admin, kmsg.ConfigResourceTypeBroker, "", key, "2")
			begin := time.Now()
			for range 40 {
				if !s.impolite().Answered() {
					t.Fatal("a connection was closed")
				}
			}
			wantSeconds(t, key, time.Since(begin), 9.5, 12)
		}))
	}
}
