package main

// highlight is a figure that a user decides by, with a name that a newcomer understands.
type highlight struct {
	name, unit  string
	row, figure string // its line in the CSV file
	headline    bool   // README has it too, and promises that the client has its defaults
}

type chapter struct {
	title      string
	highlights []highlight
}

// chapters are the lines of the table and the chart in docs/reference/performance.md. A row in which Blumfeld is behind belongs here.
var chapters = []chapter{
	{"Start and memory", []highlight{
		{name: "start-up", unit: "ms", headline: true,
			row: "start-up after a clean stop, no topics", figure: "ms to the first complete Metadata response"},
		{name: "memory when idle", unit: "MiB", headline: true,
			row: "idle after start-up, no topics", figure: "RssAnon MiB"},
		{name: "peak RSS under load", unit: "MiB",
			row: "memory after all rows", figure: "peak RSS MiB"},
	}},
	{"Clients with their defaults", []highlight{
		{name: "franz-go produces", unit: "MB/s", headline: true,
			row: "franz-go with its defaults produces, 12 partitions, 1 KiB records", figure: "MB/s"},
		{name: "broker CPU while it produces", unit: "s/GiB",
			row: "franz-go with its defaults produces, 12 partitions, 1 KiB records", figure: "broker CPU s/GiB"},
		{name: "franz-go consumes", unit: "MB/s", headline: true,
			row: "franz-go with its defaults consumes, 12 partitions, 1 KiB records", figure: "MB/s"},
		{name: "broker CPU while it consumes", unit: "s/GiB",
			row: "franz-go with its defaults consumes, 12 partitions, 1 KiB records", figure: "broker CPU s/GiB"},
		{name: "the Java producer, in a new JVM", unit: "MB/s", headline: true,
			row: "kafka-producer-perf-test, 1 KiB records, default batches", figure: "MB/s"},
	}},
	{"Throughput with a light client", []highlight{
		{name: "produce to 12 partitions", unit: "MB/s",
			row: "produce, 12 partitions, 1 KiB records, 16 KiB batches, acks=all", figure: "MB/s"},
		{name: "fetch from the page cache", unit: "MB/s",
			row: "fetch from the page cache, responses of 1 MiB", figure: "MB/s"},
		{name: "fetch from the disk, beside a producer", unit: "MB/s",
			row: "fetch from the disk while another client produces 16 MiB/s", figure: "MB/s"},
		{name: "transactions of 100 producers", unit: "per s",
			row: "transactions of 10 records in one partition, KIP-890, 100 producers", figure: "transactions/s"},
	}},
	{"Latency at low load", []highlight{
		{name: "end to end at 1,000 messages/s, p99", unit: "ms",
			row: "end to end, 1,000 messages/s of 100 B, one per request, acks=all", figure: "p99 ms"},
		{name: "requests on 1,000 connections, p99.9", unit: "ms",
			row: "1,000 connections, each with a request every 4s", figure: "p99.9 ms"},
		{name: "a member joins a classic group of 3", unit: "ms",
			row: "a member joins a group of 3, a heartbeat every 20ms", figure: "ms until all members have an assignment"},
		{name: "a transaction before KIP-890, p99", unit: "ms",
			row: "transactions of 10 records in one partition, the protocol before KIP-890, 1 producer", figure: "p99 ms"},
		{name: "from its commit to the consumer, p99.9", unit: "ms",
			row: "from EndTxn to a read_committed consumer, the protocol before KIP-890", figure: "p99.9 ms"},
	}},
	{"p99 at each broker's top speed", []highlight{
		{name: "produce with acks=1", unit: "ms",
			row: "produce, 1 partition, 1 KiB records, 16 KiB batches, acks=1", figure: "p99 ms"},
		{name: "produce records of 16 KiB", unit: "ms",
			row: "produce, 1 partition, 16 KiB records, one record per batch, acks=all", figure: "p99 ms"},
		{name: "produce with lz4", unit: "ms",
			row: "produce, 1 partition, 1 KiB records, 128 KiB batches, lz4, acks=all", figure: "p99 ms"},
		{name: "produce to 1,000 partitions", unit: "ms",
			row: "produce, 1,000 partitions, 1 KiB records, 16 KiB batches, acks=all", figure: "p99 ms"},
		{name: "heartbeats of 50 consumers", unit: "ms",
			row: "heartbeats of a group of 50 consumers, consumer protocol", figure: "p99 ms"},
	}},
	{"Three brokers", []highlight{
		{name: "franz-go produces to three replicas", unit: "MB/s", headline: true,
			row: "franz-go with its defaults produces, 12 partitions, 3 replicas, 1 KiB records", figure: "MB/s"},
		{name: "a broker is killed: the Java producer's pause", unit: "ms", headline: true,
			row: "each broker is killed once (SIGKILL) while producers with their defaults write", figure: "longest pause of the Java producer in ms, median of the three faults"},
		{name: "a broker hangs: time to new leaders", unit: "ms",
			row: "a broker hangs (SIGSTOP)", figure: "ms until Metadata shows new leaders, median of the three faults"},
	}},
}
