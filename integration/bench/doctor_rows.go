package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const manyClientIDs = 100_000

// smallLoad has the least work for each request, so the evidence for the doctor weighs most.
var smallLoad = defaultLoad.with(func(p *produceLoad) { p.record, p.batch, p.divisor = 100, 0, 128 })

// doctorRows show the cost of the doctor's evidence, beside an older Blumfeld. Each run has a new broker, so that many pairs also even
// out the differences between processes.
func doctorRows() []row {
	const set = "doctor"
	return []row{
		{set: set, own: true, noWarmUp: true, name: "a new broker gets small produces: " + smallLoad.name(), run: onNewBroker(smallLoad.run)},
		{set: set, own: true, noWarmUp: true, once: true, limit: 10 * time.Minute,
			name: "a new broker gets " + show(manyClientIDs) + " client ids, one connection after the other", run: onNewBroker(clientIDMemory)},
	}
}

type rowWork = func(context.Context, load, *broker) ([]measured, error)

// onNewBroker gives the work of a row with `own` a broker for one run.
func onNewBroker(work rowWork) rowWork {
	return func(ctx context.Context, l load, program *broker) (list []measured, err error) {
		b, err := newBlumfeld(program.binary, program.dir)
		if err == nil {
			err = b.start(ctx)
		}
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, b.kill(ctx), os.RemoveAll(program.dir)) }()
		return work(ctx, l, b)
	}
}

// clientIDMemory reads the memory three times. If it is bounded, the last two figures are alike.
func clientIDMemory(ctx context.Context, _ load, b *broker) (list []measured, err error) {
	topic, err := newTopic(ctx, b.addr, 1)
	if err != nil {
		return nil, err
	}
	produce := produceRequest(topic, -1, smallLoad.encoded(), 0)
	done := 0
	for _, ids := range []int{manyClientIDs / 10, manyClientIDs / 2, manyClientIDs} {
		for ; done < ids; done++ {
			// Letters, because ids that differ only in numbers count as one program.
			id := strings.Map(func(digit rune) rune { return digit - '0' + 'k' }, fmt.Sprintf("%040d", done))
			if err := visitAs(ctx, b.addr, id, produce); err != nil {
				return nil, err
			}
		}
		u, err := b.usage()
		if err != nil {
			return nil, err
		}
		list = append(list, measured{figure{"RssAnon MiB after " + count(ids, "id"), lowerIsBetter}, float64(u.RSSAnon) / (1 << 20)})
	}
	return list, nil
}

// visitAs leaves much evidence: a short connection, a missing topic of its own, and a record without a producer id.
func visitAs(ctx context.Context, addr, clientID string, produce *kmsg.ProduceRequest) error {
	w, err := dial(ctx, addr)
	if err != nil {
		return err
	}
	defer w.Close()
	if err := w.conn.(*net.TCPConn).SetLinger(0); err != nil { // otherwise TIME_WAIT would use up the ports
		return err
	}
	w.formatter = kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID))
	metadata := kmsg.NewPtrMetadataRequest()
	metadata.Version, metadata.Topics = 9, []kmsg.MetadataRequestTopic{{Topic: &clientID}}
	if err := w.ask(metadata, kmsg.NewPtrMetadataResponse()); err != nil {
		return err
	}
	response, err := w.send(w.encode(produce))
	if err != nil {
		return err
	}
	return checkProduced(w, produce, response)
}
