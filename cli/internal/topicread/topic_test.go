package topicread

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"blumfeld/internal/kafka/listoffsets"
)

const localStart, logEnd = 50, 100

// emptyResponse is the response of a broker whose fetches find no records.
func emptyResponse(request kmsg.Request) kmsg.Response {
	switch request := request.(type) {
	case *kmsg.MetadataRequest:
		return &kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{{Host: "broker", Port: 1}}, Topics: []kmsg.MetadataResponseTopic{
			{Topic: new("t"), Partitions: make([]kmsg.MetadataResponseTopicPartition, 1)},
		}}
	case *kmsg.ListOffsetsRequest:
		var offset int64
		if request.Topics[0].Partitions[0].Timestamp == listoffsets.EarliestLocal {
			offset = localStart
		}
		return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{
			{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: offset}}},
		}}
	}
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{
		{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{{HighWatermark: logEnd, LastStableOffset: logEnd}}},
	}}
}

func serve(conn net.Conn) {
	for {
		var size uint32
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return
		}
		frame := kbin.Reader{Src: make([]byte, size)}
		if _, err := io.ReadFull(conn, frame.Src); err != nil {
			return
		}
		request := kmsg.RequestForKey(frame.Int16())
		request.SetVersion(frame.Int16())
		correlationID := frame.Int32()
		frame.NullableString() // the client ID
		if request.ReadFrom(frame.Src) != nil {
			conn.Close()
			return
		}
		response := emptyResponse(request)
		response.SetVersion(request.GetVersion())
		conn.Write(kbin.AppendBytes(nil, response.AppendTo(kbin.AppendInt32(nil, correlationID))))
	}
}

// An empty response proves that the rest of the log has no records only if the offset is local.
func TestEmptyFetchResponse(t *testing.T) {
	var connections sync.WaitGroup
	defer connections.Wait()
	dial := func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		connections.Go(func() { serve(server) })
		return client, nil
	}
	versions := kversion.V0_11_0() // without flexible encoding
	versions.SetMaxKeyVersion(kmsg.ApiVersions.Int16(), -1)
	client, err := kgo.NewClient(kgo.SeedBrokers("broker:1"), kgo.Dialer(dial), kgo.MaxVersions(versions))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	topic := &Topic{Client: client, Timeout: time.Minute, Name: "t"}
	if err := topic.Open(t.Context(), false); err != nil {
		t.Fatal(err)
	}
	if _, next, err := topic.fetchOnce(t.Context(), 0, localStart); next != logEnd || err != nil {
		t.Errorf("local offset: continues at %d with error %v, want the end of the log", next, err)
	}
	if _, _, err := topic.fetchOnce(t.Context(), 0, localStart-1); !errors.Is(err, kerr.RequestTimedOut) {
		t.Errorf("tiered offset: error %v, want REQUEST_TIMED_OUT", err)
	}
}
