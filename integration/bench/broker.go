package main

import (
	"context"
	"time"

	"blumfeld/integration/process"
)

const (
	blumfeld    = "Blumfeld"
	apacheKafka = "Apache Kafka"
	// otherBlumfeld is another build of Blumfeld, which takes Kafka's place.
	otherBlumfeld = "the other build"
)

// broker is one of the programs that the bench compares.
type broker struct {
	name      string
	addr      string
	tlsAddr   string // for `dial`; empty without a TLS listener
	dir       string // directory of its data
	binary    string // path of the program; empty unless it is a Blumfeld
	pid       int
	keptTopic string    // a topic that the next run of the same row uses again
	began     time.Time // time of its latest start
	nodes     []*broker // the brokers of a cluster (clusters.go); nil for a single broker

	start func(context.Context) error // sets `pid` and `began`
	stop  func(context.Context) error
	kill  func(context.Context) error // ends the process with SIGKILL
}

func (b *broker) restart(ctx context.Context) error {
	if err := b.stop(ctx); err != nil {
		return err
	}
	return b.start(ctx)
}

// usage returns the resources that the broker has used. For a cluster it returns the sum of all nodes.
func (b *broker) usage() (sum process.Usage, err error) {
	if len(b.nodes) == 0 {
		if sum, err = process.UsageOf(b.pid); err != nil {
			return sum, err
		}
		sum.CPU, err = cpuTimeOf(b.pid)
		return sum, err
	}
	for _, n := range b.nodes {
		u, err := n.usage()
		if err != nil {
			return process.Usage{}, err
		}
		sum.CPU += u.CPU
		sum.RSS += u.RSS
		sum.RSSAnon += u.RSSAnon
	}
	return sum, nil
}

// memoryOf returns RSS, and the part of it that is not backed by files.
func memoryOf(b *broker) ([]measured, error) {
	u, err := b.usage()
	return []measured{resident.is(float64(u.RSS) / megabyte), anonymous.is(float64(u.RSSAnon) / megabyte)}, err
}

// cost is the time that a piece of work took.
type cost struct {
	cpu    float64       // the broker's CPU time in seconds
	period time.Duration // elapsed time
}

// costOf calls the function `do`. It returns the elapsed time and the broker's CPU time during this call.
func (b *broker) costOf(do func() error) (c cost, err error) {
	before, err := b.usage()
	if err != nil {
		return cost{}, err
	}
	began := time.Now()
	if err := do(); err != nil {
		return cost{}, err
	}
	c.period = time.Since(began)
	after, err := b.usage()
	c.cpu = (after.CPU - before.CPU).Seconds()
	return c, err
}

// perSecond returns n divided by the elapsed seconds. perGiB returns the CPU seconds for each GiB.
func (c cost) perSecond(n float64) float64  { return n / c.period.Seconds() }
func (c cost) perGiB(bytes float64) float64 { return c.cpu / (bytes / (1 << 30)) }

// speedOf and cpuOf return the figures of work that has moved some bytes.
func (c cost) speedOf(bytes int) measured {
	return throughput.is(c.perSecond(float64(bytes) / megabyte))
}
func (c cost) cpuOf(bytes int) measured { return cpuPerGiB.is(c.perGiB(float64(bytes))) }

// deletionDelay is a setting of both brokers. By default they delete the files of a deleted topic a minute later, while
// the bench measures another row. With this setting the files are gone before the next row begins.
const deletionDelay = "log.segment.delete.delay.ms=100"
