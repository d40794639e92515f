// The tools of a suite: brokers, tabs of the browser, and the results of the tests.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname } from 'node:path'

// Loads a package that only these tests use. The function `load` in ../node/harness.mjs loads Kafka clients.
export const load = createRequire(process.env.COMPAT_CONSOLE_PACKAGES)

export const wide = { width: 1180, height: 800 }

// The longest time that a test waits for an element or a page. It only ends a test that hangs.
export const patienceMs = 180_000

// Options for @platformatic/kafka, whose own limits are only some seconds.
export const patient = { connectTimeout: patienceMs, timeout: patienceMs }

export class Suite {
  #name
  #browser
  #blumfeld
  #sum
  #atEnd = []
  #errors = [] // of all pages, since the end of the previous test

  constructor(name, browser, blumfeld, sum) {
    this.#name = name
    this.#browser = browser
    this.#blumfeld = blumfeld
    this.#sum = sum
  }

  // Runs a test and prints its result. The test fails if `f` throws an error, or if a page has had an error: an exception, a
  // violation of the content security policy, or a missing file. With `silent`, only a failure is printed.
  async test(name, f, { silent = false } = {}) {
    let failure
    try {
      await f()
      assert.deepEqual(this.#errors, [], 'the browser shows errors')
    } catch (error) {
      failure = [error.message, ...this.#errors].join('\n').replaceAll('\n', '\n    ')
    }
    this.#errors.length = 0
    if (failure) {
      this.#sum.failed++
      console.log(`FAIL ${this.#name}/${name}: ${failure}`)
    } else if (!silent) {
      this.#sum.passed++
      console.log(`PASS ${this.#name}/${name}`)
    }
  }

  // Registers a function that runs after the suite. The functions run in reverse order.
  later(f) {
    this.#atEnd.push(f)
  }

  async end() {
    for (const f of this.#atEnd.reverse()) await f()
  }

  // Starts a temporary broker and returns its port. The broker ends when its standard input closes. This also happens if this process
  // is killed.
  async startBroker(...args) {
    const line = await this.#start(this.#blumfeld, ['--temporary', ...args])
    return Number(/^Blumfeld serves on \S+:(\d+)/.exec(line)[1])
  }

  // Starts a temporary broker with --secure. Returns its port and the password of the super user `admin`.
  async startSecureBroker(...args) {
    const line = await this.#start(this.#blumfeld, ['--temporary', '--secure', ...args])
    const [, port, data] = /^Blumfeld serves on \S+:(\d+) .*data in (.+?);/.exec(line)
    const [, password] = /^sasl\.password=(.*)$/m.exec(readFileSync(`${data}/client/librdkafka.properties`, 'utf8'))
    return { port: Number(port), password }
  }

  // Opens a tab for a user of a secure broker. Chromium does not know the broker's certificate authority.
  signIn(port, username, password, options) {
    const baseURL = `https://localhost:${port}/console/`
    return this.openTab(port, { baseURL, ignoreHTTPSErrors: true, httpCredentials: { username, password }, ...options })
  }

  // Starts a cluster of three. Each node has its port, and a function that kills it. The script `run` deletes the data.
  async startNodes(ports) {
    const work = dirname(this.#blumfeld)
    const line = await this.#start(`${work}/cluster`, [this.#blumfeld, mkdtempSync(`${work}/data-`), ...ports])
    return JSON.parse(line).map(({ port, pid }) => ({ port, kill: () => process.kill(pid, 'SIGKILL') }))
  }

  // Runs a program until the end of the suite, and returns its first output.
  async #start(program, args) {
    const env = { ...process.env, TMPDIR: dirname(this.#blumfeld) }
    const child = spawn(program, args, { env, stdio: ['pipe', 'pipe', 'inherit'] })
    const ended = once(child, 'exit')
    const [line] = await Promise.race([once(child.stdout, 'data'), ended])
    if (!Buffer.isBuffer(line)) throw new Error('the broker did not start; its standard error shows the reason')
    this.later(async () => {
      child.stdin.destroy()
      await ended
    })
    return String(line)
  }

  // Opens a tab. Its relative addresses belong to the console of the broker with this port.
  async openTab(port, options) {
    const context = await this.#browser.newContext({ baseURL: `http://localhost:${port}/console/`, viewport: wide, ...options })
    this.later(() => context.close())
    context.setDefaultTimeout(patienceMs)
    const page = await context.newPage()
    page.on('pageerror', error => this.#errors.push(`exception: ${error.message}`))
    page.on('console', message => {
      if (message.type() === 'error') this.#errors.push(`${message.text()} (${page.url()})`)
    })
    page.on('dialog', dialog => {
      this.#errors.push(`a script ran and opened a dialog: ${dialog.message()}`)
      dialog.dismiss()
    })
    return page
  }

  // Removes the expected error from the errors of the pages. Chromium reports each response with an error status as an error.
  expectError(text) {
    const index = this.#errors.findIndex(error => error.includes(text))
    assert.ok(index >= 0, `the browser shows no error with the text ${text}`)
    this.#errors.splice(index, 1)
  }
}
