package broker

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/integration/rawclient"
	"blumfeld/integration/wait"
)

// A connection sends an invalid request. The broker closes it and logs one line. Another
// connection still works.
func TestInvalidRequestClosesOnlyItsConnection(t *testing.T) {
	frame := func(hexBody string) []byte {
		body, err := hex.DecodeString(strings.ReplaceAll(hexBody, " ", ""))
		if err != nil {
			t.Fatal(err)
		}
		return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
	}
	for _, tc := range []struct {
		name string
		sent []byte
	}{
		{"a request of 14 bytes with an unknown key", frame("03e7 0000 00000001 ffff")},
		{"a negative key", frame("ffff 0000 00000001 ffff")},
		{"a length beyond socket.request.max.bytes", []byte{0x7f, 0xff, 0xff, 0xff}},
		{"a negative length", []byte{0xff, 0xff, 0xff, 0xff}},
		{"an empty frame", []byte{0, 0, 0, 0}},
		{"half a header", frame("0003 00")},
		{"a version that is not served", frame("0003 0063 00000001 ffff")},
		{"ShareFetch below the served versions", frame("004e 0000 00000001 ffff 00")},
		{"an array longer than the frame", frame("0003 0001 00000001 ffff 7fffffff")},
		{"TLS", frame("1603 0100 0001 0000 fc03 03")},
	} {
		bubble(t, tc.name, func(t *testing.T) {
			r := start(t, config.Properties{"offsets.topic.num.partitions": "1"})
			other := r.dial()
			other.offsetsTopic()
			c := r.dial()
			c.Write(tc.sent)
			c.WaitClosed()
			ask[*kmsg.MetadataResponse](other, rawclient.Metadata())
			if err := r.end(); err != nil {
				t.Fatal(err)
			}
			if n := strings.Count(r.logs.String(), "level=WARN"); n != 1 {
				t.Fatalf("the log has %d warnings, want 1:\n%s", n, r.logs)
			}
		})
	}
}

// A client sends a request byte by byte.
func TestRequestInPieces(t *testing.T) {
	c := startOnOS(t, nil, "").dial()
	for _, b := range c.Encode(rawclient.Metadata("pieces")) {
		c.Write([]byte{b})
	}
	c.Receive()
}

// The client sends ApiVersions in a version that the broker does not know (KIP-511).
func TestUnknownApiVersionsVersionIsAnsweredInVersion0(t *testing.T) {
	synctest.Test(t, testUnknownApiVersionsVersionIsAnsweredInVersion0)
}

func testUnknownApiVersionsVersionIsAnsweredInVersion0(t *testing.T) {
	c := start(t, nil).dial()
	req := kmsg.NewPtrApiVersionsRequest()
	req.Version, req.ClientSoftwareName, req.ClientSoftwareVersion = 4, "test", "1"
	raw := c.Format.AppendRequest(nil, req, 1)
	binary.BigEndian.PutUint16(raw[6:], 99)
	c.Write(raw)
	c.Encode(kmsg.NewPtrApiVersionsRequest()) // the response has version 0
	resp := c.Receive().(*kmsg.ApiVersionsResponse)
	if resp.ErrorCode != kerr.UnsupportedVersion.Code || len(resp.ApiKeys) != 1 || resp.ApiKeys[0].MaxVersion != 5 {
		t.Fatalf("the response is %+v, want UNSUPPORTED_VERSION and the versions of ApiVersions", resp)
	}
	// Then the client sends a version that the broker knows, on the same connection.
	if resp := ask[*kmsg.ApiVersionsResponse](c, req); resp.ErrorCode != 0 || len(resp.ApiKeys) < 10 {
		t.Fatalf("the second response is %+v, want all APIs and no error", resp)
	}
}

// A connection sends a fetch that must wait, and then a produce request that ends the wait.
// The broker keeps reading during the wait. The responses still come in order.
func TestProduceBehindAWaitingFetch(t *testing.T) { synctest.Test(t, testProduceBehindAWaitingFetch) }

func testProduceBehindAWaitingFetch(t *testing.T) {
	c := start(t, nil).dial()
	c.createTopic("pipelined", 1)
	b := rawclient.Batch(3, 100)
	c.Send(rawclient.Fetch("pipelined", 0, 0, 1, time.Hour), rawclient.Produce("pipelined", 0, -1, b), rawclient.Metadata("pipelined"))
	got := c.Receive().(*kmsg.FetchResponse).Topics[0].Partitions[0]
	if got.HighWatermark != 3 || len(got.RecordBatches) != len(b) {
		t.Fatalf("fetch returned high watermark %d and %d bytes, want 3 and %d", got.HighWatermark, len(got.RecordBatches), len(b))
	}
	if code := produceCode(c.Receive().(*kmsg.ProduceResponse)); code != 0 {
		t.Fatalf("produce: error code %d, want 0", code)
	}
	c.Receive()
	// The goroutine that writes responses has nothing left to write. So the goroutine that reads requests writes the next response.
	ask[*kmsg.MetadataResponse](c, rawclient.Metadata("pipelined"))
}

// A client sends three times as many requests as the queue can hold. The responses come in
// the order of the requests.
func TestManyRequestsInOneWrite(t *testing.T) { synctest.Test(t, testManyRequestsInOneWrite) }

func testManyRequestsInOneWrite(t *testing.T) {
	c := start(t, nil).dial()
	c.createTopic("many", 1)
	const n = 3 * 128
	var reqs []kmsg.Request
	for i := range n {
		if i%10 == 0 {
			// This fetch waits for the produce request after it.
			reqs = append(reqs, rawclient.Fetch("many", 0, int64(i), 1, time.Hour))
		}
		reqs = append(reqs, rawclient.Produce("many", 0, -1, rawclient.Batch(1, 10)))
	}
	go c.Send(reqs...)
	for i := range reqs {
		frame, err := c.Frame()
		if err != nil {
			t.Fatal(err)
		}
		// CreateTopics had correlation id 1, so the first response here has id 2.
		if got := int(binary.BigEndian.Uint32(frame)); got != i+2 {
			t.Fatalf("the response has correlation id %d, want %d", got, i+2)
		}
	}
}

func TestAcksZero(t *testing.T) { synctest.Test(t, testAcksZero) }

func testAcksZero(t *testing.T) {
	r := start(t, nil)
	c := r.dial()
	c.createTopic("silent", 1)
	c.Send(rawclient.Produce("silent", 0, 0, rawclient.Batch(2, 10)))
	c.DropPending()
	// The produce request gets no response, so the next response is for the fetch.
	if got := ask[*kmsg.FetchResponse](c, rawclient.Fetch("silent", 0, 0, 1, time.Hour)).Topics[0].Partitions[0].HighWatermark; got != 2 {
		t.Fatalf("the high watermark is %d, want 2", got)
	}
	// Partition 7 does not exist. With acks=0 the broker can report the error only by closing the connection.
	c.Send(rawclient.Produce("silent", 7, 0, rawclient.Batch(2, 10)))
	c.WaitClosed()
}

// The broker stops while a fetch waits for up to an hour. The fetch gets a response immediately, and Run
// returns.
func TestStopAnswersWaitingRequests(t *testing.T) { synctest.Test(t, testStopAnswersWaitingRequests) }

func testStopAnswersWaitingRequests(t *testing.T) {
	r := start(t, nil)
	c := r.dial()
	c.createTopic("waiting", 1)
	c.Send(rawclient.Fetch("waiting", 0, 0, 1, time.Hour), rawclient.Metadata("waiting"))
	synctest.Wait()
	begun := time.Now()
	if err := r.end(); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(begun); took > 0 {
		t.Errorf("the stop has waited for %v", took)
	}
	if got := c.Receive().(*kmsg.FetchResponse).Topics[0].Partitions[0]; got.ErrorCode != 0 {
		t.Fatalf("the waiting fetch: error code %d, want 0", got.ErrorCode)
	}
}

// A topic is deleted while a fetch waits for its records. The fetch gets an error immediately.
func TestDeletedTopicEndsWaitingFetch(t *testing.T) {
	synctest.Test(t, testDeletedTopicEndsWaitingFetch)
}

func testDeletedTopicEndsWaitingFetch(t *testing.T) {
	r := start(t, nil)
	c := r.dial()
	c.createTopic("short-lived", 1)
	c.Send(rawclient.Fetch("short-lived", 0, 0, 1, time.Hour))
	synctest.Wait()
	admin := r.dial()
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Version, req.TimeoutMillis, req.TopicNames = 5, 10_000, []string{"short-lived"}
	if got := ask[*kmsg.DeleteTopicsResponse](admin, req).Topics[0].ErrorCode; got != 0 {
		t.Fatalf("DeleteTopics: error code %d, want 0", got)
	}
	if got := c.Receive().(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode; got != kerr.UnknownTopicOrPartition.Code {
		t.Fatalf("the waiting fetch returns error code %d, want UNKNOWN_TOPIC_OR_PARTITION", got)
	}
}

func TestConnectionLimits(t *testing.T) {
	for _, key := range []string{"max.connections", "max.connections.per.ip"} {
		bubble(t, key, func(t *testing.T) {
			r := start(t, config.Properties{key: "2"})
			a, b := r.dial(), r.dial()
			ask[*kmsg.MetadataResponse](a, rawclient.Metadata())
			ask[*kmsg.MetadataResponse](b, rawclient.Metadata())
			r.dial().WaitClosed()
			a.Conn.Close()
			synctest.Wait()
			if !r.dial().Answered() {
				t.Error("the broker refuses a connection after another one has ended")
			}
		})
	}
}

func TestIdleConnectionIsClosed(t *testing.T) { synctest.Test(t, testIdleConnectionIsClosed) }

func testIdleConnectionIsClosed(t *testing.T) {
	r := start(t, config.Properties{"connections.max.idle.ms": "50", "connection.failed.authentication.delay.ms": "10"})
	c := r.dial()
	wait.Pass(49 * time.Millisecond)
	ask[*kmsg.MetadataResponse](c, rawclient.Metadata())
	begun := time.Now()
	c.WaitClosed()
	if idle := time.Since(begun); idle < 50*time.Millisecond || idle > 60*time.Millisecond {
		t.Errorf("the connection was closed after %v without a request, want 50 to 60 ms", idle)
	}
}

// A fetch returns more bytes than the broker copies or maps in one step. The bytes equal the produced
// batches.
func TestLargeFetchIsComplete(t *testing.T) {
	c := startOnOS(t, nil, "").dial()
	c.createTopic("large", 1)
	var want []byte
	for i := range 40 {
		b := rawclient.Batch(10, 1+i*2000)
		if code := produceCode(ask[*kmsg.ProduceResponse](c, rawclient.Produce("large", 0, 1, b))); code != 0 {
			t.Fatalf("produce request %d: error code %d, want 0", i, code)
		}
		b.Stamp(int64(10*i), 0)
		want = append(want, b...)
	}
	got := ask[*kmsg.FetchResponse](c, rawclient.Fetch("large", 0, 0, 1, 0)).Topics[0].Partitions[0].RecordBatches
	if !bytes.Equal(got, want) {
		t.Fatalf("the fetched %d bytes differ from the produced %d bytes", len(got), len(want))
	}
}
