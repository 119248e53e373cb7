// Tests the Logs view in a laptop's window, with the demo's logs: the controls must leave room for readable lines.
import assert from 'node:assert/strict';
import { before, describe, it, type TestContext } from 'node:test';
import type { Page } from 'playwright-core';
import { PREFIXES, SPAN_ID, TRACE_ID } from '../support/page-texts.ts';
import { POD_LOGS, sendDepotLogs, sendPodLogs } from '../support/pod-logs.ts';
import { assertAccessible, download, has, press, queryOf, search } from './browser.ts';
import { browserSuite, sendLines } from './suite.ts';

const LINES = [
  'E0102 10:07:09.002000       1 sync.go:71] lease was lost',
  '10.1.2.3 - - [02/Jan/2026:10:07:09 +0000] "GET /stock HTTP/1.1" 502 17',
  '10.1.2.3 - - [02/Jan/2026:10:07:10 +0000] "GET /stock HTTP/1.1" 200 503',
  '{"level":"info","msg":"stock answered","res":{"statusCode":504}}',
  'java.net.SocketTimeoutException: no reply',
  'java.util.concurrent.TimeoutException: too late',
];
const SPRING = Array.from(
  { length: 30 },
  (_, at) =>
    `2026-01-02 10:07:${10 + at}.000  WARN 1 --- [nio-8080-exec-${at % 2}] c.e.shop.OrderService                    : Order ${at} gave up after ${100 * at}ms, size=${at}kB ${'with a long list of items '.repeat(20)}ending${at}`,
);

const TRACED = PREFIXES.map(([prefix]) => `INFO ${prefix}<b>Payment</b> was declined`);
/** One line a second for 100 seconds, between stray lines at three distances. */
const DATED = [
  '1970-01-01T00:00:03Z ERROR no clock took=900ms',
  '1970-01-01T00:00:04Z ERROR no clock took=900ms',
  '2025-12-01T00:00:00Z INFO replayed took=5ms',
  ...Array.from(
    { length: 100 },
    (_, at) => `${new Date(Date.UTC(2026, 0, 2, 10, 0, at)).toISOString()} INFO served took=5ms`,
  ),
  '2026-01-03T09:00:00Z WARN wrong zone took=5ms',
];

/** How many of the elements can be seen from top to bottom. */
const inSight = (page: Page, selector: string) =>
  page.locator(selector).evaluateAll(
    (all) =>
      all.filter((one) => {
        const { left, top, bottom } = one.getBoundingClientRect();
        return [top + 2, bottom - 2].every((y) => one.contains(document.elementFromPoint(left + 20, y)));
      }).length,
  );

describe('the Logs view on a laptop', () => {
  const suite = browserSuite();
  let api: string;
  let otherApi: string;
  before(async () => {
    const loggers = await suite.startLoggers(2);
    const leader = await loggers.inSync();
    api = leader.api;
    otherApi = loggers.others(leader)[0].api;
    await sendPodLogs(api);
    await sendDepotLogs(api);
    for (const [topic, lines] of Object.entries({
      mixed: LINES,
      spring: SPRING,
      traced: TRACED,
      dated: DATED,
    }))
      await sendLines(api, topic, lines);
  });

  function open(
    t: TestContext,
    address = 'topic=pods',
    shown = '#trouble-line[aria-busy=false]',
  ): Promise<Page> {
    return suite.open(t, `${api}/?${address}`, { viewport: { width: 1366, height: 680 } }, shown);
  }
  const openMixed = (t: TestContext, query: string) =>
    open(t, `topic=mixed&since=all&q=${query}`, '#log .row');

  /** A cold logger's first list may have no row at all. The page renews it. */
  async function openTrouble(t: TestContext, address = 'topic=pods'): Promise<Page> {
    const page = await open(t, `${address}#trouble`, '#trouble-view');
    await page.locator('#trouble li').first().waitFor({ timeout: 120_000 });
    return page;
  }

  it('names the critical workloads in one line, above seventeen lines', async (t) => {
    const page = await openTrouble(t);
    const critical = await page.locator('#trouble .error-level .name').allTextContents();
    await page.getByRole('link', { name: 'Logs' }).click();
    await page.locator('#log .row').nth(17).waitFor({ state: 'attached' });
    assert.ok(critical.length > 0);
    assert.deepEqual(
      (await page.locator('#trouble-line bdi').textContent()).split(', ').sort(),
      critical.sort(),
    );
    assert.ok((await inSight(page, '#log .line')) >= 17);
    await page.locator('#log-range').selectOption('custom');
    assert.ok((await inSight(page, '#log .line')) >= 16, 'below the fields for the times');
  });

  const openSpring = (t: TestContext, more = '') => open(t, `topic=spring&since=all${more}`, '#levels b');
  const pressKey = (page: Page, name: string | RegExp) =>
    page.getByRole('button', { name, exact: true }).first().press('Enter');

  it("shows 12 of Spring's records, 20 with all folded, and remembers the choices on another port", async (t) => {
    const page = await openSpring(t, '&until=2026-01-03');
    await page.locator('#trouble-line[aria-busy=false]').waitFor({ state: 'attached' });
    assert.ok((await inSight(page, '#log .line')) >= 12);
    assert.match(await page.locator('#log .message').first().innerText(), /^Order 29 gave up/);
    for (const name of ['Filters', 'Chart']) await pressKey(page, name);
    assert.ok((await inSight(page, '#log .line')) >= 20);
    await assertAccessible(page);
    await pressKey(page, 'Wrap');
    await page.goto(`${otherApi}/?topic=spring&since=all`);
    await page.locator('#log .row').first().waitFor();
    await has(page, '#plot:visible, #fields:visible', []);
    assert.ok((await inSight(page, '#log .line')) < 12);
  });

  it('keeps a match at the end of a long line in sight, and hands the line on as printed', async (t) => {
    const page = await openSpring(t, '&q=ending7');
    assert.equal(await inSight(page, '#log .message mark'), 1);
    await page.locator('#log .opener').click();
    await has(page, '.written', [SPRING[7]]);
    assert.equal(await download(page, 'text'), `${SPRING[7]}\n`);
  });

  /** How many rows show the word inside their message column. */
  const rowsShowing = (page: Page, word: string) =>
    page.locator('#log td.text').evaluateAll(
      (cells, wanted) =>
        cells.filter((cell) => {
          const text = [...cell.querySelector('.message').childNodes].findLast((node) =>
            node.textContent.includes(wanted),
          );
          const range = new Range();
          range.setStart(text, text.textContent.indexOf(wanted));
          range.setEnd(text, range.startOffset + wanted.length);
          return range.getBoundingClientRect().right < cell.getBoundingClientRect().right - 20;
        }).length,
      word,
    );

  it('shows the message behind long ids, and hands on the full text', async (t) => {
    const page = await open(t, 'topic=traced&since=all&order=oldest', '#log .row');
    assert.equal(await rowsShowing(page, 'declined'), TRACED.length);
    await assertAccessible(page);
    await page.context().grantPermissions(['clipboard-read']);
    const copied = async () => {
      await page.keyboard.press('ControlOrMeta+c');
      return page.evaluate('navigator.clipboard.readText()');
    };
    const { x, y, width } = await page.locator('#log .message').first().boundingBox();
    await page.mouse.move(x + 1, y + 7);
    await page.mouse.down();
    await page.mouse.move(x + width, y + 7);
    await page.mouse.up();
    assert.equal(`INFO ${await copied()}`, TRACED[0]);
    const cut = await page.locator(`#log .cut[title="${TRACE_ID}"]`).first().boundingBox();
    await page.mouse.dblclick(cut.x - 10, y + 7);
    assert.equal(await copied(), TRACE_ID);
    await page.reload();
    await page.locator('#log .opener').first().click();
    assert.equal(await page.locator('.written').innerText(), TRACED[0]);
    assert.equal(await download(page, 'text'), `${TRACED.join('\n')}\n`);
  });

  it('shows a searched id in full, and all ids with Wrap', async (t) => {
    const page = await open(t, `topic=traced&since=all&q=${SPAN_ID}`, '#log .row');
    await has(page, '#log .message mark', [SPAN_ID, SPAN_ID, SPAN_ID]);
    assert.equal(await rowsShowing(page, 'declined'), 3);
    const cut = page.locator('#log .cut').last();
    assert.ok((await cut.boundingBox()).width < 10);
    await press(page, 'Wrap');
    assert.ok((await cut.boundingBox()).width > 100);
  });

  it("names the product, and shows the lines' own fields below the lists of pods", async (t) => {
    const page = await open(t, 'topic=pods', '#line-fields summary');
    await has(page, 'h1', ['distributed-logger']);
    await page.locator('#more-pod').waitFor();
    assert.ok((await inSight(page, '#line-fields > details > summary')) >= 6);
    assert.equal(await page.locator('#log-offset').isVisible(), false);
  });

  it('draws all time without its stray lines, counts them, and leads to them', async (t) => {
    const page = await open(t, 'topic=dated&since=all&zone=utc', '#levels b');
    await has(page, '#strays button', ['3 earlier', '1 later']);
    await has(page, '#levels :is(b, .quiet)', ['104 matches', '2', '1', '101']);
    await has(page, '#histogram-step', ['5 s per bar, UTC']);
    assert.equal(await page.locator('#histogram > :has(i)').count(), 20);
    await assertAccessible(page);
    await pressKey(page, 'Show 3 earlier lines');
    await has(page, '#log .message', ['replayed took=5ms', 'no clock took=900ms', 'no clock took=900ms']);
    await page.goto(`${api}/?topic=dated&since=all&zone=utc&stat=max&field=took`);
    await has(page, '#histogram-step', ['5 s per point, UTC']);
    await has(page, '#levels :is(b, .quiet)', ['104 matches', '900 ms']);
    await press(page, 'Show 1 later line');
    await has(page, '#log .message', ['wrong zone took=5ms']);
  });

  it('begins From and To with the period in view, and takes the times of an alert and a line', async (t) => {
    const page = await open(t, 'topic=spring&since=6h&zone=utc', '#log-no-match');
    await page.locator('#log-range').selectOption('custom');
    const [from, to] = ['#log-from', '#log-to'].map((id) => page.locator(id));
    const toMs = Date.parse(`${await to.inputValue()}Z`);
    assert.equal(toMs - Date.parse(`${await from.inputValue()}Z`), 6 * 3_600_000);
    assert.ok(Math.abs(toMs - Date.now()) < 600_000);
    await from.fill('soon');
    await from.press('Enter');
    await page.getByText('Enter a time such as').waitFor();
    await page.context().grantPermissions(['clipboard-write']);
    for (const [input, text] of [
      [from, 'Firing\nStarted: 2026-01-02 11:07:12 +0100 CET'],
      [to, SPRING[5]],
    ] as const) {
      await page.evaluate((copied) => navigator.clipboard.writeText(copied), text);
      await input.press('ControlOrMeta+v');
    }
    assert.equal(await from.inputValue(), '2026-01-02 10:07:12');
    await to.press('Enter');
    await has(page, '#levels b', ['4 matches']);
  });

  it('chooses two workloads together by keyboard', async (t) => {
    const page = await open(t, 'topic=pods&q=namespace:="shop"', '#sources input');
    const { cart, invoices } = POD_LOGS.byWorkload;
    for (const name of ['cart', 'invoices'])
      await page.getByRole('checkbox', { name: `workload ${name}` }).press('Space');
    await has(page, '#levels b', [`${cart + invoices} matches`]);
    await page.keyboard.press('Space');
    await has(page, '#levels b', [`${cart} matches`]);
    assert.equal(await queryOf(page).inputValue(), 'namespace:="shop" AND workload:="cart"');
  });

  it("leads from a group's percentile to its lines at or above it", async (t) => {
    const page = await openSpring(t, '&show=statistics&stat=max&field=size&by=thread');
    await pressKey(page, /^15 kB: show the lines/);
    await has(
      page,
      '#log td.column',
      [29, 27, 25, 23, 21, 19, 17, 15].map((size) => `${size}kB`),
    );
    assert.equal(await page.evaluate('document.activeElement.id'), 'log-scroll');
  });

  it('gives a named group a column and statistics, while the query has it', async (t) => {
    const page = await openSpring(t);
    await search(page, String.raw`/Order [1-3] gave up after (?<took>\d+ms)/`);
    await has(page, '#log td.column', ['300ms', '200ms', '100ms']);
    await pressKey(page, 'Statistics');
    await page.locator('#chart-stat').selectOption('max');
    await pressKey(page, /^200 ms: show the lines/);
    await has(page, '#log td.column', ['300ms', '200ms']);
    await search(page, 'ending7');
    await has(page, '#log .column, #log mark', ['ending7']);
    assert.equal(await page.locator('#chart-stat').inputValue(), 'count');
  });

  it('keeps the lines in place while a long, short or empty list loads', async (t) => {
    const page = await open(t);
    const top = async () => (await page.locator('#results').boundingBox())?.y;
    for (const query of ['', 'workload:=pricing', 'namespace:=ops']) {
      await search(page, query);
      await page.locator('#trouble-line[aria-busy=false]').waitFor({ state: 'attached' });
      const loaded = await top();
      const { promise, resolve } = Promise.withResolvers<void>();
      await page.route('**/search/trouble?*', (route) => promise.then(() => route.continue()), { times: 1 });
      await page.reload();
      await page.locator('#log .row').first().waitFor();
      await has(page, '#trouble-line a', ['Checking the workloads…']);
      assert.equal(await top(), loaded, query);
      resolve();
      await page.locator('#trouble-line[aria-busy=false]').waitFor({ state: 'attached' });
    }
  });

  it('hides a known row in this browser only, also on another port, and counts it', async (t) => {
    const page = await openTrouble(t);
    const row = '#trouble .name:text-is("depot/pricing")';
    await press(page, 'Hide depot/pricing');
    await has(page, '#trouble :focus', ['Hide']);
    await has(await openTrouble(t), row, ['depot/pricing']);
    await page.goto(`${otherApi}/?topic=pods`);
    await has(page, '#trouble-line .quiet:not(.note)', ['1 hidden']);
    await page.locator('#trouble-line a').click();
    await has(page, '#trouble-hidden:visible', ['1 hidden']);
    await has(page, row, []);
    await press(page, '1 hidden');
    await assertAccessible(page);
    await press(page, 'Unhide depot/pricing');
    await has(page, `${row}, #trouble-hidden:visible`, ['depot/pricing']);
  });

  it('shows a hidden workload again when it has another kind of trouble', async (t) => {
    const page = await openTrouble(t, 'topic=pods&q=workload:=pricing');
    await press(page, 'Hide depot/pricing');
    await has(page, '#trouble-title, #trouble-hidden, #trouble li', ['1 workload in trouble', '1 hidden']);
    await page.route('**/search/trouble?*', async (route) => {
      const json = await (await route.fetch()).json();
      json.trouble[0].kind = 'requests';
      await route.fulfill({ json });
    });
    await page.reload();
    await has(page, '#trouble .name', ['depot/pricing']);
  });

  it('offers few fields to group by, and keeps any other that a link names', async (t) => {
    const other = 'resource.attributes.k8s.pod.uid';
    const page = await open(t, `topic=pods&by=${other}`, '#line-fields summary');
    const names = await page.locator('#chart-by option').allTextContents();
    assert.ok(names.length <= 25 && names.includes('workload') && names.includes('status'), names.join());
    assert.deepEqual(
      names.filter((name) => name.startsWith('resource.')),
      [other],
    );
    assert.equal(await page.locator('#chart-by').inputValue(), other);
  });

  it('marks requests with a 5xx in the rows and in the chart', async (t) => {
    const page = await openMixed(t, 'stock');
    await has(page, '#log .failed-level .level', ['info 504', '502']);
    await has(page, '#levels > span:has(.failed-level, .none-level) .quiet', ['1', '1']);
    await assertAccessible(page);
  });

  it("begins klog's row with its message, and shows the text once below an opened row", async (t) => {
    const page = await openMixed(t, 'lease');
    await has(page, '#log td.text', ['lease was lost source=sync.go:71']);
    for (const text of ['lease was lost', 'stock answered']) {
      await page.goto(`${api}/?topic=mixed&since=all&q=${text}`);
      await page.locator('#log .opener').click();
      assert.equal((await page.locator('.opened').innerText()).split(text).length - 1, 1);
    }
    await page.getByText('The line as written').click();
    await has(page, '.written:visible', [LINES[3]]);
  });

  it("gives the logger's reason for incomplete rows and counts", async (t) => {
    const page = await openMixed(t, 'lease');
    const lacking = {
      complete: false,
      partial: true,
      hints: [{ code: 'index-behind', detail: 'No index.' }],
    };
    await page.route(/search(?:\/counts\?|\?.*sort=time)/, async (route) => {
      const last = JSON.parse((await (await route.fetch()).text()).trim().split('\n').at(-1));
      const answer = last.end ? { end: { ...last.end, ...lacking } } : { ...last, ...lacking };
      await route.fulfill({ body: `${JSON.stringify(answer)}\n` });
    });
    await press(page, 'Live');
    await has(page, '#levels b', ['At least 1 match: No index.']);
    assert.match(await page.locator('#log-incomplete').innerText(), /^This search is incomplete: No index\./);
    await has(page, '#log-hints p', []);
    await page.unrouteAll({ behavior: 'wait' });
  });

  it('offers the query that also finds the longer name of an exception', async (t) => {
    const page = await openMixed(t, 'TimeoutException');
    await has(page, '#levels b', ['1 match']);
    await press(page, 'Try *TimeoutException*');
    await has(page, '#levels b', ['2 matches']);
  });
});
