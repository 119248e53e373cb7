// Tests what the Logs view offers in an incident, in a real Chromium: context, order, several topics, fields, statistics and downloads.
import assert from 'node:assert/strict';
import { before, describe, it, type TestContext } from 'node:test';
import type { BrowserContextOptions, Page } from 'playwright-core';
import { assertAccessible, download, has, overflowing, press, queryOf, search, shows } from './browser.ts';
import { browserSuite, sendLines } from './suite.ts';

const START_MS = Date.UTC(2026, 0, 31, 12);
const json = (minute: number, service: string, msg: string, more = {}): string =>
  JSON.stringify({ level: 30, time: START_MS + minute * 60_000, service, msg, ...more });
const LONG = `${'a long sentence that goes on '.repeat(12)}to its end`;
const TRACE = [
  'java.lang.IllegalStateException: pool closed',
  '\tat a.Pool.take(Pool.java:42)',
  '\tat a.Shop.pay(Shop.java:17)',
];
const PASTED = [
  'dial tcp db:5432: connect: connection refused',
  'TypeError: Cannot read (properties "of undefined',
  'worker ended with code -1',
];
const TOPICS = {
  shop: [
    json(1, 'cart', 'added', { duration: '10ms', trace: 't1' }),
    json(2, 'checkout', 'paying', { duration: '900ms', trace: 't2' }),
    json(3, 'cart', 'removed', { duration: '30ms' }),
    json(6, 'checkout', 'timed out', { duration: '12s', trace: 't2', level: 50 }),
    json(0, 'cart', '=1+1', { duration: '20ms' }),
  ],
  bank: [json(4, 'bank', 'locked', { trace: 't2' })],
  java: [
    '2026-01-31 12:00:00.001 INFO  started',
    '2026-01-31 12:00:01.002 ERROR order 7 failed',
    ...TRACE,
    `2026-01-31 12:00:02.003 INFO  ${LONG}`,
  ],
  pasted: PASTED.flatMap((msg) => [json(0, 'a', msg), json(1, 'b', msg)]),
  busy: Array.from({ length: 200 }, (_, at) => json(at, at % 2 === 0 ? 'even' : 'odd', `line ${at}`)),
  late: [json(5, 'a', 'fresh'), json(1, 'a', 'old')],
};

describe('the Logs view in an incident', () => {
  const suite = browserSuite();
  let api: string;
  before(async () => {
    const loggers = await suite.startLoggers(1);
    api = (await loggers.inSync()).api;
    for (const [topic, lines] of Object.entries(TOPICS)) await send(topic, lines);
  });

  const send = (topic: string, lines: readonly string[]) => sendLines(api, topic, lines);

  function open(t: TestContext, search: string, options: BrowserContextOptions = {}): Promise<Page> {
    return suite.open(t, `${api}/?since=all&${search}`, options, '#levels b');
  }

  it('orders by the time of the event, also live, and in both directions', async (t) => {
    const page = await open(t, 'topic=late');
    await shows(page, 'fresh', 'old');
    await send('late', [json(9, 'a', 'freshest'), json(3, 'a', 'delayed')]);
    await shows(page, 'freshest', 'fresh', 'delayed', 'old');
    await page.getByRole('button', { name: 'show the oldest first' }).press('Enter');
    await shows(page, 'old', 'delayed', 'fresh', 'freshest');
    assert.equal(await page.evaluate('document.activeElement.id'), 'log-order');
  });

  it('follows a trace id through several topics', async (t) => {
    const page = await open(t, 'topic=shop&q=t2');
    await page.getByRole('button', { name: 'Topics:' }).click();
    await page.getByRole('checkbox', { name: 'bank' }).press('Space');
    await shows(page, 'timed out', 'locked', 'paying');
    await assertAccessible(page);
    await press(page, 'Only bank');
    await shows(page, 'locked');
    await page.getByRole('button', { name: 'Topics:' }).click();
    await press(page, 'All topics');
    await has(page, '#log .level + .source', ['shop', 'bank', 'shop']);
    await has(page, '#log mark', ['t2', 't2', 't2']);
  });

  it('shows the lines around a hit from its source, at an address', async (t) => {
    const page = await open(t, 'topic=busy&q="line 100"');
    const lines = (from: number, length: number, step: number) =>
      Array.from({ length }, (_, at) => `line ${from + at * step}`);
    await page.locator('#log-scroll').focus();
    for (const key of ['ArrowDown', 'Enter', 'Tab', 'Enter']) await page.keyboard.press(key);
    await has(page, '#context .message', lines(50, 51, 2));
    await has(page, '#context .hit .message', ['line 100']);
    await page.getByText('From service=even').waitFor();
    await assertAccessible(page);
    await press(page, 'Earlier lines');
    await has(page, '#context .message', lines(0, 76, 2));
    await page.reload();
    await page.getByRole('checkbox', { name: 'All sources' }).check();
    await has(page, '#context .message', lines(75, 51, 1));
    await page.keyboard.press('Escape');
    await page.waitForURL(({ hash }) => hash === '');
  });

  it('shows a stack trace from top to bottom under its error', async (t) => {
    const page = await open(t, 'topic=java');
    await shows(page, LONG, 'order 7 failed', ...TRACE, 'started');
    await search(page, 'level:error "order 7"');
    await shows(page, 'order 7 failed');
    await page.locator('#log .line').click();
    await page.locator('.trace').waitFor();
    assert.deepEqual((await page.locator('.trace').textContent())?.split('\n').slice(1), TRACE);
  });

  it('wraps a long line on demand, with its time in a named zone and its level once', async (t) => {
    const page = await open(t, 'topic=java&q=sentence', { timezoneId: 'Asia/Kolkata' });
    await page.getByRole('columnheader', { name: 'Time (UTC+5:30)' }).waitFor();
    await has(page, '#log .line td', ['2026-01-31 17:30:02.003', 'info', LONG]);
    await press(page, 'Wrap');
    for (const width of [1280, 390]) {
      await page.setViewportSize({ width, height: 800 });
      assert.deepEqual(await overflowing(page), []);
      const isCut = await page
        .locator('#log .text > div')
        .evaluate((text) => text.scrollHeight > text.clientHeight || text.scrollWidth > text.clientWidth);
      assert.equal(isCut, false, `at ${width} px`);
    }
  });

  it('finds a pasted message, and filters its matches', async (t) => {
    const page = await open(t, 'topic=pasted');
    for (const message of PASTED) {
      await search(page, message);
      await shows(page, message, message);
      await press(page, 'Only service: a');
      await shows(page, message);
    }
  });

  it('applies a filter to all of `a or b`', async (t) => {
    const page = await open(t, 'topic=shop&q=added or paying');
    await shows(page, 'paying', 'added');
    await press(page, 'Only service: checkout');
    await shows(page, 'paying');
  });

  it('makes a field a column, a chart and statistics', async (t) => {
    const page = await open(t, 'topic=shop');
    await has(page, '#histogram-scale span', ['2', '1', '0']);
    await page.locator('#fields summary', { hasText: 'duration' }).press('Enter');
    await page.getByRole('button', { name: 'Column duration', exact: true }).press('Enter');
    await has(page, '#log td.column', ['12s', '30ms', '900ms', '10ms', '20ms']);
    await press(page, 'Chart service');
    await has(page, '#levels > span', ['cart3', 'checkout2']);
    await press(page, 'Chart duration');
    await has(page, '#levels > span', ['checkout12 s', 'cart30 ms']);
    assert.equal(await page.locator('#histogram-lines path').count(), 2);
    await press(page, 'Statistics');
    await page.reload();
    const checkout = ['2', '12.9 s', '6.45 s', '900 ms', '900 ms', '12 s', '12 s', '12 s'];
    await has(page, '#statistics-rows tr:first-child .number', checkout);
    await assertAccessible(page);
    const [, names, , cart] = /^(.*)\r\n(.*)\r\n(.*)/.exec((await download(page, 'CSV')).slice(1))!;
    assert.match(names, /^"service","count","sum_ms","avg_ms"/);
    assert.equal(cart, '"cart",3,60,20,10,20,30,30,30');
    await page.getByRole('combobox', { name: 'And grouped by' }).selectOption('trace');
    await has(page, '#statistics-rows th', ['checkout', 't2', 'cart', 'no trace', 'cart', 't1']);
  });

  it('completes names and values by keyboard, and remembers queries', async (t) => {
    const page = await open(t, 'topic=shop');
    await page.locator('#line-fields summary').first().waitFor();
    await page.keyboard.press('/');
    for (const [typed, offered] of [
      ['serv', 'service:'],
      ['ch', 'service:checkout'],
    ]) {
      await page.keyboard.type(typed);
      await has(page, '#log-suggestions bdi', [offered]);
      await assertAccessible(page);
      for (const key of ['ArrowDown', 'Enter']) await page.keyboard.press(key);
    }
    await page.keyboard.press('Enter');
    await shows(page, 'timed out', 'paying');
    await page.goto(`${api}/?since=all&topic=shop`);
    await queryOf(page).click();
    await page.getByRole('option', { name: 'service:checkout' }).click();
    await shows(page, 'timed out', 'paying');
    await queryOf(page).fill('');
    await page.getByRole('option', { name: 'Forget these queries' }).click();
    assert.equal(await page.evaluate('localStorage.length'), 0);
  });

  it('downloads all matches, in which a formula stays text', async (t) => {
    const page = await open(t, 'topic=busy&order=oldest');
    const rows = (await download(page, 'NDJSON')).trimEnd().split('\n');
    assert.deepEqual(
      rows.map((row) => JSON.parse(row).value),
      TOPICS.busy,
    );
    await page.goto(`${api}/?since=all&topic=shop&q=20ms&column=duration`);
    await shows(page, '=1+1');
    assert.deepEqual((await download(page, 'CSV')).split('\r\n'), [
      '\ufeff"time","level","service","duration","message","topic","partition","offset","line","namespace","pod"',
      `"2026-01-31T12:00:00.000Z","info","cart","20ms","'=1+1","shop",0,4,"${TOPICS.shop[4].replaceAll('"', '""')}","",""`,
      '',
    ]);
  });

  it('has no serious accessibility problem with all parts open, dark and narrow', async (t) => {
    const page = await open(t, 'topic=shop&q=t2&column=duration', {
      colorScheme: 'dark',
      viewport: { width: 390, height: 800 },
    });
    await press(page, 'Filters');
    await page.locator('#log .line').first().click();
    await page.getByRole('button', { name: 'Chart service' }).waitFor();
    await assertAccessible(page);
    assert.deepEqual(await overflowing(page), []);
  });
});
