// Hostile and broken clients. During each attack, the console must open its pages, and a Kafka client must be able to write.
import assert from 'node:assert/strict'
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { connect } from 'node:net'
import { fileURLToPath } from 'node:url'
import { load } from '../node/harness.mjs'
import { patient } from './suite.mjs'

const { Admin, Producer } = load('@platformatic/kafka')

const request = 'GET /console/ HTTP/1.1\r\nHost: localhost\r\n'

export async function attacks(suite) {
  const port = await suite.startBroker('--override=message.max.bytes=104000000')
  const options = { ...patient, clientId: 'attacks', bootstrapBrokers: [`127.0.0.1:${port}`] }
  const admin = new Admin(options)
  const producer = new Producer(options)
  suite.later(() => Promise.all([admin.close(), producer.close()]))
  await admin.createTopics({ topics: ['attacks', 'beside'], partitions: 1, replicas: 1 })
  const write = async value => {
    await producer.send({ messages: [{ topic: 'attacks', partition: 0, value }] })
  }
  await write(Buffer.from('hello'))

  const beside = fork(fileURLToPath(new URL('beside.mjs', import.meta.url)), [String(port)])
  suite.later(() => beside.kill())
  const ended = once(beside, 'exit').then(() => [null])
  const answer = async () => {
    const [message] = await Promise.race([once(beside, 'message'), ended])
    assert.notEqual(message, null, 'a write of the Kafka client has failed')
    return message
  }
  await answer() // the Kafka client has written its first record
  // Waits until the Kafka client has written a new record. Returns the duration of its slowest write since the previous call.
  const nextWrite = () => {
    if (beside.connected) beside.send('next')
    return answer()
  }

  const tab = await suite.openTab(port)
  const opens = async (address, text) => {
    // On a slow machine, the console can give up a page with huge records. A user then loads it again.
    for (let n = 0; (await tab.goto(address)).status() === 504 && n < 10; n++) suite.expectError('504')
    await tab.getByText(text).first().waitFor()
  }
  const attack = (name, begin, address = 'topic?name=attacks', text = 'hello') =>
    suite.test(name, async () => {
      await nextWrite()
      const end = await begin()
      try {
        await opens(address, text)
        await opens('./', 'Brokers')
        const ms = await nextWrite()
        if (process.env.TIMES) console.log(`${ms.toFixed(0).padStart(6)} ms ${name}`)
      } finally {
        end?.()
      }
    })

  // Returns an attack with `count` connections. Each connection sends the text `begin`, and then one more byte every 500 ms.
  const slowly = (count, begin) => async () => {
    const sockets = Array.from({ length: count }, () => connect(port, '127.0.0.1').on('error', () => {}))
    await Promise.all(sockets.map(socket => once(socket, 'connect')))
    for (const socket of sockets) socket.write(begin)
    const timer = setInterval(() => sockets.forEach(socket => socket.writable && socket.write('T')), 500)
    return () => {
      clearInterval(timer)
      for (const socket of sockets) socket.destroy()
    }
  }
  await attack('half an HTTP request', slowly(1, request))
  await attack('a thousand slow HTTP requests', slowly(1000, request))
  await attack('a thousand connections with two bytes', slowly(1000, 'GE'))

  await attack('huge headers', async () => {
    const socket = connect(port, '127.0.0.1').on('error', () => {})
    let response = ''
    socket.on('data', data => (response += data))
    socket.write(`${request}Large: ${'x'.repeat(20_000_000)}\r\n\r\n`)
    await new Promise(resolve => socket.on('close', resolve))
    assert.match(response, /^HTTP\/1.1 431 |^$/)
  })

  const search = text => `topic?name=attacks&q=${encodeURIComponent(text)}`
  await attack('a search for a large expression', () => write(Buffer.alloc(900_000, 'a')), search(`/${'(a*)*'.repeat(150)}b/`), '0 results')
  await attack('a search for an expression that is too large', () => {}, search('/((a{100}){100}){100}/'), 'expression')

  await attack('a value of 100 MB', () => write(Buffer.alloc(100_000_000, 'large ')), 'topic?name=attacks', 'large large')
  await attack('a record of 100 MB', () => {}, 'record?name=attacks&partition=0&offset=2', 'The first 256 KiB of 95 MiB')
  await attack('broken UTF-8', () => write(Buffer.from([0xff, 0xfe, 0x3c, 0xc3, 0x3e])), 'record?name=attacks&partition=0&offset=3', 'ff fe 3c c3 3e')
}
