// Command sarama is the driver for sarama, configured for Kafka 0.10.2. ../start describes the interface.
//
// It is a separate module, which keeps sarama out of the broker's dependencies. It owns the client configuration and
// does not depend on the test cases.
package main

import (
	"bufio"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
)

const maxLine = 16 << 20

func main() {
	sarama.Logger = log.Default()
	command, addrs, topic := os.Args[1], strings.Split(os.Args[2], ","), os.Args[3]
	var err error
	if command == "produce" {
		err = produce(addrs, topic, os.Args[4])
	} else {
		err = consume(addrs, topic, os.Args[4], os.Args[5])
	}
	if err != nil {
		log.Fatal(err)
	}
}

func newConfig() *sarama.Config {
	config := sarama.NewConfig()
	config.Version = sarama.V0_10_2_0 // the oldest version for which sarama supports consumer groups
	mechanism := os.Getenv("SASL_MECHANISM")
	if mechanism == "" {
		return config
	}
	config.ApiVersionsRequest = false // sarama rejects it in combination with SaslHandshake v0
	config.Net.SASL.Enable = true
	config.Net.SASL.Version = sarama.SASLHandshakeV0
	config.Net.SASL.Mechanism = sarama.SASLMechanism(mechanism)
	config.Net.SASL.User = os.Getenv("SASL_USER")
	config.Net.SASL.Password = os.Getenv("SASL_PASSWORD")
	return config
}

func produce(addrs []string, topic, codec string) error {
	config := newConfig()
	config.Net.MaxOpenRequests = 1
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Flush.Frequency = 50 * time.Millisecond
	config.Producer.Return.Successes = true
	if err := config.Producer.Compression.UnmarshalText([]byte(codec)); err != nil {
		return err
	}
	producer, err := sarama.NewSyncProducer(addrs, config)
	if err != nil {
		return err
	}
	defer producer.Close()
	input := bufio.NewScanner(os.Stdin)
	input.Buffer(nil, maxLine)
	for input.Scan() {
		batch, err := parse(topic, input.Text())
		if err != nil {
			return err
		}
		fmt.Println(send(producer, batch))
	}
	return input.Err()
}

// send returns the response line for a batch.
func send(producer sarama.SyncProducer, batch []*sarama.ProducerMessage) string {
	err := producer.SendMessages(batch)
	if failed, ok := errors.AsType[sarama.ProducerErrors](err); ok {
		err = failed[0]
	}
	if err != nil {
		return "error " + err.Error()
	}
	response := "ok"
	for _, message := range batch {
		response += fmt.Sprint(" ", message.Offset)
	}
	return response
}

func parse(topic, line string) (batch []*sarama.ProducerMessage, err error) {
	for record := range strings.FieldsSeq(line) {
		fields := strings.Split(record, ":")
		timestamp, err := strconv.ParseInt(fields[0], 10, 64)
		if err != nil {
			return nil, err
		}
		key, err := decode(fields[1])
		if err != nil {
			return nil, err
		}
		value, err := decode(fields[2])
		if err != nil {
			return nil, err
		}
		batch = append(batch, &sarama.ProducerMessage{Topic: topic, Timestamp: time.UnixMilli(timestamp), Key: key, Value: value})
	}
	return batch, nil
}

func consume(addrs []string, topic, name, reset string) error {
	config := newConfig()
	config.Consumer.Offsets.AutoCommit.Interval = 200 * time.Millisecond
	config.Consumer.Group.Heartbeat.Interval = 500 * time.Millisecond
	config.Consumer.Group.Session.Timeout = 30 * time.Second
	config.Net.ReadTimeout = time.Minute // JoinGroup can block for the session timeout
	if reset == "earliest" {
		config.Consumer.Offsets.Initial = sarama.OffsetOldest
	}
	group, err := sarama.NewConsumerGroup(addrs, name, config)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer cancel()
		io.Copy(io.Discard, os.Stdin)
	}()
	for ctx.Err() == nil { // Consume returns at each rebalance
		if err := group.Consume(ctx, []string{topic}, printer{}); err != nil {
			log.Print(err)
		}
	}
	return group.Close()
}

type printer struct{}

func (printer) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (printer) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (printer) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		timestamp := int64(-1)
		if !m.Timestamp.IsZero() {
			timestamp = m.Timestamp.UnixMilli()
		}
		fmt.Printf("%d %d %d:%s:%s\n", m.Partition, m.Offset, timestamp, encode(m.Key), encode(m.Value))
		session.MarkMessage(m, "")
	}
	return nil
}

func decode(field string) (sarama.Encoder, error) {
	if field == "-" {
		return nil, nil
	}
	data, err := base64.StdEncoding.DecodeString(field)
	return sarama.ByteEncoder(data), err
}

func encode(data []byte) string {
	if data == nil {
		return "-"
	}
	return base64.StdEncoding.EncodeToString(data)
}
