// The driver for kafka-node. ../start describes the interface.
const { once } = require('node:events')
const { createInterface } = require('node:readline')
const { promisify } = require('node:util')
const kafka = require('kafka-node')

const codecs = { none: 0, gzip: 1, snappy: 2 }

// By default, kafka-node falls back to the protocol of Kafka 0.9 if ApiVersions takes more than 500 ms.
const timeouts = { connectTimeout: 30000, versions: { requestTimeout: 30000 } }

const decode = (field) => (field === '-' ? null : Buffer.from(field, 'base64'))
const encode = (data) => (data === null ? '-' : data.toString('base64'))

function parse(record) {
  const [timestamp, key, value] = record.split(':')
  const message = new kafka.KeyedMessage(decode(key), decode(value))
  message.timestamp = Number(timestamp)
  return message
}

async function produce(kafkaHost, topic, codec) {
  const client = new kafka.KafkaClient({ kafkaHost, ...timeouts })
  const producer = new kafka.Producer(client, { requireAcks: -1, ackTimeoutMs: 30000 })
  await once(producer, 'ready')
  producer.on('error', console.error)
  const send = promisify(producer.send.bind(producer))
  for await (const line of createInterface({ input: process.stdin })) {
    const messages = line.split(' ').map(parse)
    try {
      const response = await send([{ topic, partition: 0, messages, attributes: codecs[codec] }])
      console.log('ok', ...messages.map((_, i) => response[topic][0] + i))
    } catch (error) {
      console.log('error', String(error).replaceAll('\n', ' '))
    }
  }
  await promisify(producer.close.bind(producer))()
}

async function consume(kafkaHost, topic, groupId, reset) {
  const consumer = new kafka.ConsumerGroup({
    kafkaHost,
    ...timeouts,
    groupId,
    fromOffset: reset,
    outOfRangeOffset: reset,
    encoding: 'buffer',
    keyEncoding: 'buffer',
    autoCommitIntervalMs: 200,
    heartbeatInterval: 3000, // also the timeout for the response
  }, topic)
  consumer.on('error', console.error)
  consumer.on('message', ({ partition, offset, timestamp, key, value }) => {
    console.log(`${partition} ${offset} ${timestamp?.getTime() ?? -1}:${encode(key)}:${encode(value)}`)
  })
  await once(process.stdin.resume(), 'end')
  await promisify(consumer.close.bind(consumer))(true)
}

const [command, ...args] = process.argv.slice(2)
const run = command === 'produce' ? produce : consume
run(...args).then(() => process.exit())
