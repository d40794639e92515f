// Opens each page of the console, and checks it.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { inspect, isSmall } from './inspect.mjs'
import { openShop } from './shop.mjs'

// The first pages to open. Their parameters select topics and groups with much data. The function `follow` finds all other pages.
export const first = [
  './', 'find?q=order', 'topic?name=orders', 'record?name=orders&partition=3&offset=700', 'group?name=billing',
  'reset?name=nightly-report&to=earliest', 'send?name=orders.failed&target=orders', 'grow?name=orders&partitions=12', 'drain?id=1',
  'subjects?name=accounts', 'schema?name=accounts-value&version=2',
  'trace?paused=1', // paused, because new rows would change the order in which Tab reaches the elements
]

// The tests do not open these addresses. `value` is a download, `tail` is a part of another page, and a form opens `sending`.
const noPages = ['value', 'tail', 'sending']

// Only a broker with users and ACLs links to these pages. The suite `access` checks them.
const secured = ['delete-user', 'create-acls', 'delete-acl']

export async function pages(suite) {
  const port = await suite.startBroker()
  await openShop(suite, port)
  const tab = await suite.openTab(port)
  const found = await follow(tab, first)
  for (const [name, address] of found) {
    await suite.test(name || 'overview', async () => {
      await tab.goto(address)
      await inspect(tab)
      await isSmall(tab)
    })
  }
  await suite.test('clients with one id differ', async () => {
    await tab.goto('clients')
    assert.equal(new Set(await tab.locator('#clients .name', { hasText: 'checkout' }).allInnerTexts()).size, 2)
  })
  await suite.test('each page has a link', () => {
    assert.deepEqual(routes().filter(name => !found.has(name) && !noPages.includes(name)), secured)
  })
}

// Follows the links from the first pages to all others. Returns a Map from the name of each page to one of its addresses.
export async function follow(tab, first) {
  const found = new Map()
  const waiting = [...first]
  for (let next = waiting.shift(); next; next = waiting.shift()) {
    await tab.goto(next)
    found.set(pageOf(tab.url()), tab.url())
    const links = await tab.locator('a[href]').evaluateAll(links => links.map(link => link.href))
    for (const link of links) {
      const name = pageOf(link)
      if (!found.has(name) && !noPages.includes(name) && !waiting.some(address => pageOf(new URL(address, link).href) === name)) waiting.push(link)
    }
  }
  return found
}

// Returns the part of the address that names the page: `topic` for /console/topic?name=orders.
const pageOf = address => new URL(address).pathname.split('/').pop()

// Returns the names of all pages in the source code. It leaves out routes without an HTML file, because they are no pages.
function routes() {
  const source = readFileSync(new URL('../../broker/console/console.go', import.meta.url), 'utf8')
  return [...source.matchAll(/"GET \/([\w-]+)", "\w*", "\w+"/g)].map(([, name]) => name)
}
