// Tests the log and the charts of the status page in a real Chromium: following, paging, searching, one record,
// and the page behind a proxy that adds a path.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, describe, it, type TestContext } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { Producer } from '../../src/client/index.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { Loggers } from '../support/loggers.ts';
import { assertAccessible, openPage, startBrowser } from './browser.ts';

const RECORDS = 5000;
const JSON_AT = 1234;
const JSON_VALUE = '{"order":12345678901234567890,"state":"Paid"}';

describe('the log on the status page', () => {
  const consul = sharedConsul();
  const ends: (() => Promise<void>)[] = [];
  const owner = { after: (end: () => Promise<void>) => void ends.push(end), diagnostic: console.error };
  let browser: Browser;
  let api: string;
  let producer: Producer;
  before(async () => {
    browser = await startBrowser(owner);
    const loggers = await Loggers.start(owner, { consulUrls: consul().urls, count: 1 });
    api = (await loggers.inSync()).api;
    producer = new Producer({ target: api });
    const values = Array.from({ length: RECORDS }, (_, at) =>
      at === JSON_AT ? JSON_VALUE : `Message: ${at}`,
    );
    await producer.send(values.slice(0, JSON_AT));
    await producer.send({
      value: JSON_VALUE,
      key: 'order-7',
      headers: [{ key: 'trace', value: 'abc' }],
    });
    await producer.send(values.slice(JSON_AT + 1));
  });
  after(async () => {
    await producer.close();
    for (const end of ends.reverse()) await end();
  });

  async function open(t: TestContext, path = '/', at = api): Promise<Page> {
    const { page, errors } = await openPage(browser, at + path);
    t.after(async () => {
      await page.context().close();
      assert.deepEqual(errors, []);
    });
    await rowsOf(page).first().waitFor();
    return page;
  }

  const rowsOf = (page: Page) => page.locator('#log tbody tr');
  const offsets = (page: Page): Promise<number[]> =>
    rowsOf(page).evaluateAll((rows) => rows.map((row) => Number(row.firstElementChild?.textContent)));
  const span = async (page: Page): Promise<(number | undefined)[]> => {
    const all = await offsets(page);
    return [all[0], all.at(-1)];
  };
  const press = (page: Page, name: string): Promise<void> => page.getByRole('button', { name }).click();

  it('follows the newest records until it is stopped, and pages through the older ones', async (t) => {
    const page = await open(t);
    const newest = async () => (await span(page))[1];
    assert.deepEqual(await span(page), [RECORDS - 100, RECORDS - 1]);
    await producer.send('one more');
    await eventually('it follows', async () => (await newest()) === RECORDS || null);
    await press(page, 'Follow');
    await producer.send('unseen');
    await press(page, 'Earlier');
    await page.getByText('Offsets 4,801 to 4,900').waitFor();
    assert.deepEqual(await span(page), [RECORDS - 199, RECORDS - 100]);
    await press(page, 'Later');
    await page.getByText('Offsets 4,901 to 5,000').waitFor();
    await press(page, 'Later');
    await eventually('it follows again', async () => (await newest()) === RECORDS + 1 || null);
    await page.getByLabel('Offset').fill('17');
    await press(page, 'Go');
    await page.getByText('Offsets 17 to 116').waitFor();
    await page.getByLabel('Filter').fill('MESSAGE: 2');
    assert.deepEqual(await offsets(page), [20, 21, 22, 23, 24, 25, 26, 27, 28, 29]);
    assert.equal(await page.locator('#log mark').first().textContent(), 'Message: 2');
  });

  it('searches the whole log, says how far it is, and can be stopped and continued', async (t) => {
    const page = await open(t);
    await page.getByLabel('Filter').fill('paid');
    await page.keyboard.press('Enter');
    await page.getByText(/Searched (5,\d+) of \1 records, 1 found/).waitFor();
    assert.deepEqual(await offsets(page), [JSON_AT]);
    await page.getByLabel('Filter').fill('message: 4');
    await press(page, 'Search all');
    await page.getByText(/Searched 10\d of 5,\d+ records, 100 found/).waitFor();
    assert.deepEqual(await span(page), [4900, 4999]);
    await press(page, 'Continue');
    await page.getByText(/Searched 20\d of 5,\d+ records, 100 found/).waitFor();
    assert.deepEqual(await span(page), [4800, 4899]);
  });

  it('shows one record at its own address, also by keyboard', async (t) => {
    const page = await open(t, `/#offset=${JSON_AT}`);
    const dialog = page.getByRole('dialog', { name: `Record ${JSON_AT}` });
    await dialog.getByText('"order": 12345678901234567890').waitFor();
    for (const text of ['order-7', 'trace: abc', '45 bytes, JSON']) await dialog.getByText(text).waitFor();
    await assertAccessible(page);
    await page.evaluate(
      "addEventListener('copy', (e) => { window.copied = e.clipboardData.getData('text/plain'); })",
    );
    await press(page, 'Copy value');
    await page.getByText('Value copied.').waitFor();
    assert.equal(await page.evaluate('window.copied'), JSON_VALUE);
    await page.getByRole('link', { name: 'Later' }).click();
    await page.getByRole('dialog', { name: `Record ${JSON_AT + 1}` }).waitFor();
    await page.keyboard.press('Escape');
    assert.equal(await page.evaluate('location.hash'), '');

    await page.locator('#log-scroll').focus();
    await page.keyboard.press('ArrowUp');
    await page.keyboard.press('ArrowUp');
    const chosen = (await offsets(page)).at(-2);
    await page.keyboard.press('Enter');
    await page.getByRole('dialog', { name: `Record ${chosen}` }).waitFor();
    await press(page, 'Close');
    await rowsOf(page).last().locator('td').last().click();
    await page.getByRole('dialog', { name: 'Record 500' }).waitFor();
  });

  it('shows one of several topics, whose records have addresses of their own', async (t) => {
    const page = await open(t);
    const choice = page.getByLabel('Topic');
    assert.equal(await choice.isVisible(), false, 'there is one topic');
    await producer.client.createTopic('orders');
    await using orders = new Producer({ target: api, topic: 'orders' });
    await orders.send(['first', 'second', 'third']);
    await choice.selectOption('orders');
    await page.getByText('in the default topic').waitFor();
    await eventually('it shows the topic', async () => (await offsets(page)).join() === '0,1,2' || null);
    await orders.send('fourth');
    await eventually('it follows the topic', async () => (await offsets(page)).join() === '0,1,2,3' || null);
    await page.getByLabel('Filter').fill('sec');
    await press(page, 'Search all');
    await page.getByText('Searched 4 of 4 records, 1 found').waitFor();
    await assertAccessible(page);
    await rowsOf(page).first().locator('td').last().click();
    const dialog = page.getByRole('dialog', { name: 'Record 1 of orders' });
    await dialog.getByText('second').waitFor();

    const linked = await open(t, `/${await page.evaluate('location.hash')}`);
    await linked.getByRole('dialog', { name: 'Record 1 of orders' }).getByText('second').waitFor();
    assert.deepEqual(await offsets(linked), [0, 1, 2, 3]);
    await press(page, 'Close');
    await page.getByLabel('Filter').fill('');
    await producer.client.deleteTopic('orders');
    await choice.waitFor({ state: 'hidden' });
    await eventually('it shows the default topic', async () => (await offsets(page)).length === 100 || null);
  });

  it('keeps the newest record in view when the window gets narrower', async (t) => {
    const page = await open(t);
    await page.setViewportSize({ width: 390, height: 800 });
    await eventually('the end is in view', () =>
      page.locator('#log-scroll').evaluate((box) => box.scrollHeight - box.scrollTop - box.clientHeight < 2),
    );
  });

  it('says when no record matches the filter', async (t) => {
    const page = await open(t);
    await page.getByLabel('Filter').fill('nowhere');
    await page.getByText('No record here matches').waitFor();
    await page.getByLabel('Filter').fill('');
    await page.getByText('No record here matches').waitFor({ state: 'hidden' });
  });

  it('shows the lag of consumer groups, the largest first', async (t) => {
    const page = await open(t);
    const { client } = producer;
    await client.createTopic('payments');
    await using payments = new Producer({ target: api, topic: 'payments' });
    await payments.send(['first', 'second', 'third']);
    await client.setGroupOffset('audit', 'payments', 3);
    await client.setGroupOffset('billing', 'payments', 1);
    await page.getByRole('rowheader', { name: 'billing' }).waitFor();
    assert.deepEqual(await page.locator('#groups tbody tr').allInnerTexts(), [
      'billing\t2\t0\tNo members\tpayments: 2',
      'audit\t0\t0\tNo members\tpayments: 0',
    ]);
    await assertAccessible(page);
    await client.deleteTopic('payments');
    await page.getByRole('heading', { name: 'Consumer groups' }).waitFor({ state: 'hidden' });
  });

  it('is updated a few times a second, however fast records arrive', async (t) => {
    const page = await open(t);
    await page.evaluate(`
      window.updates = 0;
      new MutationObserver(() => { updates += 1; }).observe(document.querySelector('#log tbody'), { childList: true });
    `);
    const startMs = performance.now();
    while (performance.now() - startMs < 4000) await producer.send(Array.from({ length: 50 }, () => 'fast'));
    const seconds = (performance.now() - startMs) / 1000;
    const updates = Number(await page.evaluate('updates'));
    assert.ok(updates > 0 && updates <= 2 * seconds + 1, `${updates} in ${seconds} s`);
    assert.ok((await offsets(page)).length <= 100);
  });

  it('shows the values of all charts under a common crosshair', async (t) => {
    const page = await open(t);
    const hint = page.locator('#charts-hint');
    await page.locator('.uplot').first().waitFor();
    // The last seconds are at the right edge.
    const over = page.locator('.u-over').first();
    const { width, height } = (await over.boundingBox())!;
    await over.hover({ position: { x: width - 2, y: height / 2 } });
    await eventually(
      'it shows the time',
      async () => /^At \d\d:\d\d:\d\d$/.test((await hint.textContent()) ?? '') || null,
    );
    const lines = await page.locator('.u-cursor-x:not(.u-off)').count();
    assert.ok(lines > 1, 'the other charts show the same moment');
    await page.mouse.move(0, 0);
    await page.getByText('A dashed line marks a new epoch').waitFor();
  });

  it('works behind a proxy that adds a path', async (t) => {
    const proxy = createServer((incoming, response) => {
      const { url = '', method, headers } = incoming;
      if (!url.startsWith('/logger/')) return void response.writeHead(404).end();
      const forwarded = request(api + url.slice('/logger'.length), { method, headers }, (answer) => {
        response.writeHead(answer.statusCode ?? 502, answer.headers);
        answer.pipe(response);
      });
      forwarded.on('error', () => response.destroy());
      response.on('close', () => forwarded.destroy());
      incoming.pipe(forwarded);
    }).listen(0, '127.0.0.1');
    await once(proxy, 'listening');
    t.after(() => {
      proxy.closeAllConnections();
      proxy.close();
    });
    const page = await open(t, '/logger/', `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
    const docs = await page.getByRole('link', { name: 'API' }).getAttribute('href');
    const documentUrl = new URL('json', new URL(docs!, page.url()));
    const { servers } = (await (await fetch(documentUrl)).json()) as { servers: { url: string }[] };
    assert.equal(new URL(servers[0]!.url, documentUrl).pathname, '/logger/', 'for requests from /docs');
  });
});
