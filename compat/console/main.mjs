// Runs the suites one after the other, and prints a line for each test. Usage: main.mjs BLUMFELD CHROMIUM [SUITE…]
import { access } from './access.mjs'
import { attacks } from './attacks.mjs'
import { brokers } from './brokers.mjs'
import { markup } from './markup.mjs'
import { network } from './network.mjs'
import { newUser } from './newuser.mjs'
import { pages } from './pages.mjs'
import { records } from './records.mjs'
import { schemas } from './schemas.mjs'
import { screenshots } from './screenshots.mjs'
import { settings } from './settings.mjs'
import { load, Suite } from './suite.mjs'

const suites = { 'new-user': newUser, pages, records, schemas, settings, access, brokers, markup, network, attacks, screenshots }
const slow = ['attacks']
const onlyByName = ['screenshots'] // this suite changes files of the repository, so it runs only if the arguments name it

const [blumfeld, chromium, ...wanted] = process.argv.slice(2)
const skipped = process.env.QUICK === '1' ? [...onlyByName, ...slow] : onlyByName
const names = wanted.length > 0 ? wanted : Object.keys(suites).filter(name => !skipped.includes(name))

const browser = await load('playwright-core').chromium.launch({
  executablePath: chromium,
  // Without these options, Chromium would ask Google's servers for updates.
  args: ['--disable-quic', '--disable-background-networking', '--disable-component-update', '--disable-sync'],
})
const sum = { passed: 0, failed: 0 }
for (const name of names) {
  const suite = new Suite(name, browser, blumfeld, sum)
  // If a suite fails outside of its tests, for example because its broker does not start, this counts as a failure of the test `start`.
  await suite.test('start', () => suites[name](suite), { silent: true })
  await suite.end()
}
await browser.close()
console.log(`${sum.passed} passed, ${sum.failed} failed`)
process.exit(sum.passed > 0 && sum.failed === 0 ? 0 : 1) // do not wait for sockets that a client has left open
