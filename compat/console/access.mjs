// Users, ACLs and the audit log on a secure broker. Most tabs have JavaScript disabled.
import assert from 'node:assert/strict'
import { inspect, isSmall } from './inspect.mjs'

const hostile = `"'><img name=injected src=x onerror=alert(1)>`

const click = (tab, role, name) => tab.getByRole(role, { name, exact: true }).click()
const see = (tab, text) => tab.getByText(text).first().waitFor()
const row = (tab, name) => tab.getByRole('row', { name })

// Submits the form for a new user, whose password is NAME-secret.
export async function createUser(tab, name, confirmation = `${name}-secret`) {
  await tab.goto('access')
  await click(tab, 'link', 'Create a user')
  await tab.getByLabel('Name').fill(name)
  await tab.getByLabel('Password').fill(`${name}-secret`)
  await tab.getByLabel('Confirmation').fill(confirmation)
  await click(tab, 'button', 'Create')
  await tab.getByRole('heading', { name: 'SCRAM users' }).or(tab.getByRole('alert')).waitFor()
}

export async function previewACLs(tab, principal, operation, ...resources) {
  await tab.goto('access')
  await click(tab, 'link', 'Create ACLs')
  await tab.getByLabel('Principal').fill(principal)
  await tab.getByRole('checkbox', { name: operation, exact: true }).check()
  await tab.getByLabel('Resources').fill(resources.join('\n'))
  await click(tab, 'button', 'Preview')
  await tab.getByRole('heading', { name: 'Preview' }).waitFor()
}

export async function createACLs(tab, ...grant) {
  await previewACLs(tab, ...grant)
  await tab.getByRole('button', { name: /^Create \d+ ACL/ }).click()
  await tab.getByRole('heading', { name: 'SCRAM users' }).waitFor()
}

export async function access(suite) {
  const { port, password } = await suite.startSecureBroker('--topic', 'orders:1,payroll:1')
  const signIn = (user, secret = `${user}-secret`) => suite.signIn(port, user, secret, { javaScriptEnabled: false })
  const admin = await signIn('admin', password)
  const inspector = await suite.signIn(port, 'admin', password) // the checks of `inspect` are scripts

  await suite.test('a mistyped password is not echoed', async () => {
    await createUser(admin, 'billing', 'billing-secert')
    await see(admin, 'The passwords do not match.')
    assert.equal(await admin.getByLabel('Name').inputValue(), 'billing')
    assert.doesNotMatch(admin.url() + await admin.content(), /billing-sec/)
  })
  await suite.test('a new user has only the access of its ACLs', async () => {
    await createUser(admin, 'billing')
    await createACLs(admin, 'billing', 'consumer', 'topic:orders', 'group:billing-*')
    await row(admin, 'User:billing Allow Read Group with prefix billing-').waitFor()
    const billing = await signIn('billing')
    await billing.goto('topics')
    assert.deepEqual(await billing.locator('td.name').allInnerTexts(), ['orders'])
    await billing.goto('access')
    await see(billing, 'You cannot change users or ACLs')
    assert.equal(await billing.getByRole('link', { name: /Create|Delete/ }).count(), 0)
    await billing.goto('create-user')
    await see(billing, 'User:billing needs the Alter permission on the cluster.')
    suite.expectError('403')
  })
  await suite.test('an existing user is not replaced', async () => {
    await createUser(admin, 'billing')
    await see(admin, 'already exists, and its password was not changed')
  })
  await suite.test('delete one ACL', async () => {
    await admin.goto('access?q=billing')
    await row(admin, 'Allow Read Topic orders').getByRole('link', { name: 'Delete…' }).click()
    await click(admin, 'button', 'Delete the ACL')
    await admin.waitForURL('**/access?q=billing')
    assert.deepEqual(await admin.locator('.acls td:nth-child(3)').allInnerTexts(), ['Describe', 'Read'])
  })
  await suite.test('names are text', async () => {
    await createUser(admin, hostile)
    await createACLs(admin, hostile, 'read', `group:${hostile}`)
    for (const link of await admin.locator('.actions a').evaluateAll(links => links.map(link => link.href))) {
      await inspector.goto(link)
      assert.equal(await inspector.locator('[name=injected]').count(), 0)
    }
    await click(admin, 'link', `Delete user ${hostile}`)
    await click(admin, 'button', `Delete ${hostile}`)
    await admin.waitForURL('**/access')
    assert.deepEqual(await admin.locator('td.name a').allInnerTexts(), ['admin', 'billing'])
  })
  await suite.test('giving up your own access needs an acknowledgment', async () => {
    await createUser(admin, 'olga')
    await createACLs(admin, 'olga', 'alter', 'cluster')
    const olga = await suite.signIn(port, 'olga', 'olga-secret')
    await olga.goto('delete-user?name=olga')
    await see(olga, 'You are signed in as this user.')
    await inspect(olga)
    await olga.goto('access?q=olga')
    await row(olga, 'Allow Alter').getByRole('link', { name: 'Delete…' }).click()
    await see(olga, 'you cannot undo this change')
    await inspect(olga)
    await olga.getByLabel('I understand').check()
    await click(olga, 'button', 'Delete the ACL')
    await see(olga, 'You cannot change users or ACLs')
  })
  await suite.test('the audit log shows who changed what', async () => {
    await click(admin, 'link', 'Audit')
    await admin.getByLabel('Resource type').fill('acl')
    await admin.getByLabel('Action').fill('delete')
    await click(admin, 'button', 'Filter')
    await admin.waitForURL(/action=delete/)
    const events = admin.locator('.record')
    assert.deepEqual(await events.locator('summary > :nth-child(2)').allInnerTexts(), ['User:olga', 'User:admin'])
    await events.last().locator('summary').click()
    await events.last().getByText('principal=User:billing', { exact: true }).waitFor()
    await click(admin, 'link', 'User:admin')
    await admin.waitForURL(/audit\?principal=User/)
    await see(admin, hostile)
    assert.equal(await admin.locator('[name=injected]').count(), 0)
    assert.doesNotMatch(await admin.content(), /-secret/)
  })
  await suite.test('the audit log has older pages', async () => {
    await createACLs(admin, 'billing', 'producer', ...Array.from({ length: 20 }, (_, i) => `topic:many-${i}`))
    await admin.goto('audit?resource=many-*')
    await click(admin, 'link', 'Older events')
    await admin.getByRole('link', { name: 'Newest events' }).waitFor()
    assert.equal(await admin.locator('.record').count(), 10)
    await inspector.goto('audit')
    await inspector.locator('summary').first().press('Enter')
    await inspect(inspector)
    await isSmall(inspector)
  })
  await suite.test('the pages are accessible', async () => {
    for (const address of ['access', 'create-user']) {
      await inspector.goto(address)
      await inspect(inspector)
    }
    await previewACLs(inspector, 'shop', 'producer', 'topic:orders')
    await see(inspector, 'There is no SCRAM user with this name.')
    await inspect(inspector)
  })
}
