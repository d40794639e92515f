// Writes the screenshots of the documentation, in light and dark. docs/guides/console.md and README.md show them.
import { writeFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { createACLs, createUser, previewACLs } from './access.mjs'
import { reloadUntil, startCluster } from './brokers.mjs'
import { first, follow } from './pages.mjs'
import { letCustomersIn, openShop } from './shop.mjs'

const folder = fileURLToPath(new URL('../../docs/guides/console/', import.meta.url))

const size = { width: 1100, height: 700 }

// What happens on a page before its screenshot. The other pages need no action.
const acts = {
  overview: () => sleep(45_000), // wait until the charts of the last minutes have enough data
  topic: tab => tab.locator('.record > summary').first().click(),
  search: tab => tab.locator('#results summary').first().click(),
  brokers: tab => reloadUntil(tab, tab.locator('.brokers', { hasText: /active controller[^]*down/ })),
  drain: tab => reloadUntil(tab, tab.getByText('This moves')),
  audit: tab => tab.locator('.record > summary', { hasText: 'alter-configs' }).click(),
  trace: tab => tab.locator('#exchanges summary').nth(12).waitFor(),
}

export async function screenshots(suite) {
  // The pages show the address of the broker. So use the default address, which readers know from the documentation.
  const port = await suite.startBroker('--listeners=PLAINTEXT://localhost:9092')
  await letCustomersIn(suite, port, await openShop(suite, port))
  const tab = await suite.openTab(port, { viewport: size })
  const pages = await follow(tab, first)
  pages.set('trace', 'trace') // not paused, so that the page shows requests
  pages.set('search', `topic?name=orders&q=${encodeURIComponent('customer.city = "Praha"')}`)
  for (const page of ['brokers', 'drain', 'access', 'audit', 'create-user']) pages.delete(page) // these need other brokers
  pages.set('register', 'register?name=accounts-value')
  for (const [page, address] of pages) await shoot(suite, tab, page || 'overview', address)

  await shootSecurity(suite)

  const cluster = await startCluster(suite, [9093, 9094, 9095])
  cluster.nodes[2].kill()
  await cluster.tab.setViewportSize(size)
  await shoot(suite, cluster.tab, 'brokers', 'brokers')
  await shoot(suite, cluster.tab, 'drain', 'drain?id=3')
}

async function shootSecurity(suite) {
  const { port, password } = await suite.startSecureBroker('--topic', 'orders:6')
  const tab = await suite.signIn(port, 'admin', password, { viewport: size })
  for (const name of ['billing', 'checkout']) await createUser(tab, name)
  await createACLs(tab, 'billing', 'consumer', 'topic:orders', 'group:billing')
  const billing = await suite.signIn(port, 'billing', 'billing-secret')
  await billing.request.get('delete?name=orders') // denied
  await tab.goto('setting?name=orders&key=retention.ms')
  await tab.getByLabel('New value').fill('2d')
  await tab.getByRole('button', { name: 'Set for this topic' }).click()
  await tab.getByText('172800000').waitFor()
  await previewACLs(tab, 'checkout', 'producer', 'topic:orders')
  await shoot(suite, tab, 'create-acls', tab.url().replace(/#.*/, ''))
  for (const page of ['access', 'create-user', 'audit']) await shoot(suite, tab, page, page)
}

const shoot = (suite, tab, name, address) => suite.test(name, async () => {
  await tab.goto(address)
  await acts[name]?.(tab)
  const devTools = await tab.context().newCDPSession(tab)
  for (const colorScheme of ['light', 'dark']) {
    await tab.emulateMedia({ colorScheme })
    // Ask Chromium itself for the screenshot, because Playwright cannot write WebP. PNG files would be twice as large.
    const { data } = await devTools.send('Page.captureScreenshot', { format: 'webp', quality: 80, clip: { x: 0, y: 0, ...size, scale: 1.5 } })
    await writeFile(`${folder}${name}-${colorScheme}.webp`, Buffer.from(data, 'base64'))
  }
})
