//go:build synctests && long

package commands

import (
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"blumfeld/cli/call"
	"blumfeld/cli/kafkatools"
	"blumfeld/integration/wait"
)

// startTool starts a command line of one of Kafka's tools. In it, BROKERS stands for the addresses of the cluster.
func (c *target) startTool(input, line string) *running {
	words := strings.Fields(strings.ReplaceAll(line, "BROKERS", strings.Join(c.brokers, ",")))
	u := pipes(input)
	if u.program = kafkatools.Find(words[0]); u.program == nil {
		c.t.Fatalf("%s is no tool", words[0])
	}
	return c.start(u, words[1:]...)
}

func (c *target) tool(line string) result { return c.startTool("", line).wait() }

func TestKafkaTopics(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		name := c.name("tool-orders")
		topics := func(flags string) result {
			return c.tool("/opt/kafka/bin/kafka-topics.sh --bootstrap-server BROKERS --topic " + name + " " + flags)
		}
		topics("--list").prints("\n")
		topics("--describe").want(1, `\AError while executing topic command : Topic '`+name+`' does not exist as expected$`)
		topics("--delete --if-exists").prints("")
		topics("--create --partitions 2 --replication-factor=1 --config retention.ms=77000 -config cleanup.policy=compact,delete").
			prints("Created topic " + name + ".\n")
		topics("--create --if-not-exists").prints("")
		topics("--create").want(1, `\AError while executing topic command : Topic '`+name+`' already exists\.$`)
		shows := func(flags, pattern string) { wait.For(t, func() error { return topics(flags).check(0, pattern) }) }
		shows("--list", name)
		topics("--alter --partitions 3").prints("")
		shows("--describe", `PartitionCount: 3`)
		topics("--alter --partitions 1").want(1, `\AError while executing topic command : `)
		topics("--describe").want(0,
			`\ATopic: `+name+`\tTopicId: [\w-]{22}\tPartitionCount: 3\tReplicationFactor: 1\tConfigs: .*cleanup.policy=compact,delete,.*retention.ms=77000`,
			`^\tTopic: `+name+`\tPartition: 2\tLeader: \d\tReplicas: \d\tIsr: \d\tElr: \tLastKnownElr: \n\z`)
		topics("--describe --under-replicated-partitions --unavailable-partitions").prints("")
		c.tool("kafka-topics --list --bootstrap-server PLAINTEXT://BROKERS || exit 1").want(0, `^`+name+`$`, `ignoring`)
		c.tool("kafka-topics --list --bootstrap-server BROKERS --topic tool,tool-ord.*" + c.suffix).prints(name + "\n")
		c.tool("kafka-topics --delete --bootstrap-server BROKERS --topic tool-order").want(1, `does not exist`) // only whole names match
		topics("--delete").prints("")
		shows("--list", `\A\n\z`)
	})
}

func TestKafkaClusterAndAPIVersions(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		c.tool("kafka-cluster.sh cluster-id -b BROKERS").want(0, `\ACluster ID: [\w-]+\n\z`)
		r := c.tool("kafka-broker-api-versions --bootstrap-server=BROKERS").want(0,
			`^\tInitProducerId\(22\): 0 to \d+ \[usable: \d+\],$`, `^\tPushTelemetry\(72\): UNSUPPORTED,$`, `[^,]\n\)\n\z`)
		if n := len(regexp.MustCompile(`(?m)^\S+:\d+ \(id: \d+ rack: \S+ isFenced: false\) -> \($`).FindAllString(r.out, -1)); n != len(c.brokers) {
			t.Errorf("the output has %d brokers:\n%s", n, r.out)
		}
		c.tool("kafka-broker-api-versions --version").prints("4.4.0\n")
	})
}

func TestKafkaConsoleTools(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		topic := c.recordsTopic("tool-console", 1)
		produce := func(input, flags string) result {
			return c.startTool(input, "kafka-console-producer.sh --broker-list BROKERS --topic "+topic+" "+flags).wait()
		}
		consume := func(flags string) result {
			return c.tool("kafka-console-consumer --bootstrap-server BROKERS --topic " + topic + " " + flags)
		}
		produce("plain\r\n", "--compression-codec --sync").prints("")
		produce("h:1,g:NIL\tk|NIL\nbad\n", "--property parse.key=true --property key.separator=| --reader-property parse.headers=true "+
			"--property null.marker=NIL --producer-property acks=all").want(1, `line 2: the headers.delimiter`)
		produce("lenient\n", "--property parse.key=true --property ignore.error=true").prints("")

		consume("--from-beginning --max-messages 3").prints("plain\nnull\nlenient\n").want(0, `^Processed a total of 3 messages\n\z`)
		consume("--partition 0 --offset 1 --max-messages 2 --property print.key=true --property print.headers=true --property print.offset=true "+
			"--property print.partition=true --formatter-property print.timestamp=true").want(0,
			`\ACreateTime:\d+\tPartition:0\tOffset:1\th:1,g:null\tk\tnull\nCreateTime:\d+\tPartition:0\tOffset:2\tNO_HEADERS\tnull\tlenient\n`)
		consume("--timeout-ms 500").prints("").want(0, `TimeoutException`, `^Processed a total of 0 messages$`)
		group := c.name("tool-group")
		consume("--from-beginning --max-messages 2 --group " + group).prints("plain\nnull\n")
		consume("--max-messages 1 --consumer-property group.id=" + group).prints("lenient\n")
	})
}

func TestKafkaToolsRefuseByName(t *testing.T) {
	t.Parallel()
	c := &target{t: t} // a refusal needs no broker
	for line, want := range map[string]string{
		"kafka-topics --list --zookeeper zk:2181": `--zookeeper is not supported\n.*--bootstrap-server`,
		"kafka-topics --list":                     `--bootstrap-server must be specified`,
		"kafka-topics --list --create":            `exactly one action`,
		"kafka-topics --delete":                   `requires --topic`,
		"kafka-topics --alter --config a=b":       `--config cannot be used with --alter`,
		"kafka-topics --topic a --topic b":        `--topic is specified twice`,
		"kafka-topics --list --topic":             `--topic requires a value`,
		"kafka-cluster unregister":                `"unregister" is not supported`,
		"kafka-broker-api-versions --bootstrap-server b:1 --command-config=missing":               `missing: ` + syscall.ENOENT.Error(),
		"kafka-console-producer --bootstrap-server b:1 --topic t --property value.schema=x":       `"value.schema"`,
		"kafka-console-producer --bootstrap-server b:1 --topic t --producer-property linger.ms=1": `"linger.ms"`,
		"kafka-console-consumer --bootstrap-server b:1 --topic t --formatter F":                   `--formatter is not supported`,
		"kafka-console-consumer --bootstrap-server b:1 --topic t --property value.deserializer=D": `"value.deserializer"`,
		"kafka-console-consumer --bootstrap-server b:1 --topic t --offset 1":                      `--offset requires --partition`,
	} {
		c.tool(line).want(1, want)
	}
	for _, name := range kafkatools.Names() {
		c.tool(name+".sh --help").want(1, `Supported flags:`)
	}
	if kafkatools.Find("/usr/bin/blumfeld") != nil {
		t.Error("blumfeld is a tool")
	}
}

func TestKafkaToolsWaitForTheBroker(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		c.nodes.Kill(0)
		c.tool("kafka-broker-api-versions --bootstrap-server BROKERS").want(1, `\Akafka-broker-api-versions: cannot connect`)
		c.tool("kafka-console-consumer --bootstrap-server BROKERS --topic t --timeout-ms 3000").want(0, `total of 0 messages`)
		c.startTool("x\n", "kafka-console-producer --bootstrap-server BROKERS --topic t --max-block-ms 3000").wait().want(1, `cannot connect`)
		late := c.startTool("", "kafka-topics --bootstrap-server BROKERS --list")
		endless := c.startTool("", "kafka-console-consumer --bootstrap-server BROKERS --topic t")
		wait.Pass(30 * time.Second)
		create := c.startTool("", "kafka-topics --bootstrap-server BROKERS --create --topic a.b")
		wait.Pass(31 * time.Second)
		late.wait().want(1, `\AError while executing topic command : cannot connect`)
		c.nodes.Start(0)
		create.wait().want(0, `\AWARNING: Due to limitations.*\nCreated topic a\.b\.$`)
		endless.interrupt()
		endless.wait().want(call.Interrupted, `total of 0 messages`)
	})
}
