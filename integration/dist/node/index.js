'use strict'

const { execFile, execFileSync, spawn } = require('node:child_process')
const { once } = require('node:events')
const path = require('node:path')
const { fileURLToPath } = require('node:url')
const { promisify } = require('node:util')

// wordsOf splits a rule like a shell.
function wordsOf (rule) {
  const words = ['']
  for (const [piece, single, double, escaped] of rule.trim().matchAll(/'([^']*)'|"((?:\\.|[^"\\])*)"|\\(.)|\s+|./gs)) {
    if (/^['"\\]$/.test(piece)) throw new Error(`the rule has an unfinished ${piece}`)
    if (/^\s/.test(piece)) words.push('')
    else words[words.length - 1] += single ?? double?.replace(/\\(["\\])/g, '$1') ?? escaped ?? piece
  }
  return words
}

// controls returns the methods for faults and reset. `flags` lead a command to the broker.
function controls (program, flags) {
  // These variables describe another cluster.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('BLUMFELD_')))
  const options = { env, stdio: 'pipe' }
  const run = (...words) => promisify(execFile)(program, [...words, ...flags], options)
    .then(done => JSON.parse(done.stdout), error => { throw new Error(error.stderr || error.message) })
  const unchecked = []
  // It is synchronous, so that it also works at the exit of the process.
  function remove (fault) {
    try {
      fault.problem ??= JSON.parse(execFileSync(program, ['fault', 'clear', fault.id, ...flags], options))[0].applied ? '' : 'has never applied'
    } catch (error) {
      fault.problem = `cannot be checked: ${error.stderr}`
    }
    return fault.problem && `the fault "${fault.rule}" ${fault.problem}`
  }
  function check () {
    process.off('exit', checkAtExit)
    const problems = unchecked.splice(0).map(remove).filter(Boolean)
    if (problems.length > 0) throw new Error(problems.join('; '))
  }
  function checkAtExit () {
    try {
      check()
    } catch (error) {
      console.error(error.message)
      process.exitCode ||= 1
    }
  }
  return {
    keepUsers: () => run('reset', 'keep-users').catch(() => {}), // a broker that refuses this also refuses a reset
    async fault (rule) {
      const added = await run('fault', 'add', ...wordsOf(rule))
      const fault = { id: String(added.id), rule: added.rule }
      if (unchecked.push(fault) === 1) process.on('exit', checkAtExit)
      return {
        async wait () { await run('fault', 'wait', fault.id, '--timeout=30s') },
        async remove () { remove(fault) }
      }
    },
    async endFaults () { check() },
    async reset () {
      try {
        check()
      } finally {
        await run('reset')
      }
    }
  }
}

// index.d.ts explains the options and the result.
exports.startBroker = async function startBroker ({ topics = [], properties = {}, secure = false, users = {}, acls = [], init } = {}) {
  const arch = process.arch === 'x64' ? 'amd64' : process.arch
  const windows = process.platform === 'win32' // on ARM it emulates x86
  const program = path.join(__dirname, windows ? 'blumfeld-windows-amd64.exe' : `blumfeld-${process.platform}-${arch}`)
  secure = secure || Object.keys(users).length + acls.length > 0
  const args = [
    '--temporary',
    ...(secure ? ['--secure'] : []),
    ...topics.map(topic => `--topic=${topic}`),
    ...(init === undefined ? [] : [`--init=${init instanceof URL ? fileURLToPath(init) : init}`]),
    ...Object.entries(properties).map(([key, value]) => `--override=${key}=${value}`)
  ]
  // The broker ends when its standard input closes. The system also closes the pipe if this process is killed.
  // Node.js on Windows kills its children at its end, and the data would stay. It spares a detached one, which has no console for its log.
  const broker = spawn(program, args, { detached: windows, stdio: ['pipe', 'pipe', windows ? 'pipe' : 'inherit'] })
  broker.stderr?.on('data', log => process.stderr.write(log))
  const ended = once(broker, 'exit')
  const [line] = await Promise.race([once(broker.stdout, 'data'), ended])
  const ready = /^Blumfeld serves on (\S+) in \S+ data in (.*); try/.exec(line)
  if (!ready) throw new Error('the broker did not start; its standard error shows the reason')

  // If a test forgets to stop the broker, the process of the test must still be able to end.
  for (const handle of [broker, ...broker.stdio]) handle?.unref()
  const [caFile, adminConfig] = secure ? ['ca.pem', 'client.properties'].map(name => path.join(ready[2], 'client', name)) : []
  const run = (words, input) => execFileSync(program, [...words, '--json', '--command-config', adminConfig], { input })
  for (const [name, password] of Object.entries(users)) run(['user', 'create', name], password)
  for (const acl of acls) run(['acl', 'add', ...acl.trim().split(/\s+/)], '')
  const { keepUsers, ...methods } = controls(program, ['--json', '-b', ready[1], ...(secure ? ['--command-config', adminConfig] : [])])
  if (secure) await keepUsers()
  return {
    ...methods,
    address: ready[1],
    registryUrl: `${secure ? 'https' : 'http'}://${ready[1]}`,
    caFile,
    adminConfig,
    async stop () {
      const checked = methods.endFaults()
      broker.ref()
      broker.stdin.end()
      await checked.finally(() => ended)
    }
  }
}
