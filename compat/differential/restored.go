package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// restored maps API keys to the lowest and highest version that Kafka 3.9 serves and Kafka 4 does not (KIP-896).
type restored map[int16][2]int16

// restoredVersions derives the restored versions from what the two Kafka releases serve.
func restoredVersions(kafka3, kafka4 map[int16][2]int16) restored {
	all := make(restored)
	for key, old := range kafka3 {
		current, kept := kafka4[key]
		if !kept {
			all[key] = old
		} else if old[0] < current[0] {
			all[key] = [2]int16{old[0], min(old[1], current[0]-1)}
		}
	}
	return all
}

func (r restored) versions(key int16) (low, high int16, ok bool) {
	span, ok := r[key]
	return span[0], span[1], ok
}

func (r restored) String() string {
	var text string
	for _, key := range slices.Sorted(maps.Keys(r)) {
		text += fmt.Sprintf(", %s v%d-%d", kmsg.NameForKey(key), r[key][0], r[key][1])
	}
	return text[min(len(text), len(", ")):]
}

// unadvertised names the APIs whose restored versions are missing from `served`.
func (r restored) unadvertised(served map[int16][2]int16) (missing []string) {
	for _, key := range slices.Sorted(maps.Keys(r)) {
		if span, ok := served[key]; !ok || span[0] > r[key][0] {
			missing = append(missing, fmt.Sprintf("ApiVersions does not list %s v%d", kmsg.NameForKey(key), r[key][0]))
		}
	}
	return missing
}

// kafka4Versions starts Kafka 4 only to learn which versions it serves.
func kafka4Versions(ctx context.Context) (_ map[int16][2]int16, err error) {
	work, err := os.MkdirTemp("", "blumfeld-differential-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(work)
	kafka, err := startKafka(ctx, work, "", nil)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, kafka.end()) }()
	all, err := served(kafka.addr)
	if err != nil {
		return nil, err
	}
	// Kafka 4 advertises Produce versions that it rejects, because librdkafka checks for them before it compresses
	// (KAFKA-18659).
	produce := all[kmsg.Produce.Int16()]
	for ; produce[0] < produce[1]; produce[0]++ {
		ok, err := responds(kafka.addr, &kmsg.ProduceRequest{Version: produce[0], Acks: 1})
		if err != nil {
			return nil, err
		}
		if ok {
			break
		}
	}
	all[kmsg.Produce.Int16()] = produce
	return all, nil
}

// responds reports whether a broker responds to a request on a new connection.
func responds(addr string, req kmsg.Request) (bool, error) {
	c, err := dial(addr)
	if err != nil {
		return false, err
	}
	defer c.Close()
	if err := c.send(req); err != nil {
		return false, err
	}
	_, response, err := c.receive(newSymbols("", time.Now()), patience)
	return response != nil, err
}
