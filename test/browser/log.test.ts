// Tests the Logs view, the overviews and the charts of the page in a real Chromium, and the page behind a proxy that adds a path.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { before, describe, it, type TestContext } from 'node:test';
import type { Page } from 'playwright-core';
import { Producer } from '../../src/client/index.ts';
import { eventually } from '../support/eventually.ts';
import { assertAccessible, download, has, press, queryOf, search } from './browser.ts';
import { browserSuite } from './suite.ts';

const RECORDS = 5000;
const JSON_AT = 1234;
const START_MS = Date.UTC(2026, 0, 31, 12);
const STACK = 'Error: declined\n    at pay (pay.js:1:2)';
const HOSTILE = '<img src=x onerror=alert(1)> "a\\b" OR *';
const HOSTILE_NAME = '<b>a: (b)-*';
/** One line a minute for an hour. Every tenth is an error. */
const LINES = Array.from({ length: 60 }, (_, at) =>
  JSON.stringify({
    level: at % 10 === 0 ? 50 : 30,
    time: START_MS + at * 60_000,
    name: at < 20 ? 'checkout' : 'checkout-v2',
    msg: at === 59 ? HOSTILE : `line ${at}`,
    ...(at === 50 ? { err: { stack: STACK } } : {}),
    ...(at === 59 ? { [HOSTILE_NAME]: HOSTILE } : {}),
  }),
);
const APP = '/?topic=app&since=all';
const JSON_VALUE = '{"order":12345678901234567890,"state":"Paid"}';

describe('the log on the status page', () => {
  const suite = browserSuite();
  let api: string;
  let producer: Producer;
  before(async () => {
    const loggers = await suite.startLoggers(1);
    api = (await loggers.inSync()).api;
    producer = new Producer({ target: api });
    suite.owner.after(() => producer.close());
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
    await producer.client.createTopic('app');
    await sendLines('app', LINES);
  });

  async function open(t: TestContext, path = '/', at = api): Promise<Page> {
    const page = await suite.open(t, at + path);
    await page.locator('#log .row, .nothing:not([hidden])').first().waitFor({ state: 'attached' });
    return page;
  }

  async function sendLines(topic: string, lines: readonly string[], partition = 0): Promise<void> {
    const url = `${api}/api/v1/topics/${topic}/lines?partition=${partition}`;
    assert.equal((await fetch(url, { method: 'POST', body: lines.join('\n') })).status, 200);
  }

  const rowsOf = (page: Page) => page.locator('#log .row');
  const offsets = (page: Page): Promise<number[]> =>
    rowsOf(page).evaluateAll((rows) => rows.map((row) => Number(row.getAttribute('data-offset'))));
  const down = (from: number, length: number) => Array.from({ length }, (_, at) => from - at);
  const shows = (page: Page, wanted: readonly number[]) =>
    eventually(`it shows ${wanted}`, async () => (await offsets(page)).join() === wanted.join() || null);

  it('follows the newest records, waits while one is read, and loads older ones on demand', async (t) => {
    const page = await open(t);
    await shows(page, down(RECORDS - 1, 100));
    await producer.send('one more');
    await shows(page, down(RECORDS, 100));
    await rowsOf(page).first().click();
    await producer.send('waits');
    await page.getByText('Paused while you read').waitFor();
    assert.equal((await offsets(page))[0], RECORDS);
    await press(page, 'Resume');
    await shows(page, down(RECORDS + 1, 100));
    await press(page, 'Older records');
    await shows(page, down(RECORDS + 1, 200));
    await producer.send('unseen');
    await press(page, 'Older records');
    await shows(page, down(RECORDS + 1, 300));
  });

  it('keeps its search in the address, with back and forward', async (t) => {
    const page = await open(t, APP);
    await search(page, 'level:error');
    await shows(page, [50, 40, 30, 20, 10, 0]);
    await press(page, 'Only service: checkout');
    await shows(page, [10, 0]);
    await page.getByText('2 matches').waitFor();
    await page.goBack();
    await shows(page, [50, 40, 30, 20, 10, 0]);
    assert.equal(await queryOf(page).inputValue(), 'level:error');
    await page.goForward();
    await page.reload();
    await shows(page, [10, 0]);
  });

  it('opens a row to its fields, which include and exclude, and shows a stack as lines', async (t) => {
    const page = await open(t, APP);
    await search(page, 'declined OR "line 11"');
    await shows(page, [50, 11]);
    await rowsOf(page).first().click();
    assert.equal(await page.locator('#log dd', { hasText: 'declined' }).innerText(), STACK);
    await assertAccessible(page);
    await page.locator('#log').getByRole('button', { name: 'Hide level' }).click();
    await shows(page, [11]);
  });

  it('keeps hostile text as text, also in a filter', async (t) => {
    const page = await open(t, APP);
    assert.equal(await page.locator('#log .message').first().textContent(), HOSTILE);
    await rowsOf(page).first().click();
    await page.locator('#log dd').first().waitFor();
    assert.equal(await page.locator('#log :is(img, b)').count(), 0);
    await press(page, `Only ${HOSTILE_NAME}: ${HOSTILE}`);
    await shows(page, [59]);
  });

  it('zooms into the time that is dragged over, or selected by keyboard', async (t) => {
    const page = await open(t, APP);
    await page.getByText('60 matches').waitFor();
    const bars = page.locator('#histogram > div');
    await bars.nth(19).dragTo(bars.nth(10));
    await shows(page, down(19, 10));
    assert.equal(new URL(page.url()).searchParams.get('since'), '2026-01-31T12:10:00.000Z');
    await page.getByText('10 matches').waitFor();
    await press(page, 'Zoom out');
    await page.getByText('30 matches').waitFor();
    await page.goto(api + APP);
    await page.getByText('60 matches').waitFor();
    await page.locator('#histogram').focus();
    for (const key of ['End', 'ArrowLeft', 'Shift+ArrowLeft', 'Enter']) await page.keyboard.press(key);
    await shows(page, [58, 57]);
  });

  it('marks where a query is wrong', async (t) => {
    const page = await open(t, APP);
    await search(page, 'level:error ) line');
    assert.equal(await page.locator('#log-mistake mark').textContent(), ')');
    await shows(page, []);
    await assertAccessible(page);
    await search(page, '"line 7"');
    await shows(page, [7]);
    assert.equal(await page.locator('#log-mistake').isVisible(), false);
  });

  /** Real answers with real cursors, which seem to run out of time after two rows. `change` may hold or alter the nth. */
  async function slowRows(page: Page, change: (body: string, nth: number) => string | Promise<string>) {
    let requests = 0;
    await page.route(/\/search\?.*limit=/, async (route) => {
      requests += 1;
      const nth = requests;
      const response = await route.fetch({
        url: route
          .request()
          .url()
          .replace(/limit=\d+/, 'limit=2'),
      });
      const body = (await response.text()).replace('"reason":"limit"', '"reason":"timeout"');
      await route.fulfill({ response, body: await change(body, nth) });
    });
  }
  const never = new Promise<string>(() => {});

  it('ends a long search without a click, and repeats no row of an answer that was cut off', async (t) => {
    const page = await open(t, `${APP}&live=off`);
    await slowRows(page, (body, nth) => (nth === 2 ? body.slice(0, body.indexOf('\n') + 9) : body));
    await search(page, 'level:error');
    await shows(page, [50, 40, 30, 20, 10, 0]);
    await page.locator('#log-stop').waitFor({ state: 'hidden' });
    await has(page, '#log-incomplete, #log-further:visible', ['']);
    assert.equal((await download(page, 'text')).trim().split('\n').length, 6);
  });

  it('shows rows and chart while it searches, stops its request, and continues', async (t) => {
    const page = await open(t, `${APP}&live=off`);
    await slowRows(page, (body, nth) => (nth === 2 ? never : body));
    await search(page, 'level:error');
    await shows(page, [50, 40]);
    await has(page, '#levels b', ['6 matches']);
    await assertAccessible(page);
    const aborted = page.waitForEvent('requestfailed', (request) => request.url().includes('cursor='));
    await page.getByRole('button', { name: 'Stop' }).press('Enter');
    await aborted;
    await page.getByText('This search is incomplete: you stopped it').waitFor();
    await page.keyboard.press('Enter');
    await shows(page, [50, 40, 30, 20, 10, 0]);
    await has(page, '#log-incomplete', ['']);
  });

  it('shows live lines during a long search, and after Stop', async (t) => {
    await producer.client.createTopic('slow');
    await sendLines('slow', LINES);
    const page = await open(t, '/?topic=slow&since=all');
    t.after(() => producer.client.deleteTopic('slow'));
    await slowRows(page, (body, nth) => (nth === 2 ? never : body));
    await search(page, 'level:error');
    await shows(page, [50, 40]);
    await sendLines('slow', ['level=error msg=during']);
    await shows(page, [60, 50, 40]);
    await press(page, 'Stop');
    await sendLines('slow', ['level=error msg=after']);
    await shows(page, [61, 60, 50, 40]);
    await press(page, 'Continue');
    await shows(page, [61, 60, 50, 40, 30, 20, 10, 0]);
  });

  it('saves the lines so far if a later answer of a download is cut off', async (t) => {
    const page = await open(t, `${APP}&live=off`);
    await slowRows(page, (body, nth) => (nth === 2 ? '' : body));
    assert.equal((await download(page, 'text')).trim().split('\n').length, 2);
    await has(page, '#download-note', ['Saved 2 lines, but there may be more: use dlog search.']);
  });

  it('still says at its end that an earlier answer lacked matches', async (t) => {
    const page = await open(t, `${APP}&live=off`);
    await slowRows(page, (body, nth) =>
      nth === 1 ? body.replace('"reason"', '"partial":true,"reason"') : body,
    );
    await search(page, 'level:error');
    await shows(page, [50, 40, 30, 20, 10, 0]);
    await page.getByText('Matches may be missing').waitFor();
  });

  it('says why the logger has ended a search, and continues it on demand', async (t) => {
    const page = await open(t, `${APP}&live=off`);
    const refused = '"reason":"error","error":{"code":"too-many-requests","detail":"too many scans"}';
    await slowRows(page, (body, nth) => (nth === 1 ? body.replace('"reason":"timeout"', refused) : body));
    await search(page, 'level:error');
    await has(page, '#log-incomplete', ['This search is incomplete: too many scans.']);
    await press(page, 'Search further');
    await shows(page, [50, 40, 30, 20, 10, 0]);
    await has(page, '#log-incomplete', ['']);
  });

  it('says how far back the chart has counted, also after Stop', async (t) => {
    const page = await open(t, `${APP}&live=off&zone=utc`);
    const reachedTime = START_MS + 30 * 60_000;
    const part = { complete: false, cursor: 'a', matches: 3, searched: 30, total: 60, reachedTime };
    await page.route('**/search/counts?*', async (route) => {
      if (route.request().url().includes('cursor=a')) return;
      await route.fulfill({ json: { ...(await (await route.fetch()).json()), ...part } });
    });
    await search(page, 'level:error');
    const reach = `back to ${new Date(reachedTime).toISOString().slice(0, 19).replace('T', ' ')}`;
    await has(page, '#log-reach', [`Counting… ${reach}`]);
    await press(page, 'Stop');
    await has(page, '#levels b', [`At least 3 matches: counted ${reach}`]);
    await page.locator('#histogram .uncounted').first().waitFor();
    await page.unrouteAll();
    await press(page, 'Continue');
    await has(page, '#levels b, #histogram .uncounted', ['6 matches']);
  });

  it('waits with its count while the logger has too many long scans, and goes on', async (t) => {
    const page = await open(t, `${APP}&live=off`);
    const cursor = '0'.repeat(36);
    const cursors = [];
    await page.route('**/search/counts?*', async (route) => {
      cursors.push(new URL(route.request().url()).searchParams.get('cursor'));
      const json = { code: 'too-many-requests', detail: 'too many scans' };
      if (cursors.length === 2) return await route.fulfill({ status: 429, json });
      const part = cursors.length === 1 && { complete: false, cursor, matches: 3, searched: 30, total: 60 };
      await route.fulfill({ json: { ...(await (await route.fetch()).json()), ...part } });
    });
    await search(page, 'level:error');
    await has(page, '#chart-error', ['Waiting: too many scans']);
    await has(page, '#levels b, #histogram .uncounted', ['6 matches']);
    assert.deepEqual(cursors, [null, cursor, cursor]);
  });

  it('offers all time when the range has no match', async (t) => {
    const page = await open(t, '/?topic=app');
    await page.getByText('No record matches').waitFor();
    await press(page, 'Search all time');
    await shows(page, down(59, 60));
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
    await eventually(
      'the address is plain',
      async () => (await page.evaluate('location.hash')) === '' || null,
    );

    await page.locator('#log-scroll').focus();
    for (const key of ['ArrowDown', 'ArrowDown', 'Enter']) await page.keyboard.press(key);
    const chosen = (await offsets(page))[1];
    await page.getByRole('link', { name: `Record ${chosen}` }).press('Enter');
    await page.getByRole('dialog', { name: `Record ${chosen}` }).waitFor();
  });

  it('shows a new topic with partitions: how to send to it, its records, settings and lag', async (t) => {
    await producer.client.createTopic('orders', { partitions: 2, settings: { 'retention.ms': '86400000' } });
    const page = await open(t);
    await page.getByRole('button', { name: 'Topics:' }).click();
    await press(page, 'Only orders');
    await page.getByText(`--data-binary @- ${api}/api/v1/topics/orders/lines`).waitFor();
    await sendLines('orders', ['first', 'second'], 1);
    await shows(page, [1, 0]);
    assert.equal(await page.locator('#log-empty').isVisible(), false);
    await page.getByRole('link', { name: 'Topics' }).click();
    const row = page.locator('#topics tr', { hasText: '0: empty at 0 · 1: 0–1' });
    await row.getByText('retention.ms=1d').waitFor();
    await producer.client.setGroupOffset('mail', 'orders', 1, { partition: 1 });
    await page.getByText('orders: 1 (partition 1: 1, partition 0: 0)').waitFor();
    await page.getByRole('link', { name: 'Logs' }).click();
    await page.getByText('Open a record by offset').press('Enter');
    await page.getByRole('spinbutton', { name: 'Partition' }).fill('1');
    await page.getByRole('spinbutton', { name: 'Offset' }).fill('1');
    await press(page, 'Open');
    const name = 'Record 1 of orders, partition 1';
    await page.getByRole('dialog', { name }).getByText('second').waitFor();

    const linked = await open(t, `/${await page.evaluate('location.hash')}`);
    await linked.getByRole('dialog', { name }).getByText('second').waitFor();
    await shows(linked, [1, 0]);
    await producer.client.deleteTopic('orders');
    await shows(page, []);
  });

  it('shows the lag of consumer groups, the largest first', async (t) => {
    const page = await open(t, '/#topics');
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
      new MutationObserver(() => { updates += 1; }).observe(document.querySelector('#log'), { childList: true });
    `);
    const startMs = performance.now();
    while (performance.now() - startMs < 4000) await producer.send(Array.from({ length: 50 }, () => 'fast'));
    const seconds = (performance.now() - startMs) / 1000;
    const updates = Number(await page.evaluate('updates'));
    assert.ok(updates > 0 && updates <= 2 * seconds + 1, `${updates} in ${seconds} s`);
    assert.ok((await offsets(page)).length <= 100);
  });

  it('shows the values of all charts under a common crosshair', async (t) => {
    const page = await open(t, '/#cluster');
    const hint = page.locator('#charts-hint');
    await page.locator('.uplot').first().waitFor();
    // The last seconds are at the right edge.
    const over = page.locator('.u-over').first();
    const { width, height } = (await over.boundingBox())!;
    await over.hover({ position: { x: width - 2, y: height / 2 } });
    await eventually(
      'it shows the time',
      async () => /^At \d\d:\d\d:\d\d UTC/.test((await hint.textContent()) ?? '') || null,
    );
    const lines = await page.locator('.u-cursor-x:not(.u-off)').count();
    assert.ok(lines > 1, 'the other charts show the same moment');
    await page.mouse.move(0, 0);
    await page.getByText('A dashed line marks a new epoch').waitFor();
  });

  it('opens the view that an address names', async (t) => {
    const page = await open(t, '/#cluster');
    await page.getByRole('heading', { name: 'Members' }).waitFor();
    await page.goto(`${api}/#topics`);
    await page.getByRole('link', { name: 'app', exact: true }).click();
    await page.getByText('No record matches').waitFor();
    assert.equal(await page.locator('#views [aria-current]').textContent(), 'Logs');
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
