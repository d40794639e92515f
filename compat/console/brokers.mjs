// The page `brokers` in a cluster: one broker is killed, and is then drained.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { load } from '../node/harness.mjs'
import { inspect } from './inspect.mjs'
import { patienceMs, patient } from './suite.mjs'

const { Admin } = load('@platformatic/kafka')

// Starts three nodes, and creates a topic with two replicas. A port 0 stands for any free port.
export async function startCluster(suite, ports = [0, 0, 0]) {
  const nodes = await suite.startNodes(ports)
  const tab = await suite.openTab(nodes[0].port)
  await tab.goto('brokers')
  await reloadUntil(tab, row(tab, /^\d up/).nth(2))
  const admin = new Admin({ ...patient, clientId: 'brokers', bootstrapBrokers: [`127.0.0.1:${nodes[0].port}`] })
  const assignments = [0, 1, 2, 3, 4, 5].map(partition => ({ partition, brokers: [1 + (partition % 3), 1 + ((partition + 1) % 3)] }))
  await admin.createTopics({ topics: ['orders'], assignments })
  await admin.close()
  return { nodes, tab }
}

export const row = (tab, name) => tab.locator('.brokers').getByRole('row', { name })

// Loads the page again and again until it has an element. The page would update itself too, but seldom on a busy machine.
export async function reloadUntil(tab, element) {
  for (const deadline = Date.now() + patienceMs; !(await element.isVisible()); await tab.reload()) {
    if (Date.now() > deadline) assert.fail(`the page has no ${element}:\n${await tab.locator('main').innerText()}`)
    await sleep(200)
  }
}

export async function brokers(suite) {
  const { nodes, tab } = await startCluster(suite)

  await suite.test('all brokers are up', async () => {
    await reloadUntil(tab, row(tab, /^\d up, active controller/))
    await reloadUntil(tab, row(tab, /^3 up.* localhost:\d+ west \d+\.\d+\.\d+ \d+ 4 /))
  })
  await suite.test('a killed broker stays on the page and on the overview', async () => {
    nodes[2].kill()
    await reloadUntil(tab, row(tab, /^3 down localhost:\d+ west – 0 4 /))
    await tab.route('**/brokers', route => route.fulfill({ status: 204 })) // an update must not replace a link while Tab visits the links
    await inspect(tab)
    await tab.unrouteAll()
    await tab.goto('./')
    await reloadUntil(tab, tab.getByText('Broker 3 is down.'))
    await reloadUntil(tab, row(tab, /^3 down/))
  })
  await suite.test('the audit log names the killed broker', async () => {
    await tab.goto('audit')
    await tab.getByText('Events of node 3 are missing').waitFor()
    await inspect(tab)
  })
  await suite.test('a drain without room is refused', async () => {
    await tab.goto('drain?id=2')
    await reloadUntil(tab, tab.getByRole('alert').getByText('Broker 2 cannot be drained'))
  })
  await suite.test('drain the dead broker', async () => {
    await tab.goto('brokers')
    await row(tab, /^3 down/).getByRole('link', { name: 'Drain…' }).click()
    await tab.waitForURL('**/drain?id=3')
    await reloadUntil(tab, tab.getByText('This moves 4 replicas'))
    await inspect(tab)
    await tab.getByRole('button', { name: 'Drain broker 3' }).click()
    await tab.waitForURL('**/brokers')
    await reloadUntil(tab, tab.getByText('2 brokers in cluster'))
  })
}
