// The schema registry: from a record to its schema, the form that encodes JSON, and the search in decoded values.
import assert from 'node:assert/strict'
import { load } from '../node/harness.mjs'
import { inspect } from './inspect.mjs'
import { openAccounts } from './shop.mjs'
import { patient } from './suite.mjs'

const { Admin } = load('@platformatic/kafka')

export async function schemas(suite) {
  const port = await suite.startBroker()
  const admin = new Admin({ ...patient, clientId: 'schemas', bootstrapBrokers: [`127.0.0.1:${port}`] })
  suite.later(() => admin.close())
  await openAccounts(admin, port)
  const tab = await suite.openTab(port)
  const value = tab.getByRole('textbox', { name: 'Value', exact: true })
  const click = (role, name) => tab.getByRole(role, { name, exact: true }).click()

  await suite.test('an error names the field and keeps the text', async () => {
    await tab.goto('write?name=accounts')
    await value.fill('{"name": "Frieda", "plan": "pro", "seats": "three"}')
    await tab.getByRole('alert').getByText('field seats').waitFor()
    assert.match(await value.inputValue(), /three/)
    await inspect(tab)
  })
  await suite.test('write JSON with the schema of the topic', async () => {
    await value.fill('{"name": "Frieda", "plan": "pro", "seats": 3}')
    await tab.getByText('The value is encoded with').waitFor()
    await click('button', 'Write the record')
    await tab.getByRole('heading', { name: 'Partition 0, offset 0' }).waitFor()
  })
  await suite.test('from a record to the changes of its schema', async () => {
    await click('link', 'Avro, schema 3')
    await click('link', 'Compare with version 1')
    await tab.waitForLoadState()
    assert.deepEqual(await tab.locator('ins').allTextContents(), ['+     {"name": "seats", "type": "int", "default": 1}'])
  })
  await suite.test('search decoded values', async () => {
    await tab.goto(`topic?name=accounts&q=${encodeURIComponent('plan = "pro" and seats > 2')}`)
    await tab.getByText('1 result.').waitFor()
    assert.deepEqual(await tab.locator('mark').allTextContents(), ['pro', '3'])
  })
  await suite.test('a condition with a mistake', async () => {
    await tab.goto(`topic?name=accounts&q=${encodeURIComponent('seats >> 2')}`)
    await tab.getByText('at character 7').waitFor()
    await inspect(tab)
  })
  await suite.test('register a new version after a compatibility error', async () => {
    await tab.goto('subject?name=accounts-value')
    await click('link', 'Register a new version…')
    const field = tab.getByRole('textbox', { name: 'Schema', exact: true })
    const schema = JSON.parse(await field.inputValue())
    const adding = added => JSON.stringify({ ...schema, fields: [...schema.fields, added] })
    await field.fill(adding({ name: 'city', type: 'string' }))
    await click('button', 'Check compatibility')
    await tab.getByRole('alert').getByText('city').waitFor()
    await inspect(tab)
    await field.fill(adding({ name: 'city', type: 'string', default: '' }))
    await click('button', 'Register')
    await tab.getByRole('heading', { name: 'Version 3' }).waitFor()
    await tab.getByRole('link', { name: 'shop.Plan, version 1' }).waitFor()
  })
  await suite.test('register the first schema of a subject without JavaScript', async () => {
    const plain = await suite.openTab(port, { javaScriptEnabled: false })
    await plain.goto('schemas')
    await plain.getByRole('link', { name: 'Register a schema' }).click()
    await plain.getByLabel('Subject').fill('prices-value')
    await plain.getByLabel('Format').selectOption('Protobuf')
    await plain.getByRole('textbox', { name: 'Schema', exact: true }).fill('syntax = "proto3";\nmessage Price { int64 cents = 1; }')
    await plain.getByRole('button', { name: 'Register' }).click()
    await plain.getByText('Protobuf, ID').waitFor()
  })
}
