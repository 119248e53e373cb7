// Tests what the page says about changes, crashes and rollouts without a query, in a real Chromium.
import assert from 'node:assert/strict';
import { before, describe, it, type TestContext } from 'node:test';
import type { BrowserContextOptions, Page } from 'playwright-core';
import { FAILURES } from '../fixtures/failures/depot.ts';
import { podOf } from '../support/collected-lines.ts';
import { collectedRequest } from '../support/ingest.ts';
import { sendDepotLogs } from '../support/pod-logs.ts';
import { linesOf, PodStory, storyRequestOf } from '../support/pod-story.ts';
import { assertAccessible, has, overflowing, press, search } from './browser.ts';
import { browserSuite } from './suite.ts';

const NOW_MS = Date.now();
const event = (level: string, reason: string, text: string) =>
  JSON.stringify({ level, reason, msg: `${reason}: ${text}` });
const ROLLOUT = event('info', 'ScalingReplicaSet', 'Scaled up replica set x-5f6d from 0 to 1');
const MARKUP = '<img src=x onerror=alert(one)>';
const always = Array.from({ length: 115 }, (_, at) => at + 1);

/** Workload, minutes ago, line. */
const LINES: Record<string, [string, number[], string][]> = {
  broken: [
    ['cart', always, 'level=info msg=served'],
    ['cart', [20], ROLLOUT],
    ['cart', always.slice(0, 19), `level=error msg="request failed" error="${MARKUP}"`],
    ['cart', [19], 'level=warn msg=retrying'],
    ['mailer', always.slice(60), 'level=info msg=delivered'],
  ],
  healthy: [
    ['web', always, 'level=error msg="card declined"'],
    ['web', [20], ROLLOUT],
    ['web', [19], 'level=info msg=starting'],
    ['web', [19, 18], event('warn', 'Unhealthy', 'Readiness probe failed')],
  ],
};

const broken = (name: string) => new PodStory(name, NOW_MS, { namespace: 'broken' });
const CRASHES = [
  broken('resizer').every(300, 600, 0, (ago, story) =>
    story
      .writes(ago + 60, 'level=info msg=starting')
      .exits(ago, 137, 'OOMKilled')
      .unready(ago - 5),
  ),
  broken('script').writes(180, 'sh: report: not found').exits(180, 1),
];

describe('what changed, on the page', () => {
  const suite = browserSuite();
  let api: string;
  before(async () => {
    api = (await (await suite.startLoggers(1)).inSync()).api;
    await fetch(`${api}/api/v1/topics/pods`, { method: 'PUT' });
    const lines = Object.entries(LINES).flatMap(([namespace, all]) =>
      all.flatMap(([workload, minutes, line]) =>
        minutes.map((ago) => ({
          resource: { ...podOf(namespace, `${workload}-1`), 'k8s.deployment.name': workload },
          nanos: BigInt(NOW_MS - ago * 60_000) * 1_000_000n,
          line,
          more: {
            attributes: [
              { key: 'log.iostream', value: { stringValue: line[0] === '{' ? 'event' : 'stdout' } },
            ],
          },
        })),
      ),
    );
    const headers = { 'content-type': 'application/json', 'dlog-topic': 'pods' };
    for (const body of [collectedRequest(lines), storyRequestOf(linesOf(CRASHES))])
      assert.ok((await fetch(`${api}/v1/logs`, { method: 'POST', headers, body })).ok);
  });

  function open(t: TestContext, address: string, options: BrowserContextOptions = {}): Promise<Page> {
    return suite.open(t, `${api}/?topic=pods&${address}`, options, '#levels b');
  }

  function openTrouble(t: TestContext, address: string, options: BrowserContextOptions = {}): Promise<Page> {
    return suite.open(t, `${api}/?topic=pods&${address}#trouble`, options, '#trouble-view[aria-busy=false]');
  }

  it('names the workloads and causes of ten real failures on one screen', async (t) => {
    await sendDepotLogs(api, Date.now(), 'recorded');
    const page = await openTrouble(t, 'topic=recorded&q=namespace:="depot"', {
      viewport: { width: 1280, height: 800 },
    });
    await page.locator('#trouble li').first().waitFor();
    for (const { name, cause } of FAILURES) {
      const text = await page.locator('#trouble li', { hasText: `depot/${name}` }).innerText();
      assert.match(text, cause, name);
    }
    assert.equal(await page.locator('#trouble li').count(), FAILURES.length);
    assert.ok(await page.locator('#trouble-view').evaluate((list) => list.scrollHeight <= list.clientHeight));
    await assertAccessible(page);
  });

  it('names each workload in trouble with its cause, the most urgent first, and leads to its lines', async (t) => {
    const page = await open(t, 'q=namespace:broken');
    await has(page, '#trouble-line :is(a, bdi)', ['4 workloads in trouble', 'broken/resizer']);
    await has(page, '#marks span', ['crash', 'rollout']);
    await page.getByRole('link', { name: '4 workloads in trouble' }).click();
    await has(page, '#trouble-title', ['4 workloads in trouble']);
    await has(page, '#trouble .name', ['broken/resizer', 'broken/cart', 'broken/mailer', 'broken/script']);
    await has(page, '#trouble .urgency', ['critical', 'warning', 'warning', 'no alert']);
    await has(page, '#trouble .error-level .name', ['broken/resizer']);
    await has(page, '#trouble a', [
      'OOMKilled: Container app ran out of memory',
      `request failed: ${MARKUP}`,
      'Its last line: delivered',
      'sh: report: not found',
    ]);
    await has(page, '#trouble .crash', ['2× ran out of memory', '1× exited with code 1']);
    await has(page, '#trouble li:has(.rollout) .name', ['broken/cart']);
    await has(page, '#trouble li:not(:has(.new)) .name', ['broken/mailer']);
    assert.equal(await page.locator('img').count(), 0);
    await assertAccessible(page);
    await page.getByRole('link', { name: 'sh: report: not found' }).click();
    await page.locator('dialog[open]').getByText('exited with code 1').first().waitFor();
    await page.keyboard.press('Escape');
    await press(page, 'Show the lines of broken/cart');
    await has(page, '#log .message', Array(19).fill('request failed'));
    assert.equal(
      await page.locator('#log-query').inputValue(),
      'namespace:="broken" AND workload:="cart" AND level:>=error',
    );
    await has(page, '#trouble li, #trouble-line', []);
    await page.getByRole('link', { name: 'Trouble', exact: true }).click();
    await page.getByText('This list ignores the query').waitFor();
    await page.locator('#trouble').getByText('broken/resizer').waitFor();
  });

  it('widens the range for a row whose cause is older', async (t) => {
    const page = await openTrouble(t, 'q=namespace:broken');
    await press(page, 'Show the lines of broken/mailer');
    await has(page, '#levels b', ['16 matches']);
  });

  it('marks a rollout in a healthy namespace, also under a narrower query, and says what it checked', async (t) => {
    const page = await open(t, 'q=namespace:healthy');
    const mark = page.locator('#histogram [data-marks=rollout]');
    await mark.hover();
    await page.locator('#histogram-reading').getByText('rollout of web').waitFor();
    await has(page, '#trouble-line bdi, [data-marks~=crash]', []);
    await has(page, '#trouble-line a, #marks span', ['No trouble found', 'rollout']);
    await page.locator('#trouble-line').getByText('Checked 1 workload in 1 namespace').waitFor();
    await search(page, 'namespace:healthy starting');
    await has(page, '#levels b', ['1 match']);
    assert.equal(await mark.count(), 1);
    await search(page, 'namespace:broken starting');
    await has(page, '#levels b', ['2 matches']);
    assert.equal(await mark.count(), 0);
  });

  it('lists all changes by severity beside the rollouts, and finds the lines of one that stopped', async (t) => {
    const page = await open(t, 'show=patterns', {
      colorScheme: 'dark',
      viewport: { width: 390, height: 800 },
    });
    await has(page, '#patterns-changed tr:nth-child(2) :is(.workload, .cause)', ['broken/cart', MARKUP]);
    await page.locator('#histogram [data-marks~=rollout]').waitFor();
    await has(page, '#patterns-changed tr:has-text("delivered") .change', ['stopped, was 55']);
    await assertAccessible(page);
    assert.deepEqual(await overflowing(page), []);
    await press(page, 'Keep delivered');
    await has(page, '#levels b', ['55 matches']);
  });

  it('folds workloads with the same cause into the row of their database', async (t) => {
    const page = await openTrouble(t, 'q=served');
    await page.route('**/search/trouble?*', async (route) => {
      const json = await (await route.fetch()).json();
      const [first] = json.trouble;
      const refused = (workload) => ({ ...first, workload, cause: `${workload}: Too many connections` });
      json.trouble = [refused('cart'), first, refused('orders'), refused('mysql')];
      await route.fulfill({ json });
    });
    await search(page, 'namespace:broken');
    await has(page, '#trouble .name', ['broken/mysql', 'broken/resizer']);
    await page.getByRole('button', { name: 'and 2 more with this cause' }).press('Enter');
    await has(page, '#trouble .name', ['broken/mysql', 'broken/cart', 'broken/orders', 'broken/resizer']);
    await page.keyboard.press('Enter');
    await has(page, '#trouble .name', ['broken/mysql', 'broken/resizer']);
  });

  it('keeps the order of rows of equal urgency when the list is renewed', async (t) => {
    const page = await openTrouble(t, 'q=namespace:broken');
    await page.clock.install();
    await page.reload();
    await has(page, '#trouble .name', ['broken/resizer', 'broken/cart', 'broken/mailer', 'broken/script']);
    await page.route('**/search/trouble?*', async (route) => {
      const json = await (await route.fetch()).json();
      const [resizer, cart, mailer, script] = json.trouble;
      json.trouble = [
        { ...script, urgency: 'critical' },
        { ...cart, workload: 'fresh', cause: 'other' },
        mailer,
        cart,
        { ...resizer, urgency: 'none' },
      ];
      await route.fulfill({ json });
    });
    await page.clock.fastForward(30_000);
    await has(
      page,
      '#trouble .name',
      ['script', 'cart', 'mailer', 'fresh', 'resizer'].map((name) => `broken/${name}`),
    );
  });

  it('says that a row shows the last known state', async (t) => {
    const page = await openTrouble(t, 'q=served&zone=utc');
    await page.route('**/search/trouble?*', async (route) => {
      const json = await (await route.fetch()).json();
      json.trouble[0].silentSince = Date.UTC(2026, 0, 2, 12, 4);
      await route.fulfill({ json });
    });
    await search(page, 'namespace:broken');
    await has(page, '#trouble li:has(.no-data) .name', ['broken/resizer']);
    assert.match(await page.locator('#trouble .no-data').innerText(), /^no data since .* 12:04$/);
    await assertAccessible(page);
  });

  it('says that a partial row may have begun earlier', async (t) => {
    const page = await openTrouble(t, 'q=served&zone=utc');
    await page.route('**/search/trouble?*', async (route) => {
      const json = await (await route.fetch()).json();
      Object.assign(json.trouble[0], { partial: true, orEarlier: false });
      await route.fulfill({ json });
    });
    await search(page, 'namespace:broken');
    await has(page, '#trouble li:has-text("or earlier") .name', ['broken/resizer']);
  });

  it('does not look healthy when the answer is incomplete or fails', async (t) => {
    const page = await openTrouble(t, 'q=served');
    await page.route('**/search/trouble?*', async (route) => {
      await route.continue({ url: route.request().url().replace('timeout=20s', 'timeout=0') });
    });
    await search(page, 'namespace:healthy');
    await page.locator('#trouble-note').getByText('time ran out').waitFor();
    await has(page, '#trouble-title', ['Trouble is unknown']);
    await page.route('**/search/trouble?*', (route) =>
      route.fulfill({ status: 503, json: { detail: 'busy' } }),
    );
    await search(page, '');
    await has(page, '#trouble-title, #trouble-note', ['Trouble is unknown', 'busy']);
    await page.getByRole('link', { name: 'Logs' }).click();
    await has(page, '#trouble-line :is(a, .warn)', ['Trouble is unknown', 'busy']);
  });
});
